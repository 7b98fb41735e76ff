import QuartetAdministration
import QuartetBase
import QuartetModel
import QuartetReplica
import QuartetWire

/// Keys and grants may have been revoked while a node was down. So after a start it serves no data until it follows the
/// control rows of a revision that a linearizable read has given.
struct RevocationWait {
  /// No client's connection has this number.
  static let token = ClientToken(connection: .max, number: 0)
  /// Then the node goes by what it knew. Trouble in `system` must not stop the other keyspaces.
  static let patience = Interval.seconds(10)
  private static let pause = Interval.milliseconds(50)

  private var begun: Moment?
  private var nextQuestion = Moment.zero
  /// The revision of `system` that the node must follow; nil until a read has told it.
  private(set) var revision: Revision?

  /// The read to make now, if one is due. The wait counts from the first.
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

  /// Status and routing are answered meanwhile, so that an administrator sees the node.
  static func holdsBack(_ request: ClientRequest.Body) -> Bool {
    switch request {
    case .propose, .read, .changes, .digest, .transfer, .backup: true
    // A cut must not wait for `system`, which the supplier may hold up.
    case .hello, .cluster, .status, .identity, .genesis, .cut: false
    }
  }
}
