import QuartetAdministration
import QuartetBase
import QuartetModel
import QuartetReplica
import QuartetWire

/// Keeps a node that has just started from serving data until its revocations are up to date.
///
/// Keys and grants may have been revoked while the node was down. So it gets the current revision of `system` with a
/// linearizable read, and waits until it has applied the cluster metadata through that revision, or until a timeout.
struct RevocationWait {
  /// Identifies the node's own read of `system`. No real client connection has this number.
  static let token = ClientToken(connection: .max, number: 0)
  /// After this timeout the node uses the revocations that it already has, so that an outage of `system` does not stop
  /// the other keyspaces.
  static let patience = Interval.seconds(10)
  private static let pause = Interval.milliseconds(50)

  private var begun: Moment?
  private var nextQuestion = Moment.zero
  /// The revision of `system` that the node must apply, or nil until the read has succeeded.
  private(set) var revision: Revision?

  /// Returns the read of `system` to send, if one is due. The timeout starts with the first read.
  mutating func question(at now: Moment) -> ClientRequest.Body? {
    guard now >= nextQuestion else { return nil }
    begun = begun ?? now
    nextQuestion = .never
    let query = RangeQuery(range: KeyRange(only: ControlKey.level.key), keysOnly: true)
    return .read(keyspace: ControlKey.keyspace, ReadRequest(consistency: .linearizable, query: .range(query)))
  }

  mutating func answered(_ reply: ClientReply, at now: Moment) {
    if case .read = reply.body { revision = reply.header.revision } else { nextQuestion = now + Self.pause }
  }

  func isOverdue(at now: Moment) -> Bool { begun.map { now - $0 >= Self.patience } ?? false }

  /// True if the request is refused until the revocations are known. Status and routing requests are still answered, so
  /// that an administrator can see the node.
  static func requiresRevocations(_ request: ClientRequest.Body) -> Bool {
    switch request {
    case .propose, .read, .changes, .digest, .transfer, .backup: true
    // Allow `.cut`, the request to disconnect a supplier's nodes. The revocations come from the `system` keyspace,
    // which might be unavailable because of that very supplier.
    case .hello, .cluster, .status, .identity, .genesis, .cut: false
    }
  }
}
