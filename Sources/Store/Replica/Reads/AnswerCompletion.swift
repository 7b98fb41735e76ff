package import QuartetBase
package import QuartetModel

/// Works out the answer of an applied transaction from the history, in slices on reader threads.
///
/// A valid transaction changes each key at most once. So a step sees its own revision for the keys that earlier steps
/// have put, nothing in the ranges that they have deleted, and the revision before everywhere else.
public struct AnswerCompletion: Hashable, Sendable {
  /// A slice ends after this many keys, or after one slice of a long range.
  private static let keysPerSlice: Int = 2_000
  /// Beginning a read takes about as long as visiting this many keys.
  private static let keysPerRead: Int = 20

  let revision: Revision
  private let operations: [Operation]
  private let succeeded: Bool
  private var responses: [OperationResult] = []
  private var resultBytes: Int = 0
  private(set) var keysVisited: Int = 0
  /// The current step's reads that have not begun, the next one last.
  private var parts: [RangeQuery] = []
  private var reading: RangeRead?
  private var gatheredItems: [KeyValue] = []
  private var gatheredCount: Int = 0

  /// Returns nil if the branch that ran reads no range of several keys. Replicas never leave such an answer open.
  package init?(of transaction: Transaction, succeeded: Bool, at revision: Revision) {
    let steps: Transaction = transaction.withoutValues
    operations = succeeded ? steps.success : steps.failure
    guard operations.contains(where: \.isWideRead) else { return nil }
    self.succeeded = succeeded
    self.revision = revision
    beginStep()
  }

  private var before: Revision { Revision(revision.rawValue - 1) }

  /// The oldest revision that it reads.
  var oldestRevision: Revision { operations.compactMap(\.query?.revision).filter { $0 > .zero }.min() ?? before }

  /// The answer if the history is gone.
  var withoutResult: CommandResult { .appliedBefore(revision: revision, succeeded: succeeded) }

  var heldBytes: Int { resultBytes + (reading?.page.bytes ?? 0) }

  /// Does one slice of the work. Returns the answer once it is complete.
  package mutating func advance(with reader: some StateReader) throws(ReadError) -> CommandResult? {
    var budget: Int = Self.keysPerSlice
    while responses.count < operations.count {
      guard budget > 0 else { return nil }
      guard var read = reading.take() ?? nextRead() else {
        endStep()
        continue
      }
      let visited = read.keysVisited
      let bytes = read.page.bytes
      try reader.advance(&read)
      keysVisited += read.keysVisited - visited
      budget -= read.keysVisited - visited + (read.page.bytes - bytes) / 256 + Self.keysPerRead
      if read.rest != nil {
        reading = read
      } else if !gather(read) {
        return tooLarge
      }
    }
    return .transaction(TransactionResult(succeeded: succeeded, responses: responses))
  }

  /// Only rows of earlier revisions can pass the limit here, because replicas fetch all others. A transaction with
  /// writes is already applied, so it gets an answer without a result instead of a refusal.
  private var tooLarge: CommandResult {
    operations.allSatisfy { if case .range = $0 { true } else { false } } ? .refused(.resultTooLarge) : withoutResult
  }

  private mutating func beginStep() {
    (gatheredItems, gatheredCount) = ([], 0)
    guard responses.count < operations.count, let query = operations[responses.count].query else { return }
    guard query.revision == .zero else { return parts = [query] }
    var changes = Overlay<Void>()
    for earlier in operations[..<responses.count] {
      switch earlier {
      case .put(let key, _, _): changes.put(key, ())
      case .delete(let range, _): changes.delete(range)
      case .range: break
      }
    }
    parts = changes.segments(of: query.range, reverse: !query.reverse).map { segment in
      var part: RangeQuery = query
      switch segment {
      case .untouched(let range):
        part.range = range
        part.revision = before
      case .put(let key, _):
        part.range = KeyRange(only: key)
        part.revision = revision
      }
      return part
    }
  }

  private mutating func nextRead() -> RangeRead? {
    guard var part = parts.popLast() else { return nil }
    part.limit = part.rowsWanted(of: .max) - gatheredItems.count
    if part.limit == 0 { part.countOnly = true }
    var read = RangeRead(part)
    read.readsCompacted = true
    return read
  }

  /// Returns false if the answer has become too large.
  private mutating func gather(_ read: RangeRead) -> Bool {
    gatheredItems += read.items
    gatheredCount += read.count
    resultBytes += read.items.reduce(0) { $0 + $1.encodedBytes }
    let isWhole: Bool = read.query.countOnly || read.items.count == read.query.rowsWanted(of: read.count)
    return isWhole && resultBytes <= Limits.rangeBytesMax
  }

  private mutating func endStep() {
    switch operations[responses.count] {
    case .put: responses.append(.put(previous: gatheredItems.first))
    case .delete: responses.append(.delete(count: gatheredCount, previous: gatheredItems))
    case .range(let query):
      let more: Bool = !query.countOnly && gatheredCount > gatheredItems.count
      responses.append(.range(RangeResult(items: gatheredItems, more: more, count: gatheredCount)))
    }
    beginStep()
  }
}

extension Transaction {
  /// Its two branches without the values that they put, which a completion finds in the history.
  var withoutValues: Transaction {
    func withoutValue(_ operation: Operation) -> Operation {
      guard case .put(let key, _, let wantsPrevious) = operation else { return operation }
      return .put(key: key, value: "", wantsPrevious: wantsPrevious)
    }
    return Transaction(success: success.map(withoutValue), failure: failure.map(withoutValue))
  }
}

extension Operation {
  /// What the operation's response is made of, read before the operation takes effect.
  fileprivate var query: RangeQuery? {
    switch self {
    case .put(let key, _, let wantsPrevious): wantsPrevious ? RangeQuery(range: KeyRange(only: key)) : nil
    case .delete(let range, let wantsPrevious): RangeQuery(range: range, countOnly: !wantsPrevious)
    case .range(let query): query
    }
  }
}
