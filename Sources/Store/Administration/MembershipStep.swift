public import QuartetBase
public import QuartetRaft

/// What a group's leader does next about its members.
public enum MembershipStep: Hashable, Sendable {
  /// The group is as the rows want it.
  case done
  case wait(MembershipWait)
  /// Hand this to `Event.change`.
  case propose(Configuration)
}

/// Why a change of members stands still.
public enum MembershipWait: Hashable, Sendable, CustomStringConvertible {
  /// The voters of before and after must both agree until the change is committed. `shortfall`: why they cannot now.
  case joint(Shortfall?)
  /// The present voters can commit nothing.
  case majority(Shortfall)
  /// New voters that would count in the quorum and not help it.
  case newcomers([Absentee])
  /// The desired voters could commit nothing.
  case desiredMajority(Shortfall)
  /// A node holds one replica of a group at a time, and the one that has to go first is needed.
  case place(Absentee, Shortfall)
  /// The living voters can bear these losses now, and could not afterwards. Nobody accepted that.
  case losses([NamedLoss])
  /// The rows want a replica on another node or store than it has: they are wrong.
  case moved(ReplicaID)
  /// The group has as many members as it may have; some must be removed first.
  case room

  /// Voters that are too few.
  public struct Shortfall: Hashable, Sendable {
    public var ready: Int
    public var needed: Int
    public var voters: Int
    /// The voters that do not help.
    public var missing: [Absentee]
  }

  /// One replica that is waited for, or in the way.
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
    case .desiredMajority(let shortfall): "the desired voters could accept no writes: \(shortfall)"
    case .place(let present, let shortfall):
      "\(present) must stop voting before its successor can learn, but without it \(shortfall)"
    case .losses(let losses):
      "after this step the group could no longer lose \(losses.map(\.description).joined(separator: " or ")): "
        + "bring back the node that failed, or repeat the last 'quartet cluster add', 'replace', 'remove' or 'apply' "
        + "with --accept-loss-of '\(losses.map(\.description).joined(separator: ", "))'"
    case .moved(let replica): "the rows want replica \(replica) on another node or store; it needs a new replica id"
    case .room: "the group has \(Limits.membersMax) members, no more fit"
    }
  }
}

extension MembershipWait.Shortfall: CustomStringConvertible {
  public var description: String {
    // Enough votes and still a shortfall: the ready ones are all witnesses.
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
