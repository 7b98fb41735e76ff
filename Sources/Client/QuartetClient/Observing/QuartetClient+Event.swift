public import QuartetBase

extension QuartetClient {
  /// Something that a client reports to ``Options/onEvent``. It never holds a key, a value or an error's message.
  ///
  /// ```swift
  /// options.onEvent = { event in
  ///   guard case .call(let call) = event else { return print(event) }
  ///   if call.errorCode != nil || call.duration > .seconds(1) { print(call) }
  /// }
  /// ```
  public enum Event: Hashable, Sendable, CustomStringConvertible {
    /// A call has ended. Pages of a range, polls of a watch and the steps of a lock are calls of their own. A read
    /// that is cancelled is not reported.
    case call(Call)
    /// An operation of an `EncounterStore` has ended. Its calls are reported too.
    case operation(Operation)
    case connected(node: String, isRelayed: Bool)
    case disconnected(node: String, isRelayed: Bool)
    /// The client has learnt of another leader. Nil means that no node that answers it knows one.
    case leaderChanged(keyspace: String, leader: String?)
    /// The hook was too slow, so this many events were not reported.
    case dropped(count: Int)

    /// One line for a log.
    public var description: String {
      switch self {
      case .call(let call): "\(call)"
      case .operation(let operation): "\(operation)"
      case .connected(let node, let isRelayed): "connected to \(node)\(isRelayed ? " through a relay" : "")"
      case .disconnected(let node, let isRelayed): "disconnected from \(node)\(isRelayed ? " through a relay" : "")"
      case .leaderChanged(let keyspace, let leader?): "\(leader) leads \(keyspace)"
      case .leaderChanged(let keyspace, nil): "no leader of \(keyspace) is known"
      case .dropped(let count): "\(count) events were dropped, because the hook is too slow"
      }
    }
  }
}

extension QuartetClient.Event {
  /// One finished call.
  ///
  /// ```swift
  /// if case .call(let call) = event { histogram(named: call.kind).record(call.duration) }
  /// ```
  public struct Call: Hashable, Sendable, CustomStringConvertible {
    /// One of `get`, `range`, `history`, `outcome`, `watch`, `put`, `delete`, `transaction`, `lease`, `compact` and
    /// `cluster`, which stands for all requests about nodes. Later versions may add kinds.
    public let kind: String
    /// Nil for a request about nodes.
    public let keyspace: String?
    public let duration: Duration
    /// How many requests the client sent for it, with retries and copies. It is 0 if none could be sent.
    public let attempts: Int
    /// Whether a write took effect. It is `notApplied` for a read.
    public let outcome: Outcome
    /// Nil if the call succeeded.
    public let errorCode: QuartetError.Code?

    public var description: String {
      "\(kind)\(keyspace.map { " in \($0)" } ?? ""): \(resultText(errorCode?.name, outcome, duration)), "
        + "\(attempts) attempt\(attempts == 1 ? "" : "s")"
    }
  }

  /// One finished operation on encounters.
  ///
  /// ```swift
  /// if case .operation(let operation) = event, operation.errorCode != nil { print(operation) }
  /// ```
  public struct Operation: Hashable, Sendable, CustomStringConvertible {
    /// As in the audit trail, such as `openEncounter`.
    public let name: String
    /// The keyspace that it changes. Nil if its arguments do not name one.
    public let keyspace: String?
    public let duration: Duration
    public let outcome: Outcome
    /// The name of the `EncounterError`'s code, or nil if the operation succeeded.
    public let errorCode: String?

    package init(name: String, keyspace: String?, duration: Duration, outcome: Outcome, errorCode: String?) {
      self.name = name
      self.keyspace = keyspace
      self.duration = duration
      self.outcome = outcome
      self.errorCode = errorCode
    }

    public var description: String {
      "\(name)\(keyspace.map { " in \($0)" } ?? ""): \(resultText(errorCode, outcome, duration))"
    }
  }
}

private func resultText(_ errorCode: String?, _ outcome: Outcome, _ duration: Duration) -> String {
  let tenths: Int64 = Interval(duration).nanoseconds / 100_000
  return "\(errorCode.map { "\($0) (\(outcome))" } ?? "ok") after \(tenths / 10).\(tenths % 10) ms"
}

extension QuartetClient.Options {
  /// Is called for each ``QuartetClient/Event``, one at a time, on a thread of its own. So a slow hook delays no call.
  /// If 16,384 events are waiting for it, further ones are dropped and counted.
  ///
  /// ```swift
  /// var options = QuartetClient.Options(name: "booking")
  /// options.onEvent = { print($0) }
  /// ```
  public var onEvent: (@Sendable (QuartetClient.Event) -> Void)? {
    get { hook?.function }
    set { hook = newValue.map(EventHook.init) }
  }
}

/// Gives a hook an identity, so that the options stay `Hashable`.
final class EventHook: Hashable, Sendable {
  let function: @Sendable (QuartetClient.Event) -> Void

  init(_ function: @escaping @Sendable (QuartetClient.Event) -> Void) { self.function = function }

  static func == (left: EventHook, right: EventHook) -> Bool { left === right }
  func hash(into hasher: inout Hasher) { hasher.combine(ObjectIdentifier(self)) }
}
