import QuartetBase
import QuartetClient
import QuartetModel
import QuartetWire

/// The costliest legal request of each kind. Those that delete data come last.
enum CostlyRequest: String, CaseIterable {
  case count = "a count of all keys"
  case page = "the largest page"
  case pastRange = "a range at an earlier revision"
  case history = "a deep history"
  case changes = "the changes to an absent key"
  case countingTransaction = "a transaction of 127 counts"
  case splitTransaction = "a transaction of 64 puts and 64 counts of them"
  case pastTransaction = "a transaction of 127 earlier ranges"
  case fetchingTransaction = "a transaction that fetches 4 MB of keys"
  case largeWrite = "a write of 4 MB"
  case leaseEnd = "the end of a full lease"
  case rangeDelete = "a delete of 10,000 keys"
  case compaction = "a compaction"

  static let prefix: String = "bench/costly/k/"
  static let deepKey: Key = Key("bench/costly/deep")

  /// Keys sort in the order of their numbers.
  static func key(_ number: Int) -> Key { Key(prefix + "\(1_000_000_000 + number)") }

  /// - Parameters:
  ///   - number: how many of this kind were sent before.
  ///   - past: a revision at which half of the keys existed.
  func send(_ number: Int, to store: some KeyValueStore, past: Revision, timeout: Interval = .seconds(600))
    async throws(QuartetError)
  {
    let all = KeyRange(prefix: Key(Self.prefix))
    let (reading, writing) = (ReadOptions(timeout: timeout), WriteOptions(timeout: timeout))
    let put: Operation = .put(key: Key("bench/costly/put"), value: "", wantsPrevious: false)
    func write(_ operations: [Operation]) async throws(QuartetError) {
      _ = try await store.transaction(Transaction(success: operations), options: writing)
    }
    func ranges(_ count: Int, _ query: RangeQuery) -> [Operation] {
      [put] + Array(repeating: .range(query), count: count)
    }

    switch self {
    case .count: _ = try await store.range(RangeQuery(range: all, countOnly: true), options: reading)
    case .page: _ = try await store.page(RangeQuery(range: all, reverse: true), options: reading)
    case .pastRange: _ = try await store.page(RangeQuery(range: all, revision: past, reverse: true), options: reading)
    case .history: _ = try await store.history(Self.deepKey, limit: Limits.rangeKeysMax, options: reading)
    case .changes:
      var query = ChangeQuery(range: KeyRange(only: Key("bench/costly/absent")), after: past)
      query.wantsPrevious = true
      guard let source = store as? any ChangeSource else { preconditionFailure("this store has no change feed") }
      _ = try await source.changes(query, options: reading)
    case .countingTransaction: try await write(ranges(127, RangeQuery(range: all, limit: 1)))
    case .splitTransaction:
      let count: Operation = .range(RangeQuery(range: KeyRange(prefix: "bench/costly/a/"), countOnly: true))
      let puts: [Operation] = (0..<64).map { .put(key: Key("bench/costly/a/\($0)"), value: "", wantsPrevious: false) }
      try await write(puts + Array(repeating: count, count: 64))
    case .pastTransaction: try await write(ranges(127, RangeQuery(range: all, revision: past, limit: 1)))
    case .fetchingTransaction:
      try await write(ranges(6, RangeQuery(range: all, limit: Limits.rangeKeysMax, keysOnly: true)))
    case .largeWrite:
      let value = Value([UInt8](repeating: 7, count: 1_000_000))
      try await write((0..<4).map { .put(key: Key("bench/costly/large/\($0)"), value: value, wantsPrevious: true) })
    case .leaseEnd:
      let lease = try await store.grantLease(.seconds(60), options: writing)
      let keys: [Key] = (0..<LeaseState.keysMax).map { Key("bench/costly/leased/\(number)/\($0)") }
      var transaction = Transaction(success: keys.map { .put(key: $0, value: "", wantsPrevious: false) })
      for key in keys { transaction.leases[key] = lease.id }
      _ = try await store.transaction(transaction, options: writing)
      _ = try await lease.revoke(options: writing)
    case .rangeDelete:
      let first: Int = number * Limits.rangeDeleteKeysMax
      let range = KeyRange(start: Self.key(first), end: Self.key(first + Limits.rangeDeleteKeysMax))
      try await write([.delete(range, wantsPrevious: false)])
    case .compaction:
      let newest: Revision = try await store.put(Key("bench/costly/put"), Value([]), options: writing).revision
      do throws(QuartetError) { _ = try await store.compact(newest, options: writing) } catch {
        // One that was sent together with it may have gone further.
        guard error.code == .compacted else { throw error }
      }
    }
  }
}
