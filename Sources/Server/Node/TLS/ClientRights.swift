import QuartetAdministration
import QuartetBase
import QuartetModel
import QuartetWire

/// What only an administrator may do. Otherwise the stolen key of any service or supplier could remove nodes.
enum ClientRights {
  /// What the request does that needs a person; nil if any certificate may ask for it.
  static func reservedAct(_ request: ClientRequest.Body) -> String? {
    switch request {
    case .genesis: return "found a cluster"
    case .propose(let keyspace, let bytes):
      // The replica refuses a command that cannot be read.
      guard keyspace == ControlKey.keyspace, let command = try? Command(bytes: bytes) else { return nil }
      // It would erase the record of earlier members and revocations.
      if case .compact = command.body { return "compact 'system'" }
      return command.touched.contains(where: overlapsControlRows) ? "write under 'c/' in 'system'" : nil
    case .hello, .read, .cluster, .status, .identity, .digest, .transfer: return nil
    }
  }

  private static func overlapsControlRows(_ range: KeyRange) -> Bool {
    range.contains(ControlKey.range.start) || ControlKey.range.contains(range.start)
  }
}
