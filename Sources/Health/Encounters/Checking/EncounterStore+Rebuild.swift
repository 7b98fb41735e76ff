import QuartetBase
import QuartetClient
import QuartetModel

/// The row counts of an index rebuild.
public struct RebuildCounts: Hashable, Sendable {
  /// The number of rows repaired.
  public var mended = 0
  /// The number of rows skipped because they changed concurrently, or because the repair does not fit into a
  /// transaction.
  public var passedOver = 0
  /// The number of rows that need manual attention, because two resources claim them or they cannot be decrypted.
  public var left = 0
}

extension StoreContext {
  package func rebuildIndexes() async throws(EncounterError) -> RebuildCounts {
    try await requireOwnKeys()
    var rebuild = IndexRebuilder(self, timeout)
    for nation in Nation.allCases { try await rebuild.run(nation) }
    return rebuild.done
  }
}

/// Rebuilds a nation's indexes. It first scans the resources to write missing or wrong index rows, and then scans the
/// indexes to delete orphaned rows.
struct IndexRebuilder {
  private let store: StoreContext
  private let timeout: Interval
  private var pages: PageCheck
  private(set) var done = RebuildCounts()
  /// The keys of repeat caller index rows to refill, because they once evicted calls and have room for them again.
  private var forgetful: Set<Key> = []
  /// The number of recent-call rows to rebuild in one batch. Each holds up to ``SharedRow/callsMax`` calls.
  private static var forgetfulMax: Int { 100 }

  init(_ store: StoreContext, _ timeout: Interval) {
    self.store = store
    self.timeout = timeout
    pages = PageCheck(store, settler: nil, timeout: timeout)
  }

  mutating func run(_ nation: Nation) async throws(EncounterError) {
    for prefix in ["r/", "rc/", "rq/", "ix/", "ob/", "q/", "u/", "un/slot/", "un/pid/pd/", Keys.filings] {
      var rest: KeyRange? = KeyRange(prefix: Key(prefix))
      while let range = rest {
        let page = try await pages.next(range, of: nation)
        try await mend(page.found, of: nation)
        rest = page.rest
      }
    }
    try await remember(of: nation)
    let (store, timeout) = (store, timeout)
    guard try await store.within(timeout).nationsToRebuild().contains(nation) else { return }
    _ = try await store.reading { () async throws(QuartetError) in
      try await store.store(of: nation).put(Keys.fullyIndexed, [], options: WriteOptions(timeout: timeout))
    }
  }

  private mutating func mend(_ found: [RowCheckResult], of nation: Nation) async throws(EncounterError) {
    var wrong: [Key: Set<String>] = [:]
    for row in found.flatMap({ $0.rows + $0.plainRows }) {
      wrong[row.key, default: []].formUnion(row.about.union(row.holders))
    }
    let keys = wrong.keys.sorted()
    for start in stride(from: 0, to: keys.count, by: Limits.readKeysMax) {
      let part = Array(keys[start..<min(start + Limits.readKeysMax, keys.count)])
      try await mend(part, of: nation) { check, key, row in check.mend(key, from: wrong[key] ?? [], row) }
    }
    for claim in found.flatMap(\.claims) { try await register(claim, nation) }
    for key in found.flatMap(\.forgetful) {
      forgetful.insert(key)
      if forgetful.count >= Self.forgetfulMax { try await remember(of: nation) }
    }
  }

  /// Repairs the given index rows, each in its own transaction.
  /// - Parameter content: computes a row's correct content from its key and current value.
  private mutating func mend(
    _ keys: [Key], of nation: Nation, _ content: (inout RowCheck, Key, KeyValue?) -> IndexRowRepair?
  ) async throws(EncounterError) {
    let (store, timeout, reader) = (store, timeout, pages.reader)
    let keyspace = store.store(of: nation)
    let reply = try await store.reading { () async throws(QuartetError) in
      try await keyspace.get(keys, options: ReadOptions(timeout: timeout))
    }
    for (key, row) in zip(keys, reply.value) {
      let found = try await store.reading { () async throws(QuartetError) in
        try await reader.answer(of: nation, asOf: reply.revision) { check -> IndexRowRepair? in
          let mend = content(&check, key, row)
          return check.rows.hasMetUnopened ? nil : mend
        }
      }
      // Leave a row alone if the key file cannot read its form of encryption, because its content may be correct.
      let fault = RowCipher.Fault(standIn: row?.value?.bytes)
      guard let mend = found, fault == nil || fault == .notGenuine else {
        done.left += 1
        continue
      }
      if row?.value?.bytes == mend.bytes { continue }
      guard let transaction = Self.transaction(key, row, mend) else {
        done.passedOver += 1
        continue
      }
      let isMended = try await store.reading { () async throws(QuartetError) in
        try await keyspace.transaction(transaction, options: WriteOptions(timeout: timeout))
      }.value.succeeded
      if isMended { done.mended += 1 } else { done.passedOver += 1 }
    }
  }

