import QuartetBase

/// A candidate's count of votes.
struct Ballot: Hashable, Sendable {
  /// The term that is campaigned for; for a pre-vote the one that would be.
  var term = Term.zero
  var granted: [ReplicaID] = []
  var refused: [ReplicaID] = []
  /// The write that makes the own vote durable; only then it counts (traps 9 and 12).
  var durableWith: WriteMark?

  mutating func start(_ term: Term) {
    self.term = term
    granted.removeAll(keepingCapacity: true)
    refused.removeAll(keepingCapacity: true)
    durableWith = nil
  }

  mutating func record(_ replica: ReplicaID, granted isGranted: Bool) {
    guard !granted.contains(replica), !refused.contains(replica) else { return }
    if isGranted { granted.append(replica) } else { refused.append(replica) }
  }

  mutating func forget(_ replica: ReplicaID) {
    granted.removeAll { $0 == replica }
    refused.removeAll { $0 == replica }
  }

  func vote(of replica: ReplicaID) -> Bool? {
    if granted.contains(replica) { return true }
    return refused.contains(replica) ? false : nil
  }
}

/// Elections (TH 3.4, 3.6.1, 4.2.3, 9.6).
extension RaftGroup {
  /// Only voters campaign, and those whose removal is not committed as far as they know: they may hold the longest log,
  /// without which nobody could be elected (TH 4.2.2). They do not count themselves. Once they know, they never campaign
  /// again (trap 6).
  var mayCampaign: Bool { !isSuspended && isCounted && !isBanned }
  private var isCounted: Bool { quorum.contains(replica) || configurations.mayStillVote(replica, commit: commit) }

  /// When a replica stands for election of whose state nothing can be said; nil: never.
  ///
  /// Its log may be the longest of those that are left. Then it refuses its vote to all others, nobody leads, and nobody brings it
  /// another state. So if no leader was heard for long it leads itself, serves nobody, and hands over to the first who has all.
  var standsInAt: Moment? {
    guard isSuspendedByNode, votesThoughSuspended, !isCatchingUp, isCounted, !isBanned else { return nil }
    return max(electionDeadline, max(lastContactWithLeader ?? ledUntil, ledUntil) + timing.electionMax * 5)
  }
  var isSuspended: Bool { isCatchingUp || isSuspendedByNode }
  private var withholdsVotes: Bool { isRejoining || (isSuspendedByNode && !votesThoughSuspended) }

  /// Whether it believes in a leader, and is banned, a learner or no member. No campaign of its own will end that belief, so it
  /// forgets a leader that falls silent. Otherwise it would send callers there for ever.
  var mustForgetLeader: Bool {
    leader != nil && (isBanned || configuration.member(replica)?.role ?? .learner == .learner)
  }

  /// Draws a time-out afresh, so that two replicas that tied once do not tie again (trap 34).
  mutating func redrawElectionDeadline() {
    let delay = campaignsLast ? timing.electionMax : .zero
    electionDeadline = clock + delay + random.interval(timing.electionMin, timing.electionMax)
  }

  /// Gives the election that has just begun time to end. Votes wait for disks, which may be slower than any fixed
  /// time-out, so the time doubles with each election that fails.
  private mutating func awaitElection() {
    let factor: Int64 = 1 << Int64(min(failedElections, 4))
    let timeout: Interval = random.interval(timing.electionMin, timing.electionMax)
    electionDeadline = clock + (waitsOutElections ? timing.electionMax * factor + timeout : timeout * factor)
    failedElections += 1
  }

  /// Asks whether an election could be won before disturbing anybody with a new term (TH 9.6).
  mutating func startPreVote(into effects: inout Effects) {
    become(.preCandidate, into: &effects)
    redrawElectionDeadline()
    ballot.start(campaignTerm)
    ballot.record(replica, granted: true)
    let request = VoteRequest(last: log.lastID, isTransfer: false)
    let term = ballot.term
    quorum.forEachVoter { voter in
      guard voter != replica else { return }
      effects.sends.append(Message(from: replica, to: voter, term: term, body: .preVote(request)))
    }
    judgeBallot(into: &effects)
  }

