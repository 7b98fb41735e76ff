public import QuartetBase
public import QuartetRaft

/// A leader's next action in a membership change.
public enum MembershipStep: Hashable, Sendable {
  /// The group has its desired members.
  case done
  case wait(MembershipWait)
  /// Propose this configuration to Raft, through `Event.change`.
  case propose(Configuration)
}

/// The reason why a membership change cannot proceed yet.
public enum MembershipWait: Hashable, Sendable, CustomStringConvertible {
  /// The group is in joint consensus, which needs a quorum of both the old and the new voters. The value is set if
  /// either lacks one.
  case joint(Shortfall?)
  /// The current voters lack a quorum.
  case majority(Shortfall)
  /// These new voters are not ready. Promoting them would enlarge the quorum without helping to reach it.
  case newcomers([Absentee])
  /// The desired voters would lack a quorum.
  case desiredMajority(Shortfall)
  /// This replica must leave before its replacement on the same node can join, but it is needed for the quorum.
  case place(Absentee, Shortfall)
  /// The group tolerates these failures now but would not after the next step, and no administrator has accepted that.
  case losses([NamedLoss])
  /// The metadata is invalid: it assigns an existing replica id to a different node or data directory.
  case moved(ReplicaID)
  /// The group has as many members as it may have; some must be removed first.
  case room

  /// Describes a set of voters in which too few are ready for a quorum.
  public struct Shortfall: Hashable, Sendable {
    public var ready: Int
    public var needed: Int
    public var voters: Int
    /// The voters that are not ready.
    public var missing: [Absentee]
  }

  /// A replica that holds up the change, with its condition.
  public struct Absentee: Hashable, Sendable, CustomStringConvertible {
    public var replica: ReplicaID
    public var node: NodeID
    public var condition: ReplicaCondition

    public var description: String {
      let name = "replica \(replica) on \(node)"
      if !condition.isReachable { return "\(name) cannot be reached" }
      if !condition.isHealthy { return "\(name) reports a fault of its disk or its state" }
      return condition.hasCaughtUp ? name : "\(name) has not caught up"
    }
  }

  public var description: String {
    switch self {
    case .joint(nil): "the change of voters is being committed"
    case .joint(let shortfall?): "the change of voters cannot be committed: \(shortfall)"
    case .majority(let shortfall): "the group accepts no writes: \(shortfall)"
    case .newcomers(let absentees): list(absentees)
    case .desiredMajority(let shortfall): "the new voter set would lack a quorum: \(shortfall)"
    case .place(let present, let shortfall):
      "\(present) must stop voting before its replacement can join, but without it \(shortfall)"
    case .losses(let losses):
      "after this step the group would not tolerate the loss of \(losses.map(\.description).joined(separator: " or ")): "
        + "bring back the node that failed, or repeat the last 'quartet cluster add', 'replace', 'remove' or 'apply' "
        + "with --accept-loss-of '\(losses.map(\.description).joined(separator: ", "))'"
    case .moved(let replica):
      "the cluster metadata moves replica \(replica) to another node or data directory; it needs a new replica id"
    case .room: "the group has \(Limits.membersMax) members, which is the maximum: remove one first"
    }
  }
}

extension MembershipWait.Shortfall: CustomStringConvertible {
  public var description: String {
    // A shortfall has two possible causes: too few voters are ready, or all the ready ones are witnesses.
    let count =
      ready < needed
      ? "\(ready) of \(voters) voters \(ready == 1 ? "is" : "are") ready, \(needed) needed"
      : "only witnesses are ready, which hold no data"
    return missing.isEmpty ? count : "\(count); \(list(missing))"
  }
}

private func list(_ absentees: [MembershipWait.Absentee]) -> String {
  absentees.map(\.description).joined(separator: ", ")
}