  /// Returns the transaction that repairs one index row, or nil if it would be too large.
  ///
  /// A repair that writes the row succeeds only if neither the row nor the resources it was computed from have changed.
  /// A repair that deletes the row checks only the row: a concurrent request that needed the row would have rewritten
  /// it.
  private static func transaction(_ key: Key, _ row: KeyValue?, _ mend: IndexRowRepair) -> Transaction? {
    var compares = [Compare(key: key, relation: .equal, target: .modRevision(row?.modRevision ?? .zero))]
    guard let bytes = mend.bytes else {
      return Transaction(compares: compares, success: [.delete(KeyRange(only: key), wantsPrevious: false)])
    }
    for source in mend.sources.keys.sorted() {
      compares.append(
        Compare(key: source, relation: .equal, target: .modRevision(mend.sources[source] ?? .zero)))
    }
    guard compares.count <= Limits.transactionOperationsMax, bytes.count <= Limits.valueBytesMax else { return nil }
    return Transaction(compares: compares, success: [.put(key: key, value: Value(bytes), wantsPrevious: false)])
  }

  /// Restores the missing reservation of a resource's patient or prescription number, unless another resource holds it.
  private mutating func register(_ claim: RowCheckResult.MissingNumberReservation, _ home: Nation)
    async throws(EncounterError)
  {
    guard claim.isFree else {
      done.left += 1
      return
    }
    let row = ClaimRow(owner: claim.owner, home: home, request: .zero, at: SharedRow.epoch)
    let isClaimed = try await store.reading { () async throws(QuartetError) in
      try await store.store(of: claim.registry).transaction(
        Transaction(
          compares: [Compare(key: claim.key, relation: .equal, target: .modRevision(.zero))],
          success: [.put(key: claim.key, value: Value(row.bytes), wantsPrevious: false)]),
        options: WriteOptions(timeout: timeout))
    }.value.succeeded
    if isClaimed { done.mended += 1 } else { done.passedOver += 1 }
  }

  // MARK: Evicted calls

  /// Adds evicted calls back to the repeat caller index rows whose keys are in `forgetful`. It recomputes those rows in
  /// one scan of the `rc/` rows, which hold the hashed patient details of each call.
  private mutating func remember(of nation: Nation) async throws(EncounterError) {
    guard !forgetful.isEmpty else { return }
    var built: [Key: SharedRow] = [:]
    let query = RangeQuery(range: KeyRange(prefix: Key("rc/")))
    var calls = store.store(of: nation).pages(query, options: ReadOptions(timeout: timeout)).makeAsyncIterator()
    while let page = try await store.reading({ () async throws(QuartetError) in try await calls.next() }) {
      for row in page.value.items {
        guard let id = row.key.lastPart.flatMap({ ResourceID($0, at: nation) }),
          let (marks, at) = CallerMarks.read(row.value?.bytes ?? [])
        else { continue }
        for entry in marks.entries(of: id, at: at) where forgetful.contains(entry.key) {
          if case .shared(let call, let kind) = entry.place { built[entry.key, default: SharedRow()].set(call, kind) }
        }
      }
    }
    let keys = forgetful.sorted()
    forgetful = []
    try await mend(keys, of: nation) { check, key, row in
      let (all, ids) = (built[key] ?? SharedRow(), Set((built[key] ?? SharedRow()).entries.map(\.id)))
      return check.shared(key, of: R4.Encounter.type, ids, forgottenUpTo: all.horizon)
    }
  }
}
