public import QuartetBase
import QuartetModel
import QuartetRights

/// Whose turn a costly request takes.
public enum Requester: Hashable, Sendable {
  /// An authenticated caller.
  case name(String)
  /// Without TLS, only their connections tell callers apart.
  case connection(UInt64)

  init(name: String?, _ client: ClientToken) {
    self = if let name, !name.isEmpty { .name(name) } else { .connection(client.connection) }
  }

  /// - Parameter forwardedFor: the caller that a gateway names. It counts only if a node says so.
  init(_ caller: Caller?, forwardedFor: String = "", _ client: ClientToken) {
    self.init(name: caller?.acting(for: Actor(principal: forwardedFor, isAuthenticated: true)).writer.name, client)
  }
}

/// A request that is slow because of its own work. One that only waits behind others is never reported.
public struct SlowRequest: Hashable, Sendable {
  public enum Kind: String, Hashable, Sendable {
    case transaction
    case range = "range read"
  }

  /// A costly log entry is slow if it takes this long. A read may take longer, because an entry holds up the writes of
  /// all keyspaces.
  static let durationOfEntry: Interval = .milliseconds(100)

  package static func isSlowRead(keysVisited: Int, duration: Interval) -> Bool {
    keysVisited >= 50_000 && duration >= .milliseconds(500)
  }

  public let requester: Requester
  public let group: GroupID
  public let kind: Kind
  public let keysVisited: Int
  public let duration: Interval
  /// A long read is reported again after each slice.
  public let isFirstReport: Bool
}
