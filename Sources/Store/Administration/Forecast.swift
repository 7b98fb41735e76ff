public import QuartetBase
public import QuartetRaft
import QuartetTopology

/// Simulates the steps of a membership change to find what would block it, assuming that no node fails or recovers
/// meanwhile.
public struct Forecast: Hashable, Sendable {
  /// The failures that the group would stop tolerating, and that an administrator has not yet accepted.
  public private(set) var losses: Set<NamedLoss> = []
  /// The failures in ``losses`` that the group does not tolerate even before the change.
  ///
  /// An administrator must still accept them. The leader begins by removing outgoing voters that are down, which can
  /// make the group tolerate these failures again, so a later step would count as giving that tolerance up.
  public private(set) var existingLosses: Set<NamedLoss> = []
  /// What would block the change even if all losses were accepted, or nil if it would complete.
  public private(set) var obstacle: MembershipWait?

  /// - Parameter ready: the data directory ids of the working nodes, including those that are joining.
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
