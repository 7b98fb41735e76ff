import QuartetAdministration
import QuartetBase
import QuartetModel
import QuartetReplica
import QuartetWire

/// Keys may have been revoked while a node was down. So after a start it serves no data until a linearizable read of
/// the revocations shows none that it does not enforce.
struct RevocationWait {
  /// No client's connection has this number.
  static let token = ClientToken(connection: .max, number: 0)
  /// Then the node goes by what it knew. Trouble in `system` must not stop the other keyspaces.
  static let patience = Interval.seconds(10)
  private static let pause = Interval.milliseconds(50)

  private var begun: Moment?
  private var nextQuestion = Moment.zero

  /// The read to make now, if one is due. The wait counts from the first.
  mutating func question(at now: Moment) -> ClientRequest.Body? {
    guard now >= nextQuestion else { return nil }
    begun = begun ?? now
    nextQuestion = .never
    let query = RangeQuery(range: ControlKey.range, keysOnly: true)
    return .read(keyspace: ControlKey.keyspace, ReadRequest(consistency: .linearizable, query: .range(query)))
  }

  /// Returns whether the wait is over.
  mutating func answered(_ answer: ClientReply.Body, enforced: Set<Digest>, at now: Moment) -> Bool {
    nextQuestion = now + Self.pause
    guard case .read(let result) = answer, case .range(let found) = result.value else { return false }
    return found.items.allSatisfy { row in
      if case .revoked(let hash)? = ControlKey(row.key) { enforced.contains(hash) } else { true }
    }
  }

  func isOverdue(at now: Moment) -> Bool { begun.map { now - $0 >= Self.patience } ?? false }

  /// Status and routing are answered meanwhile, so that an administrator sees the node.
  static func holdsBack(_ request: ClientRequest.Body) -> Bool {
    switch request {
    case .propose, .read, .digest, .transfer: true
    case .hello, .cluster, .status, .identity, .genesis: false
    }
  }
}
