public import QuartetBase
public import QuartetRaft
import QuartetTopology

extension GroupGoal {
  /// Returns the leader's next step from the configuration `present` towards this goal. The result depends only on the
  /// arguments, so a new leader continues where the last one stopped.
  ///
  /// Step 1: remove all outgoing voters that are down, at once. They only enlarge the quorum, so there is no need to
  /// wait for their replacements: any failure that the group tolerates with them, it tolerates without them.
  ///
  /// Step 2: add the missing members as learners, in the same entry if their nodes hold no other replica of the group.
  ///
  /// Step 3: once every new voter is ready, switch to the desired voters in one change. Switching one by one would be
  /// safe too, but one supplier might hold half of the votes in between. If some are late and the number of voters is
  /// even, promote one ready learner early. The quorum size stays the same, so fault tolerance cannot fall.
  ///
  /// Step 4: a working replica must leave before a replacement on the same node can join. In that case promote the
  /// other new voters first. Then remove such replicas one at a time, each after the previous replacement has become a
  /// voter.
  ///
  /// Steps 3 and 4 wait if the group would no longer tolerate a failure that it tolerates now, unless that loss was
  /// accepted. The command checked this too, but nodes may have failed since.
  ///
  /// Unwanted learners are removed with whichever entry comes next, because they do not count towards a quorum.
  public func nextStep(from present: Configuration, conditions: [ReplicaID: ReplicaCondition]) -> MembershipStep {
    MembershipPlan(present: present, goal: self, conditions: conditions).step
  }
}

/// Computes the next step of a membership change. ``GroupGoal/nextStep(from:conditions:)`` describes the algorithm.
struct MembershipPlan {
  let present: Configuration
  let goal: GroupGoal
  let conditions: [ReplicaID: ReplicaCondition]

  var step: MembershipStep {
    let voters = Set(present.incoming)
    if present.isJoint {
      return .wait(.joint(shortfall(of: voters) ?? shortfall(of: Set(present.outgoing))))
    }
    if let shortfall = shortfall(of: voters) { return .wait(.majority(shortfall)) }
    for member in goal.members {
      guard let now = present.member(member.replica) else { continue }
      guard now.node == member.node, now.store == member.store else { return .wait(.moved(member.replica)) }
    }
    let useless = voters.filter { !keepsItsVote($0) && !condition(of: $0).isAlive }
    let learning = configuration(voters: voters.subtracting(useless))
    return learning == present ? changeOfVoters(from: voters) : .propose(learning)
  }

  /// Decides how to change the voters. It is called once every desired member that can be added as a learner has been
  /// added.
  private func changeOfVoters(from voters: Set<ReplicaID>) -> MembershipStep {
    let newcomers = goal.members.filter { $0.votes && !keepsItsVote($0.replica) }
    let learners = newcomers.filter { present.member($0.replica)?.role == .learner }
    let late = learners.filter { !condition(of: $0.replica).isReady }
    guard late.isEmpty else {
      let early = learners.first { !late.contains($0) }
      guard let early, voters.count.isMultiple(of: 2) else { return .wait(.newcomers(late.map(absentee))) }
      return .propose(configuration(voters: voters.union([early.replica])))
    }

    let missing = goal.members.filter { wanted in
      present.member(wanted.replica) == nil || newcomers.contains(wanted) && !learners.contains(wanted)
    }
    if missing.isEmpty {
      let desired = Set(goal.members.filter(\.votes).map(\.replica))
      guard desired != voters else { return .done }
      if let shortfall = shortfall(of: desired) { return .wait(.desiredMajority(shortfall)) }
      return change(from: voters, to: desired)
    }
    if !learners.isEmpty { return change(from: voters, to: voters.union(learners.map(\.replica))) }
    return makingRoom(for: missing, among: voters)
  }

  private func makingRoom(for missing: [Member], among voters: Set<ReplicaID>) -> MembershipStep {
    var reason = MembershipWait.room
    for wanted in missing {
      guard let before = present.member(on: wanted.node) else { continue }
      let rest = voters.subtracting([before.replica])
      if let shortfall = shortfall(of: rest) {
        reason = .place(absentee(before), shortfall)
        continue
      }
      let step = change(from: voters, to: rest)
      guard case .wait(let losses) = step else { return step }
      reason = losses
    }
    return .wait(reason)
  }

  private func change(from voters: Set<ReplicaID>, to next: Set<ReplicaID>) -> MembershipStep {
    let losses = newLosses(from: voters, to: next).subtracting(goal.acceptedLosses)
    guard losses.isEmpty else { return .wait(.losses(losses.sorted { $0.description < $1.description })) }
    return .propose(configuration(voters: next))
  }

