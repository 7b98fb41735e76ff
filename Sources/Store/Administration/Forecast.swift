public import QuartetBase
public import QuartetRaft
import QuartetTopology

/// What leaders would meet on the way to a goal, if no node fails or comes back meanwhile.
public struct Forecast: Hashable, Sendable {
  /// Losses that an administrator has yet to accept by name.
  public private(set) var losses: Set<NamedLoss> = []
  /// Those of ``losses`` that would stop writes already. Leaders ask for them because they first drop the voters that
  /// are down and due to leave, and then compare with that smaller group.
  public private(set) var existingLosses: Set<NamedLoss> = []
  /// Where the change would stop even then; nil when it ends.
  public private(set) var obstacle: MembershipWait?

  /// - Parameter ready: the stores that work, new ones included.
  public init(from present: Configuration, to goal: GroupGoal, ready: Set<Identifier>) {
    var conditions: [ReplicaID: ReplicaCondition] = [:]
    for member in present.members + goal.members where ready.contains(member.store) {
      conditions[member.replica] = ReplicaCondition(isReachable: true, isHealthy: true, hasCaughtUp: true)
    }
    let voters = present.members.filter(\.votes)
    var (present, goal) = (present, goal)
    while obstacle == nil {
      switch goal.nextStep(from: present, conditions: conditions) {
      case .done: return
      case .propose(let next): present = Configuration(members: next.members.filter { $0.role != .departing })
      case .wait(.losses(let more)):
        losses.formUnion(more)
        for loss in more {
          let survivors = voters.count { ready.contains($0.store) && !Self.isLost($0, in: loss) }
          if survivors < Electorate.quorum(of: voters.count) { existingLosses.insert(loss) }
        }
        goal.acceptedLosses.formUnion(more)
      case .wait(let reason): obstacle = reason
      }
    }
  }

  private static func isLost(_ member: Member, in loss: NamedLoss) -> Bool {
    loss == .node(member.node) || loss == .nation(member.nation)
      || loss == Supplier(member.supplier).map { .supplier($0) }
  }
}
