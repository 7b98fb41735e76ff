public import QuartetBase
public import QuartetRaft

/// What leaders would meet on the way to a goal, if no node fails or comes back meanwhile.
public struct Forecast: Hashable, Sendable {
  /// Losses that an administrator has yet to accept by name.
  public private(set) var losses: Set<NamedLoss> = []
  /// Where the change would stop even then; nil when it ends.
  public private(set) var obstacle: MembershipWait?

  /// - Parameter ready: the stores that work, new ones included.
  public init(from present: Configuration, to goal: GroupGoal, ready: Set<Identifier>) {
    var conditions: [ReplicaID: ReplicaCondition] = [:]
    for member in present.members + goal.members where ready.contains(member.store) {
      conditions[member.replica] = ReplicaCondition(isReachable: true, isHealthy: true, hasCaughtUp: true)
    }
    var (present, goal) = (present, goal)
    while obstacle == nil {
      switch goal.nextStep(from: present, conditions: conditions) {
      case .done: return
      case .propose(let next): present = Configuration(members: next.members.filter { $0.role != .departing })
      case .wait(.losses(let more)):
        losses.formUnion(more)
        goal.acceptedLosses.formUnion(more)
      case .wait(let reason): obstacle = reason
      }
    }
  }
}
