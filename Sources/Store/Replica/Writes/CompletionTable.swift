import QuartetBase

/// The applied transactions whose answers are being completed from the history.
struct CompletionTable: Sendable {
  struct Pending: Sendable {
    let job: UInt64
    let requester: Requester
    /// The completion as it began, without any rows.
    let plan: AnswerCompletion
    let logTime: LogTime
    /// The sender of the transaction, and those of its retries.
    var clients: [ClientToken]
  }

  /// The most answers of a keyspace that are open or may be left open. Each takes a slice of the readers at a time.
  private static let openMax: Int = 2 * ReadScheduler.slicesPerCaller

  private(set) var pending: [Pending] = []
  /// The unapplied transactions whose answers may be left open.
  private var expected: [(index: LogIndex, requester: Requester)] = []
  /// The last limit that the state thread was given for deleting compacted rows. It is nil until this replica has
  /// proposed a transaction over ranges.
  var historyKeptAfter: Revision?

  var oldestRevision: Revision? { pending.map(\.plan.oldestRevision).min() }

  /// A caller's own answers count twice, so that it leaves as many places to others as it takes.
  func hasRoom(for requester: Requester) -> Bool {
    let all: Int = pending.count + expected.count
    guard all < Self.openMax else { return false }
    return all + pending.count { $0.requester == requester } + expected.count { $0.requester == requester }
      < Self.openMax
  }

  mutating func expect(at index: LogIndex, for requester: Requester) { expected.append((index, requester)) }

  mutating func expectOnly(after applied: LogIndex, before next: LogIndex) {
    expected.removeAll { $0.index <= applied || $0.index >= next }
  }

  func isAwaited(_ job: UInt64) -> Bool { pending.contains { $0.job == job && !$0.clients.isEmpty } }

  mutating func add(_ completion: Pending) { pending.append(completion) }

  /// Lets a retry wait for the answer that is already being completed. Returns false if there is none.
  mutating func join(_ client: ClientToken, at revision: Revision) -> Bool {
    guard let place = pending.firstIndex(where: { $0.plan.revision == revision }) else { return false }
    pending[place].clients.append(client)
    return true
  }

  mutating func take(_ job: UInt64) -> Pending? { pending.firstIndex { $0.job == job }.map { pending.remove(at: $0) } }

  mutating func drop(connection: UInt64) {
    for place in pending.indices { pending[place].clients.removeAll { $0.connection == connection } }
  }
}
