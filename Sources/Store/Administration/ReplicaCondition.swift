/// What the leader knows of one replica, its own included.
///
/// It should not change with each lost packet: a voter that is to go and cannot be reached is removed at once.
public struct ReplicaCondition: Hashable, Sendable {
  /// It has links both ways to a majority of the voters, so that it can help to elect as well as to commit.
  public var isReachable: Bool
  /// It vouches for its disk and its state.
  public var isHealthy: Bool
  /// It is no further behind the commit than a new voter may be (`Capacity.promotionLag`).
  public var hasCaughtUp: Bool

  public init(isReachable: Bool, isHealthy: Bool, hasCaughtUp: Bool) {
    self.isReachable = isReachable
    self.isHealthy = isHealthy
    self.hasCaughtUp = hasCaughtUp
  }

  /// Of a replica that the leader knows nothing of.
  public static let unknown = ReplicaCondition(isReachable: false, isHealthy: false, hasCaughtUp: false)

  var isAlive: Bool { isReachable && isHealthy }
  public var isReady: Bool { isAlive && hasCaughtUp }
}
