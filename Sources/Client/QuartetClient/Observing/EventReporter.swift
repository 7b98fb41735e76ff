import QuartetBase
import QuartetClientCore
import QuartetModel
import QuartetNetwork
import QuartetWire
import Synchronization

/// Passes events to a service's hook through a bounded queue, so that neither callers nor sockets wait for the hook.
package final class EventReporter: Sendable {
  private final class Counter: Sendable {
    let value: Atomic<Int> = Atomic(0)
  }

  private static let waitingMax: Int = 16_384

  /// The running calls and operations, and the events that the hook has yet to finish.
  package let unreported: RunningWork = RunningWork()
  private let queue: BlockingQueue<QuartetClient.Event> = BlockingQueue(capacity: waitingMax)
  private let dropped: Counter = Counter()

  init(_ hook: EventHook) throws(NetworkError) {
    _ = try WorkerThread(name: "quartet-events") { [queue, dropped, unreported] in
      while let event = queue.takeFirst() {
        hook.function(event)
        let count: Int = dropped.value.exchange(0, ordering: .relaxed)
        if count > 0 { hook.function(.dropped(count: count)) }
        unreported.end()
      }
    }
  }

  deinit { queue.close() }

  package func report(_ event: QuartetClient.Event) {
    unreported.begin()
    guard !queue.put(event) else { return }
    dropped.value.wrappingAdd(1, ordering: .relaxed)
    unreported.end()
  }

  func report(_ body: Call.Body, since begun: Moment, attempts: Int, error: QuartetError?) {
    // Cancelling a read is how every watch and lock ends, so it must not count as a failure.
    if error?.code == .cancelled, !body.isWrite { return }
    let call = QuartetClient.Event.Call(
      kind: body.kind, keyspace: body.keyspace, duration: Duration(Clock.now() - begun), attempts: attempts,
      outcome: error?.outcome ?? (body.isWrite ? .applied : .notApplied), errorCode: error?.code)
    report(.call(call))
  }

  func reportChanges(from old: ClientView, to new: ClientView) {
    for lost in old.connections where !new.connections.contains(lost) {
      report(.disconnected(node: lost.node, isRelayed: lost.isRelayed))
    }
    for opened in new.connections where !old.connections.contains(opened) {
      report(.connected(node: opened.node, isRelayed: opened.isRelayed))
    }
    for keyspace in new.keyspaces where old.leaders[keyspace] != new.leaders[keyspace] {
      report(.leaderChanged(keyspace: keyspace, leader: new.leaders[keyspace]))
    }
  }
}

extension Call.Body {
  fileprivate var isWrite: Bool { if case .write = self { true } else { false } }

  /// The error that the caller gets although the node sent a result.
  func error(in reply: ClientReply) -> QuartetError? {
    guard case .write(_, let write) = self, case .transaction = write.body, case .applied(let bytes, _) = reply.body
    else { return nil }
    return (try? CommandResult(bytes: bytes))?.transactionError(at: reply.header.node)
  }

  fileprivate var keyspace: String? {
    switch self {
    case .write(let keyspace, _), .read(let keyspace, _, _), .ask(.changes(let keyspace, _, _), _): keyspace
    case .ask: nil
    }
  }

  fileprivate var kind: String {
    switch self {
    case .write(_, let write): write.body.kind
    case .read(_, let request, _): request.query.kind
    case .ask(.changes, _): "watch"
    case .ask: "cluster"
    }
  }
}

extension CommandBody {
  fileprivate var kind: String {
    if case .compact = self { return "compact" }
    guard case .transaction(let transaction) = self else { return "transaction" }
    if transaction.leaseStep != nil { return "lease" }
    guard transaction.compares.isEmpty, transaction.success.count == 1 else { return "transaction" }
    switch transaction.success[0] {
    case .put: return "put"
    case .delete: return "delete"
    case .range: return "transaction"
    }
  }
}

extension ReadRequest.Query {
  fileprivate var kind: String {
    switch self {
    case .range(let query): query.range.isOneKey ? "get" : "range"
    case .rows: "get"
    case .history: "history"
    case .outcome, .sessionOutcome: "outcome"
    }
  }
}