  /// Campaigns in the next term. The requests wait for the disk like the own vote: a candidate that crashed and lost
  /// entries must not find votes that were given to its longer log.
  mutating func campaign(isTransfer: Bool, into effects: inout Effects) {
    precondition(mayCampaign || standsInAt != nil, "replica \(replica) may not campaign")
    become(.candidate, into: &effects)
    awaitElection()
    hardState.term = campaignTerm
    hardState.votedFor = replica
    unwritten.hardState = true
    effects.notes.append(.becameRole(.candidate, hardState.term))
    ballot.start(hardState.term)
    let request = VoteRequest(last: log.lastID, isTransfer: isTransfer)
    quorum.forEachVoter { voter in
      guard voter != replica else { return }
      effects.sendsAfterPersist.append(message(to: voter, .vote(request)))
    }
  }

  /// Counts the candidate's own vote once it is durable.
  mutating func countOwnVote(into effects: inout Effects) {
    guard role == .candidate, let mark = ballot.durableWith, mark <= writes.durable else { return }
    ballot.record(replica, granted: true)
    judgeBallot(into: &effects)
  }

  private mutating func judgeBallot(into effects: inout Effects) {
    switch quorum.tally(ballot.vote) {
    case .open: break
    case .lost: become(.follower, into: &effects)
    case .won where role == .preCandidate: campaign(isTransfer: false, into: &effects)
    case .won: becomeLeader(into: &effects)
    }
  }

  /// Takes a role in the present term and with no known leader. Leaving leadership answers whatever waited for it.
  mutating func become(_ new: Role, into effects: inout Effects) {
    if role == .leader { abandonLeadership(into: &effects) }
    follow(nil, into: &effects)
    guard new != role else { return }
    role = new
    if new != .candidate { effects.notes.append(.becameRole(new, hardState.term)) }
  }

  /// Enters `term`, in which nothing was promised yet.
  mutating func enter(_ term: Term, into effects: inout Effects) {
    precondition(term > hardState.term, "term \(term) after \(hardState.term)")
    hardState.term = term
    hardState.votedFor = nil
    unwritten.hardState = true
    // A follower keeps its deadline: a request that it may go on to refuse must not put off its own campaign (trap 33).
    if role != .follower { redrawElectionDeadline() }
    become(.follower, into: &effects)
  }

  /// Believes `new` to lead the present term.
  mutating func follow(_ new: ReplicaID?, into effects: inout Effects) {
    guard leader != new else { return }
    hasLostFailingLeader = new == nil && mayShareLeadersFault
    if hasLostFailingLeader { electionDeadline = max(electionDeadline, clock) + timing.electionMax }
    retryForwardedReads(into: &effects)
    leaderMoved(from: leader, to: new)
    leader = new
    if new != nil {
      failedElections = 0
      rejoining.passedOver = []
      rejoining.givenUp = []
    }
    isSuccessor = false
    leaderRound = Round(0)
    leaderQuorumAge = Self.ageUnknown
    effects.notes.append(.leaderChanged(new, hardState.term))
    if let target = handedTo, let new {
      handedTo = nil
      effects.notes.append(.transferEnded(succeeded: new == target))
    }
  }

  /// The leader of the present term has spoken.
  mutating func heardLeader(_ new: ReplicaID, round: Round, into effects: inout Effects) {
    precondition(role != .leader, "leader heard another leader")
    if role != .follower { become(.follower, into: &effects) }
    follow(new, into: &effects)
    leaderRound = max(leaderRound, round)
    lastContactWithLeader = clock
    redrawElectionDeadline()
  }

  /// Whether an election now could elect a second leader within the first one's lease (TH 4.2.3, 6.4.1).
  private var protectsLeader: Bool {
    if clock < voteHoldUntil { return true }
    if role == .leader { return quorumContact + timing.electionMin > clock }
    guard let contact = lastContactWithLeader else { return false }
    return contact + timing.electionMin > clock
  }

