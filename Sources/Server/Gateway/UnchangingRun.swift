import QuartetBase
import QuartetClient
import QuartetModel

/// Answers a transaction that changes nothing out of reads, all as of one revision. It then has no entry in the log, so the
/// revision that headers tell stays what it was, as in etcd.
struct UnchangingRun {
  private let store: any KeyValueStore
  private let deadline: Deadline
  /// Of the first read of the present; the others are as of its revision.
  private var origin: Origin?
  private var bytes = 0

  /// Why there is no such answer: the store has to run the transaction.
  private enum Stop: Error {
    /// It changes something, or only the store can say why it refuses it.
    case changes
    case failed(QuartetError)
  }

  init(store: any KeyValueStore, deadline: Deadline) {
    self.store = store
    self.deadline = deadline
  }

  /// Nil if `transaction` may change something.
  mutating func answer(_ transaction: Transaction) async throws(QuartetError) -> Reply<TransactionResult>? {
    let canFail = !transaction.compares.isEmpty
    guard !transaction.success.contains(where: \.isPut) || canFail && !transaction.failure.contains(where: \.isPut)
    else {
      return nil
    }
    do throws(Stop) {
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
      // Either the revision that the caller names is gone, or the one that the reads were fixed to.
      case .failed(let error) where error.code == .compacted: return nil
      case .failed(let error): throw error
      }
    }
  }

  private mutating func holds(_ compares: [Compare]) async throws(Stop) -> Bool {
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

  private mutating func result(of operation: Operation) async throws(Stop) -> OperationResult {
    switch operation {
    case .put: throw .changes
    case .delete(let range, _):
      guard try await read(RangeQuery(range: range, countOnly: true)).count == 0 else { throw .changes }
      return .delete(count: 0, previous: [])
    case .range(let query):
      let result = try await read(query)
      bytes += result.items.reduce(0) { $0 + $1.encodedBytes }
      // A read ends early where a transaction is refused for its size.
      let wanted = query.countOnly ? 0 : min(result.count, query.limit > 0 ? query.limit : .max, Limits.rangeKeysMax)
      guard bytes <= Limits.rangeBytesMax, result.items.count == wanted else { throw .changes }
      return .range(result)
    }
  }

  private mutating func read(_ query: RangeQuery) async throws(Stop) -> RangeResult {
    var query = query
    let isPast = query.revision > .zero
    if !isPast, let origin { query.revision = origin.revision }
    do {
      let reply = try await store.range(query, options: ReadOptions(timeout: deadline.remaining))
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
  /// What the state machine finds of the same row. Of an absent key every number is 0, and no compare with its value holds.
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
