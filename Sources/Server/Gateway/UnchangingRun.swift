import QuartetBase
import QuartetClient
import QuartetModel

/// Evaluates a transaction that changes nothing using only reads, all at one revision.
///
/// Such a transaction then adds no entry to the Raft log, so the revision in response headers does not advance. etcd
/// behaves the same way.
struct UnchangingRun {
  private let store: any KeyValueStore
  private let deadline: Deadline
  /// The node and revision that answered the first read of current data. Later reads use the same revision.
  private var origin: Origin?
  private var bytes = 0

  /// The reason why reads alone could not answer the transaction.
  private enum StopReason: Error {
    /// The cluster must run the transaction, because it changes something or may exceed a size limit.
    case changes
    case failed(QuartetError)
  }

  init(store: any KeyValueStore, deadline: Deadline) {
    self.store = store
    self.deadline = deadline
  }

  /// Returns the result of `transaction`, or nil if it may change something and must be sent as a write.
  mutating func answer(_ transaction: Transaction) async throws(QuartetError) -> Reply<TransactionResult>? {
    let canFail = !transaction.compares.isEmpty
    guard !transaction.success.contains(where: \.isPut) || canFail && !transaction.failure.contains(where: \.isPut)
    else {
      return nil
    }
    do throws(StopReason) {
      let succeeded = try await holds(transaction.compares)
      let operations = succeeded ? transaction.success : transaction.failure
      guard !operations.contains(where: \.isPut) else { return nil }
      var responses: [OperationResult] = []
      for operation in operations { responses.append(try await result(of: operation)) }
      if origin == nil { _ = try await read(RangeQuery(range: KeyRange(only: Key([0])), countOnly: true)) }
      guard let origin else { return nil }
      return Reply(TransactionResult(succeeded: succeeded, responses: responses), origin: origin)
    } catch {
      switch error {
      case .changes: return nil
      // A "compacted" error need not be the caller's mistake: the revision that this type chose for its reads might
      // have just been compacted. So return nil, which sends the transaction to the cluster as a write.
      case .failed(let error) where error.code == .compacted: return nil
      case .failed(let error): throw error
      }
    }
  }

  private mutating func holds(_ compares: [Compare]) async throws(StopReason) -> Bool {
    guard !compares.isEmpty else { return true }
    let keys = Array(Set(compares.map(\.key)))
    let found: Reply<[KeyValue?]>
    do {
      found = try await store.get(keys, options: ReadOptions(timeout: deadline.remaining))
    } catch {
      throw .failed(error)
    }
    origin = found.origin
    var rows: [Key: KeyValue] = [:]
    for row in found.value { if let row { rows[row.key] = row } }
    return compares.allSatisfy { $0.holds(for: rows[$0.key]) }
  }

  private mutating func result(of operation: Operation) async throws(StopReason) -> OperationResult {
    switch operation {
    case .put: throw .changes
    case .delete(let range, _):
      guard try await read(RangeQuery(range: range, countOnly: true)).count == 0 else { throw .changes }
      return .delete(count: 0, previous: [])
    case .range(let query):
      let result = try await read(query)
      bytes += result.items.reduce(0) { $0 + $1.encodedBytes }
      // An oversized read is truncated, whereas an oversized transaction is refused. So if the result is too large or
      // incomplete, let the cluster run the transaction.
      let wanted =
        query.countOnly ? 0 : min(result.count ?? 0, query.limit > 0 ? min(query.limit, Limits.rangeKeysMax) : .max)
      guard bytes <= Limits.rangeBytesMax, result.items.count == wanted else { throw .changes }
      return .range(result)
    }
  }

  private mutating func read(_ query: RangeQuery) async throws(StopReason) -> RangeResult {
    var query = query
    let isPast = query.revision > .zero
    if !isPast, let origin { query.revision = origin.revision }
    do {
      let reply = try await store.page(query, options: ReadOptions(timeout: deadline.remaining))
      if !isPast, origin == nil { origin = reply.origin }
      return reply.value
    } catch {
      throw .failed(error)
    }
  }
}

extension Operation {
  fileprivate var isPut: Bool { if case .put = self { true } else { false } }
}

extension Compare {
  /// Evaluates the compare as the state machine would. For a missing key, the version and revisions count as 0, and
  /// every comparison of its value fails.
  fileprivate func holds(for row: KeyValue?) -> Bool {
    switch target {
    case .version(let version): relation.holds(row?.version ?? 0, version)
    case .createRevision(let revision): relation.holds(row?.createRevision ?? .zero, revision)
    case .modRevision(let revision): relation.holds(row?.modRevision ?? .zero, revision)
    case .value(let digest): row?.value.map { ($0.digest == digest) == (relation == .equal) } ?? false
    }
  }
}

extension Compare.Relation {
  fileprivate func holds<Number: Comparable>(_ left: Number, _ right: Number) -> Bool {
    switch self {
    case .equal: left == right
    case .greater: left > right
    case .less: left < right
    case .notEqual: left != right
    }
  }
}