  private func isElectable(_ last: EntryID) -> Bool {
    last.reaches(log.lastID) && rejoining.mustReach.map(last.reaches) ?? true
  }

  /// Gives a rival that is about to campaign a head start, because two candidates at once would split the vote.
  ///
  /// The delay is short, so a rival that cannot win does not keep this replica from campaigning. If two pre-votes cross,
  /// the replica with the higher id abandons its own.
  private mutating func giveWay(to rival: ReplicaID) {
    electionDeadline = max(electionDeadline, clock + timing.heartbeat)
    if role == .preCandidate, rival < replica { ballot.start(.zero) }
  }

  /// A pre-vote promises nothing, so it writes nothing to disk.
  mutating func receive(
    preVote request: VoteRequest, from candidate: ReplicaID, term: Term, into effects: inout Effects
  ) {
    let granted = term > hardState.term && !withholdsVotes && !protectsLeader && isElectable(request.last)
    if granted { giveWay(to: candidate) }
    let reply = VoteReply(granted: granted, requestTerm: term)
    effects.sends.append(message(to: candidate, .preVoteReply(reply)))
  }

  /// Votes even when this replica's own configuration does not count it: it may have been promoted and not know (trap 23).
  mutating func receive(vote request: VoteRequest, from candidate: ReplicaID, term: Term, into effects: inout Effects) {
    let isProtected = protectsLeader && !request.isTransfer
    let isNewElection = !isProtected && term > hardState.term
    if isNewElection { enter(term, into: &effects) }
    let isFree = hardState.votedFor == candidate || (leader == nil && hardState.votedFor == nil)
    let mayVote = !isProtected && !withholdsVotes && term == hardState.term && role != .leader
    guard mayVote && isFree && isElectable(request.last) else {
      if isNewElection, waitsOutElections { awaitElection() }
      let reply = VoteReply(granted: false, requestTerm: term)
      effects.sends.append(message(to: candidate, .voteReply(reply)))
      return
    }
    if hardState.votedFor != candidate {
      hardState.votedFor = candidate
      unwritten.hardState = true
    }
    if role == .preCandidate { become(.follower, into: &effects) }
    awaitElection()
    effects.sendsAfterPersist.append(
      message(to: candidate, .voteReply(VoteReply(granted: true, requestTerm: term))))
  }

  mutating func receive(preVoteReply reply: VoteReply, from voter: ReplicaID, into effects: inout Effects) {
    guard role == .preCandidate, reply.requestTerm == ballot.term else { return }
    ballot.record(voter, granted: reply.granted)
    judgeBallot(into: &effects)
  }

  mutating func receive(voteReply reply: VoteReply, from voter: ReplicaID, into effects: inout Effects) {
    guard role == .candidate, reply.requestTerm == hardState.term else { return }
    ballot.record(voter, granted: reply.granted)
    judgeBallot(into: &effects)
  }

  /// The leader hands over: campaign now; its own word overrides everybody's protection of it.
  mutating func receiveTimeoutNow(from sender: ReplicaID, into effects: inout Effects) {
    // Told again with each heartbeat: a disk that answers meanwhile is in time.
    guard role == .follower, leader == sender, mayCampaign, !diskHangs else { return }
    campaign(isTransfer: true, into: &effects)
  }

  mutating func suspend(_ suspended: Bool, into effects: inout Effects) {
    let isNew = suspended != isSuspendedByNode
    isSuspendedByNode = suspended
    // It may have stood in, and have lost its vote now.
    if !isNew, role != .leader, role != .follower, !mayCampaign, standsInAt == nil { become(.follower, into: &effects) }
    guard isNew else { return }
    switch role {
    case .follower: if !suspended { redrawElectionDeadline() }
    case .preCandidate, .candidate: become(.follower, into: &effects)
    case .leader: if suspended { handOver(into: &effects) }
    }
  }
}
