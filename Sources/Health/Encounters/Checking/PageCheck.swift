import QuartetBase
import QuartetClient
import QuartetModel

/// Checks keyspaces page by page, and reads what the rules need of other rows in batches.
///
/// Services go on meanwhile. What seems wrong may have changed between two reads: it is looked at once more, with all rows of
/// its keyspace as of one revision, before it is reported.
struct PageCheck<Store: KeyValueStore> {
  /// What was found in a page of rows.
  struct Page {
    var reply: Reply<RangeResult>
    var found: [Findings] = []
    /// Requests between nations that were broken off, and how they were ended.
    var settled: [Identifier: Settlement] = [:]
  }

  private(set) var reader: RowReader<Store>
  /// Completes requests between nations that were broken off, or takes them back; nil: nobody does.
  private let settler: Agent?
  private var check: RowCheck

  init(_ store: EncounterStore<Store>, settler: Agent?, timeout: Interval, _ limits: CheckLimits = CheckLimits()) {
    reader = RowReader(store: store, timeout: timeout, limits: limits)
    self.settler = settler
    check = RowCheck(CheckedRows(store.secrets, keptMax: limits.kept), now: store.clock())
  }

  private var store: EncounterStore<Store> { reader.store }
  private var timeout: Interval { reader.timeout }
  /// The most rows that were in memory at once.
  var rowsHeldMax: Int { check.rows.countMax }

  /// To be called before the first page of a keyspace.
  mutating func begin(_ nation: Nation) async throws(EncounterError) {
    var reader = reader
    try await store.reading { () async throws(QuartetError) in try await reader.learnTimes(of: nation) }
    self.reader = reader
    check.timeline = reader.timeline
    check.isEncrypted = store.store(of: nation).cipher.currentKeyID != 0
  }

  mutating func next(_ range: KeyRange, of nation: Nation) async throws(EncounterError) -> Page {
    let reply = try await store.reading { () async throws(QuartetError) in
      try await store.store(of: nation).range(
        RangeQuery(range: range, limit: reader.limits.page), options: ReadOptions(timeout: timeout))
    }
    var page = Page(reply: reply)
    check.now = await reader.now(of: nation)
    try await look(at: reply.value.items, of: nation, &page)
    return page
  }

  // MARK: One page

  private mutating func look(at rows: [KeyValue], of nation: Nation, _ page: inout Page) async throws(EncounterError) {
    try await learnBodies(of: rows, nation)
    var doubtful: [RowReader<Store>.Judged] = []
    var place = 0
    while place < rows.count {
      let judged = try await store.reading { () async throws(QuartetError) in
        try await reader.judge(rows[place...], of: nation, asOf: .zero, &check)
      }
      place += judged.count
      for (row, found) in judged {
        if found.isClean { page.found.append(found) } else { doubtful.append((row, found)) }
      }
    }
    place = 0
    while place < doubtful.count {
      let end = min(place + Limits.readKeysMax, doubtful.count)
      try await lookAgain(at: Array(doubtful[place..<end]), of: nation, &page)
      place = end
    }
  }

  /// Heads need only know whether there is a body. One question answers that for a page.
  private mutating func learnBodies(of rows: [KeyValue], _ nation: Nation) async throws(EncounterError) {
    let prefix = Array("v/".utf8)
    let bodies = rows.filter { $0.key.bytes.starts(with: prefix) }.map {
      Key(Array("r/".utf8) + $0.key.bytes.dropFirst(2))
    }
    guard let first = bodies.first, let last = bodies.last else { return }
    let query = RangeQuery(
      range: KeyRange(start: first, end: last.successor), limit: 2 * reader.limits.page, keysOnly: true)
    let found = try await store.reading { () async throws(QuartetError) in
      try await store.store(of: nation).range(query, options: ReadOptions(timeout: timeout))
    }.value
    let there = Set(found.items.map(\.key))
    for body in bodies where there.contains(body) || !found.more {
      check.rows.learn(RowAddress(nation, body), isThere: there.contains(body))
    }
  }

  // MARK: Once more

  private mutating func lookAgain(
    at doubtful: [RowReader<Store>.Judged], of nation: Nation, _ page: inout Page
  ) async throws(EncounterError) {
    var now = try await reader.asItIs(doubtful.map(\.row.key), of: nation)
    let left = now.values.flatMap(\.unfinished)
    if try await settle(left, &page) { now = try await reader.asItIs(doubtful.map(\.row.key), of: nation) }
    for (row, found) in doubtful {
      // What is not there any more breaks no rule.
      if let now = now[row.key] { page.found.append(found.confirmed(by: now)) }
    }
  }

  /// - Returns: whether something was settled, so that the rows are others now.
  private func settle(_ unfinished: [Unfinished], _ page: inout Page) async throws(EncounterError) -> Bool {
    guard let settler else { return false }
    var isAny = false
    for left in unfinished where left.isDue(at: check.now) && page.settled[left.request] == nil {
      page.settled[left.request] = try? await store.settle(left, by: settler, at: check.now, timeout: timeout)
      if page.settled[left.request] != nil { isAny = true }
    }
    return isAny
  }
}