  /// Returns the failures that `voters` tolerate and `next` would not.
  ///
  /// A node, supplier or nation that has no ready voter yet is a special case, because losing it now is trivially
  /// harmless. For example, if `next` could not survive the loss of a new supplier, that is reported only if `voters`
  /// survive the loss of any one supplier. Otherwise the group is no worse off than before.
  private func newLosses(from voters: Set<ReplicaID>, to next: Set<ReplicaID>) -> Set<NamedLoss> {
    let kinds: [(Member) -> NamedLoss?] = [
      { .node($0.node) }, { Supplier($0.supplier).map { .supplier($0) } }, { .nation($0.nation) },
    ]
    var losses: Set<NamedLoss> = []
    for kind in kinds {
      let (now, later) = (readyVoteCounts(of: voters, by: kind), readyVoteCounts(of: next, by: kind))
      let toleratesAnyOne = now.votes.values.allSatisfy { now.toleratesLosing($0) }
      for (loss, votes) in later.votes where !later.toleratesLosing(votes) {
        if now.votes[loss].map({ now.toleratesLosing($0) }) ?? toleratesAnyOne { losses.insert(loss) }
      }
    }
    return losses
  }

  /// The number of ready voters, in total and in each failure domain.
  private struct ReadyVoteCounts {
    var votes: [NamedLoss: Int] = [:]
    var ready = 0
    var needed: Int
    func toleratesLosing(_ lost: Int) -> Bool { ready - lost >= needed }
  }

  private func readyVoteCounts(of voters: Set<ReplicaID>, by kind: (Member) -> NamedLoss?) -> ReadyVoteCounts {
    var living = ReadyVoteCounts(needed: voters.count / 2 + 1)
    for replica in voters where condition(of: replica).isReady {
      living.ready += 1
      if let loss = (present.member(replica) ?? goal.member(replica)).flatMap(kind) {
        living.votes[loss, default: 0] += 1
      }
    }
    return living
  }

  /// Builds the configuration in which `voters` vote. The other desired members become learners where there is room for
  /// them, and all remaining members leave.
  private func configuration(voters: Set<ReplicaID>) -> Configuration {
    let before = Set(present.incoming)
    let isJoint = before.symmetricDifference(voters).count > 1
    var members: [Member] = []
    for old in present.members {
      var member = goal.member(old.replica) ?? old
      if voters.contains(old.replica) {
        // Keep the current role: a voter must become a learner before it can become a witness, and vice versa.
        if old.votes { member.role = old.role }
      } else if goal.member(old.replica) != nil {
        member.role = .learner
      } else if isJoint && old.votes {
        member.role = .departing
      } else {
        continue
      }
      members.append(member)
    }
    for wanted in goal.members where present.member(wanted.replica) == nil && members.count < Limits.membersMax {
      guard !members.contains(where: { $0.node == wanted.node }) else { continue }
      var member = wanted
      member.role = .learner
      members.append(member)
    }
    return Configuration(members: members, outgoing: isJoint ? present.incoming : []).with(era: present.era)
  }

  /// Whether the replica votes now, and has the same role in the goal.
  private func keepsItsVote(_ replica: ReplicaID) -> Bool {
    guard let now = present.member(replica), now.votes else { return false }
    return goal.member(replica)?.role == now.role
  }

  /// Returns why `voters` could not commit an entry now, or nil if they could. A lagging voter counts as missing,
  /// because writes would pause until it has caught up.
  private func shortfall(of voters: Set<ReplicaID>) -> MembershipWait.Shortfall? {
    let ready = voters.filter { condition(of: $0).isReady }
    let needed = voters.count / 2 + 1
    // At least one ready voter must hold data. Witnesses vote but store none, so they cannot serve requests.
    let holdsData = ready.contains { (present.member($0) ?? goal.member($0))?.role != .witness }
    guard ready.count < needed || !holdsData else { return nil }
    let missing = voters.subtracting(ready).sorted().compactMap { present.member($0) ?? goal.member($0) }
    return MembershipWait.Shortfall(
      ready: ready.count, needed: needed, voters: voters.count, missing: missing.map(absentee))
  }

  private func absentee(_ member: Member) -> MembershipWait.Absentee {
    MembershipWait.Absentee(replica: member.replica, node: member.node, condition: condition(of: member.replica))
  }

  private func condition(of replica: ReplicaID) -> ReplicaCondition {
    guard let node = present.member(replica)?.node, !goal.isolated.contains(node) else { return .unknown }
    return conditions[replica] ?? .unknown
  }
}
