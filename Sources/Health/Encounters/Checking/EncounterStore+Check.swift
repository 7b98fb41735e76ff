import QuartetBase
import QuartetClient
import QuartetModel

extension StoreContext {
  package func check(progress: (@Sendable (Int) -> Void)? = nil) async throws(EncounterError) -> CheckReport {
    try await check(from: CheckMark()) { step in progress?(step.mark.tally.report.rows) }
  }

  package func check(
    from mark: CheckMark, settlingAs settler: Agent? = nil, onStep: (CheckStep) -> Void = { _ in }
  ) async throws(EncounterError) -> CheckReport {
    var run = CheckRun(self, from: mark, settler: settler, timeout: timeout)
    return try await run.finish(onStep)
  }
}

/// A check of all keyspaces, one after the other.
struct CheckRun {
  private let store: StoreContext
  private(set) var pages: PageCheck
  /// What can be told to somebody who goes on from here.
  private var mark: CheckMark
  private var reached: CheckMark
  private var settled: Set<Identifier> = []

  init(
    _ store: StoreContext, from mark: CheckMark, settler: Agent?, timeout: Interval,
    _ limits: CheckLimits = CheckLimits()
  ) {
    self.store = store
    self.mark = mark
    reached = mark
    pages = PageCheck(store, settler: settler, timeout: timeout, limits)
  }

  mutating func finish(_ onStep: (CheckStep) -> Void) async throws(EncounterError) -> CheckReport {
    try await store.within(pages.reader.timeout).requireOwnKeys()
    try await begin()
    for nation in Nation.allCases where nation.rawValue >= mark.nation.rawValue {
      if nation != mark.nation { reached.begin(nation) }
      try await check(nation, onStep)
      reached.tally.end(nation)
    }
    return reached.tally.end()
  }

  /// Whether what was found before is of the store as it is.
  private mutating func begin() async throws(EncounterError) {
    let timeout = pages.reader.timeout
    guard !mark.tally.report.revisions.isEmpty else { return }
    let answers = try await store.everywhere { (store) async throws(QuartetError) in
      try await store.get(Keys.indexKeys, options: ReadOptions(timeout: timeout)).origin
    }
    for (nation, origin) in try answers.all() {
      guard origin.cluster == mark.cluster else { throw .invalid("mark", "this check was started in another cluster") }
      let before = mark.tally.report.revisions.first { $0.nation == nation }?.revision
      guard before.map({ $0 <= origin.revision }) ?? true else {
        throw .invalid("mark", "keyspace '\(nation)' was restored to an earlier state after this check started")
      }
    }
    for address in mark.unfinished {
      let found = try await pages.reader.asItIs([address.key], of: address.nation)
      reached.tally.report.unfinished += found.values.flatMap(\.unfinished)
    }
    reached.unfinished = []
    mark = reached
  }

  private mutating func check(_ nation: Nation, _ onStep: (CheckStep) -> Void) async throws(EncounterError) {
    pages.begin(nation)
    // For people, who can do without.
    let total = await store.unlessFailed { try await store.store(of: nation).range(
      RangeQuery(range: .all, countOnly: true), options: ReadOptions(timeout: pages.reader.timeout)
    ).value.count ?? 0 }
    var rest: KeyRange? = KeyRange(start: reached.after?.successor ?? KeyRange.all.start, end: nil)
    while let range = rest {
      let page = try await pages.next(range, of: nation)
      take(page, of: nation)
      // A key of somebody else's may tell something about a patient: no check goes on from there. A mark holds its key as text.
      if let last = page.reply.value.items.last?.key, RowCheck.isOfOperations(last),
        String(validating: last.bytes, as: UTF8.self) != nil
      {
        reached.after = last
        mark = reached
      }
      onStep(CheckStep(nation: nation, rows: reached.rows, total: total.map { max($0, reached.rows) }, mark: mark))
      rest = page.rest
    }
  }

  private mutating func take(_ page: PageCheck.Page, of nation: Nation) {
    reached.cluster = page.reply.origin.cluster
    if !reached.tally.report.revisions.contains(where: { $0.nation == nation }) {
      reached.tally.report.revisions.append(
        PatientsFound.KeyspaceRevision(nation: nation, revision: page.reply.revision))
    }
    for found in page.found { reached.tally.take(found) }
    for (request, end) in page.settled where settled.insert(request).inserted {
      if end == .completed { reached.tally.report.completed += 1 } else { reached.tally.report.takenBack += 1 }
    }
    reached.rows += page.reply.value.items.count
    reached.tally.report.rows += page.reply.value.items.count
  }
}
