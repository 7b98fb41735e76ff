import QuartetBase

/// How suitable a replica's node is as a leader, from worst to best. It never affects a vote.
public enum Fitness: Hashable, Comparable, Sendable {
  /// The node does not serve clients.
  case failing
  /// The node serves its clients, but is at its connection limit or was recently.
  case atCapacity
  /// An administrator keeps leadership away from the node.
  case drained
  /// The node failed a short while ago. It may keep leadership, but is not preferred.
  case recovering
  case fit
}

/// Exponential backoff between a leader's attempts to step down. Without it, a fault that affects all nodes would make
/// them pass leadership around continuously.
struct StepDownPace: Sendable {
  private static let pauses: ClosedRange<Interval> = Interval.milliseconds(500)...Interval.seconds(32)

  private(set) var notBefore: Moment?
  private var pause: Interval = .zero

  mutating func noteAttempt(at now: Moment) {
    if let notBefore, now - notBefore > Self.pauses.upperBound { pause = .zero }
    pause = min(max(pause * 2, Self.pauses.lowerBound), Self.pauses.upperBound)
    notBefore = now + pause
  }
}

/// Voluntary step-down. A leader that still has a quorum gives up leadership if its node is failing, drained or at its
/// connection limit, or if it cannot replicate its log.
extension RaftGroup {
  func fitness(of voter: ReplicaID) -> Fitness { fitness[voter] ?? .fit }

  /// Whether this replica delays its campaign, to give healthier replicas the first chance to become leader.
  var campaignsLast: Bool { hasJustResigned || fitness(of: replica) <= .drained }

  /// Whether this replica has the same supplier as a failing leader, and should let other suppliers campaign first. One
  /// supplier's nodes often share a fault, and each would need seconds as leader to detect it.
  var mayShareLeadersFault: Bool {
    guard let leader, leader != replica, fitness(of: leader) == .failing else { return false }
    return hasSameSupplier(leader) && configuration.members.contains { $0.votes && !hasSameSupplier($0.replica) }
  }

  /// Whether this replica lets the others retry a split vote before it campaigns itself.
  ///
  /// A supplier that cannot replicate has the longest logs, so its replicas refuse every other candidate, which makes
  /// split votes likely. The voters then double their timeouts, and a fixed delay would end before theirs. The wait is
  /// limited to three elections, because this replica may be the only one that can win (trap 33).
  var waitsOutElections: Bool { (hasJustResigned || hasLostFailingLeader) && failedElections < 3 }

  private func hasSameSupplier(_ other: ReplicaID) -> Bool {
    configuration.member(other)?.supplier == configuration.member(replica)?.supplier
  }

  /// Whether a healthy voter of another supplier responds. A failing leader waits for such a voter, even if only its own
  /// supplier has the whole log: a successor there may lose its entries too, and would restart the wait to resign.
  private var hasHealthyVoterElsewhere: Bool {
    quorum.incoming.contains { !hasSameSupplier($0) && fitness(of: $0) >= .recovering && couldAcknowledge($0) }
  }

  public var hasJustResigned: Bool {
    guard let resigned else { return false }
    return clock - resigned.at < timing.patience
  }

  mutating func transferWhenUnfit(into effects: inout Effects) {
    let own = fitness(of: replica)
    let mustWait: Bool = stepDownPace.notBefore.map { clock < $0 } == true
    guard own <= .drained, transferTarget == nil, !mustWait else { return }
    let avoidsOwnSupplier: Bool = own == .failing && hasHealthyVoterElsewhere
    func isFitter(_ peer: Progress) -> Bool {
      if avoidsOwnSupplier, hasSameSupplier(peer.replica) { return false }
      guard fitness(of: peer.replica) > own, diskAnswers(of: peer.replica) else { return false }
      // A failing leader hands over to any healthier peer. A leader that is only drained or at its connection limit
      // still serves clients, so it can wait for a stable successor that will not transfer leadership back.
      return own == .failing || (peer.wellSince != nil && !leaving.contains(peer.replica))
    }
    let untried = bestTarget { isFitter($0) && !lead.triedSuccessors.contains($0.replica) }
    guard let target = untried ?? bestTarget(where: isFitter) else { return }
    if untried == nil { lead.triedSuccessors = [] }
    lead.triedSuccessors.append(target)
    stepDownPace.noteAttempt(at: clock)
    effects.notes.append(.steppingDown(to: target, own))
    planTransfer(to: target)
  }

  /// Steps down if a quorum is responsive but does not receive this leader's entries in time. A leadership transfer is
  /// not possible then, because the successor would need the whole log.
  mutating func resignWhenUnableToReplicate(into effects: inout Effects) {
    let replicated = quorum.reached { voter in
      voter == replica ? log.lastIndex.rawValue : progress(of: voter)?.match.rawValue ?? 0
    }
    guard replicated < log.lastIndex.rawValue, quorum.tally(couldAcknowledge) == .won else {
      lead.replicationGoal = nil
      return
    }
    var earlier = 0
    if let resigned, clock - resigned.at < timing.patience * 6 { earlier = min(resigned.count, 3) }
    guard let goal = lead.replicationGoal, replicated < goal.index else {
      // Set the index that a quorum must reach by a deadline, or else this leader resigns. Normally that is the end of
      // the log. But if the quorum depends on a voter that is still catching up, the delay is not this leader's fault,
      // so require only one more entry.
      let isCatchingUp = replicated < commit.rawValue
      let index = isCatchingUp ? replicated + 1 : log.lastIndex.rawValue
      let time = timeToReplicate(isCatchingUp ? capacity.appendBytes : lead.uncommittedBytes)
      lead.replicationGoal = (index, clock + time * (1 << Int64(earlier)))
      return
    }
    guard clock >= goal.deadline else { return }
    resigned = (clock, earlier + 1)
    effects.notes.append(.resigned(hardState.term))
    become(.follower, into: &effects)
  }

  /// The time allowed for replicating `bytes`, assuming 4 Mbit/s. The size is capped at that of the largest
  /// transaction, because clients would not wait for a longer backlog.
  private func timeToReplicate(_ bytes: Int) -> Interval {
    timing.electionMax * 3 + .microseconds(2 * Int64(min(bytes, 4 << 20)))
  }

  /// Returns false if the voter is unreachable, suspended, receiving a snapshot or waiting for its disk. Such a voter
  /// would lag under any leader, so its lag is no reason for this leader to resign.
  private func couldAcknowledge(_ voter: ReplicaID) -> Bool {
    guard let peer = progress(of: voter) else { return voter == replica }
    let isHeard = clock - peer.contact < timing.electionMax
    return isHeard && !peer.isSuspended && peer.state != .snapshot && diskAnswers(of: voter)
  }
}
