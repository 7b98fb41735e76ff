/// The leader's view of the health of one replica, which may be its own.
///
/// The values should not flap with each lost packet, because an outgoing voter is removed as soon as it is unreachable.
public struct ReplicaCondition: Hashable, Sendable {
  /// The leader has had recent contact with the replica. A learner that has caught up must also be connected to a
  /// majority of the voters, so that it can take part in elections once it is promoted.
  public var isReachable: Bool
  /// The replica does not report itself as suspended or as having lost data. A learner that is still catching up counts
  /// as healthy regardless.
  public var isHealthy: Bool
  /// The replica is close enough to the commit index to be promoted to voter (`Capacity.promotionLag`).
  public var hasCaughtUp: Bool

  public init(isReachable: Bool, isHealthy: Bool, hasCaughtUp: Bool) {
    self.isReachable = isReachable
    self.isHealthy = isHealthy
    self.hasCaughtUp = hasCaughtUp
  }

  /// The condition assumed for a replica about which the leader has no information.
  public static let unknown = ReplicaCondition(isReachable: false, isHealthy: false, hasCaughtUp: false)

  var isAlive: Bool { isReachable && isHealthy }
  public var isReady: Bool { isAlive && hasCaughtUp }
}
