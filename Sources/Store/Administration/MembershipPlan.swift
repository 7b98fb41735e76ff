public import QuartetBase
public import QuartetRaft
import QuartetTopology

extension GroupGoal {
  /// The next step from `present`, for the group's leader. The same arguments always give the same step, so another leader
  /// goes on where one stopped.
  ///
  /// 1. Voters that are to go and do not answer go at once, all together: they only raise the quorum. Waiting for their
  ///    successors would gain nothing: whatever the group can lose with them, it can lose without them.
  /// 2. Missing members come as learners, in the same entry if no other replica is left on their nodes.
  /// 3. Once every new voter is ready, the desired voters replace the present ones in one change. One after the other
  ///    would be safe too, but one supplier might have half of the votes on the way.
  ///    If some are late and the number of voters is even, one that is ready votes already: the majority stays as it is, so
  ///    no loss becomes worse.
  /// 4. A living replica whose successor is on the same node must go before that can learn. Then the other new voters vote
  ///    first, and such replicas go one at a time, each when the successor of the one before votes.
  ///
  /// Steps 3 and 4 wait if the group would then stop at a loss that it can bear now, unless the row accepts it by name. The
  /// command has checked that too, but nodes may have died since.
  ///
  /// Learners that are not wanted go with the next entry, whichever it is: nobody counts them.
  public func nextStep(from present: Configuration, conditions: [ReplicaID: ReplicaCondition]) -> MembershipStep {
    MembershipPlan(present: present, goal: self, conditions: conditions).step
  }
}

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

  /// When every member that finds room on its node is there.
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

  /// What `voters` can lose now and `next` could not. Of a node, supplier or nation that has no living vote yet, it counts
  /// whether any other of its kind can be lost: nobody relies on a margin that is not there.
  private func newLosses(from voters: Set<ReplicaID>, to next: Set<ReplicaID>) -> Set<NamedLoss> {
    let kinds: [(Member) -> NamedLoss?] = [
      { .node($0.node) }, { Supplier($0.supplier).map { .supplier($0) } }, { .nation($0.nation) },
    ]
    var losses: Set<NamedLoss> = []
    for kind in kinds {
      let (now, later) = (livingVotes(of: voters, by: kind), livingVotes(of: next, by: kind))
      let bearsAll = now.votes.values.allSatisfy { now.bears($0) }
      for (loss, votes) in later.votes where !later.bears(votes) {
        if now.votes[loss].map({ now.bears($0) }) ?? bearsAll { losses.insert(loss) }
      }
    }
    return losses
  }

  private struct LivingVotes {
    var votes: [NamedLoss: Int] = [:]
    var ready = 0
    var needed: Int
    func bears(_ lost: Int) -> Bool { ready - lost >= needed }
  }

  private func livingVotes(of voters: Set<ReplicaID>, by kind: (Member) -> NamedLoss?) -> LivingVotes {
    var living = LivingVotes(needed: voters.count / 2 + 1)
    for replica in voters where condition(of: replica).isReady {
      living.ready += 1
      if let loss = (present.member(replica) ?? goal.member(replica)).flatMap(kind) {
        living.votes[loss, default: 0] += 1
      }
    }
    return living
  }

  /// The configuration in which these vote, the other desired members learn as far as there is room, and nobody else is.
  private func configuration(voters: Set<ReplicaID>) -> Configuration {
    let before = Set(present.incoming)
    let isJoint = before.symmetricDifference(voters).count > 1
    var members: [Member] = []
    for old in present.members {
      var member = goal.member(old.replica) ?? old
      if voters.contains(old.replica) {
        // A voter and a witness turn into each other by way of a learner.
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

  /// Whether it votes now and is to go on voting in the same role.
  private func keepsItsVote(_ replica: ReplicaID) -> Bool {
    guard let now = present.member(replica), now.votes else { return false }
    return goal.member(replica)?.role == now.role
  }

  /// Why these could not commit an entry now; nil when they could. A voter that lags counts as missing, because writes
  /// would pause until it has caught up.
  private func shortfall(of voters: Set<ReplicaID>) -> MembershipWait.Shortfall? {
    let ready = voters.filter { condition(of: $0).isReady }
    let needed = voters.count / 2 + 1
    // Witnesses alone would have nothing to answer from.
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
