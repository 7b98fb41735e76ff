public import QuartetBase

/// The state of the rejoin protocol, which stops a rolled-back disk from losing acknowledged writes.
///
/// A node may restart from an old copy of its data directory without knowing it. It has then forgotten votes and
/// acknowledged entries, and could help to elect a leader that lacks those entries. So after every start, a replica
/// stays out of consensus until enough other voters have reported their term and last log entry:
/// - While it queries them (``Inquiry``), it does not vote, campaign, follow a leader or acknowledge entries.
/// - It then enters the highest reported term, and casts no new vote in it, because it may have voted already.
/// - Until its log reaches the newest reported entry, it does not campaign, and votes only for candidates whose log
///   does.
/// - A replica that learns that a voter has restarted discards that voter's earlier votes and acknowledgements
///   (``forget(_:)``). Nodes announce restarts before they send anything else.
///
/// A replica normally stops waiting for unreachable voters after ``Timing/patience``. One that knows that it has lost
/// entries follows the same steps, but waits indefinitely. The exception is when an administrator has isolated voters,
/// because they may have reported the loss falsely.
struct Rejoining: Sendable {
  var inquiry: Inquiry?
  /// True from startup until enough voters have answered the first inquiry.
  var isWaiting = false
  /// The newest last log entry that other voters reported. Cleared once this replica's log reaches it.
  var mustReach: EntryID?
  /// The voter that reported the newest log, which ends at `mustReach`, and that is therefore expected to become
  /// leader. Nil unless this replica and the other voters that answered could also elect a leader without that voter.
  var holder: ReplicaID?
  /// Voters that had the newest log but did not become leader in time. Their logs are ignored, as if they were
  /// unreachable.
  var passedOver: [ReplicaID] = []
  /// The unreachable voters that the last inquiry stopped waiting for. Cleared on contact with a leader.
  var givenUp: [ReplicaID] = []
  /// When the last inquiry ended.
  var ended = Moment.zero
  /// The nodes that an administrator has shut out of the cluster. See ``Event/isolated(_:)``.
  var isolated: [NodeID] = []
}

extension RaftGroup {
  /// Whether this replica is staying out of consensus until enough voters have reported their terms and logs.
  public var isRejoining: Bool { rejoining.isWaiting }
  /// Whether this replica's log may lack entries that it has acknowledged.
  public var isCatchingUp: Bool { hardState.suspended || isRejoining || rejoining.mustReach != nil }
  /// Whether this replica is querying the other voters for their terms and last log entries.
  public var isAsking: Bool { rejoining.inquiry != nil }

  /// The voters that have not yet answered this rejoining replica. Empty once it has rejoined.
  public var awaitedVoters: [ReplicaID] {
    guard rejoining.isWaiting, let inquiry = rejoining.inquiry else { return [] }
    // `unansweredVoters` leaves out voters that answered but are themselves rejoining. That is intended: they are
    // already running, so an operator need not start them.
    return inquiry.unansweredVoters.filter { $0 != replica }
  }

  /// When this replica will stop waiting for unreachable voters. Nil if it waits indefinitely or has already rejoined.
  public var awaitsUntil: Moment? {
    guard rejoining.isWaiting, let patience, let inquiry = rejoining.inquiry else { return nil }
    return inquiry.began + patience
  }

  /// How long to wait for an unreachable voter, or nil to wait indefinitely.
  private var patience: Interval? {
    if isRefused { return nil }
    guard hardState.suspended else { return timing.patience }
    return rejoining.inquiry?.hasMajority(with: replica, against: rejoining.isolated) == true ? timing.patience : nil
  }

  /// Records which nodes an administrator has isolated. If another node becomes isolated while this replica is
  /// rejoining, the voters are queried afresh, because that node's earlier answer may have named false log entries or
  /// voters.
  mutating func isolate(_ nodes: [NodeID]) {
    let hasGrown = !nodes.allSatisfy(rejoining.isolated.contains)
    rejoining.isolated = nodes
    if hasGrown, isAsking || rejoining.mustReach != nil { beginInquiry() }
  }

  /// Starts querying the other voters. The replica stays out of consensus until enough have answered.
  mutating func beginRejoining() {
    rejoining.isWaiting = true
    rejoining.holder = nil
    rejoining.passedOver = []
    rejoining.givenUp = []
    beginInquiry()
  }

  private mutating func beginInquiry() {
    rejoining.inquiry = Inquiry(possiblyActiveConfigurations, givenUp: rejoining.givenUp, at: clock)
  }

  /// The configurations that may be in force: at most the last two. A power loss can move the commit index far back,
  /// but a configuration is appended only after its predecessor has committed, so any older one is obsolete.
  private var possiblyActiveConfigurations: [Standing.Placed] {
    configurations.fromCommitted(commit).suffix(2).map {
      Standing.Placed(index: $0.index, configuration: $0.configuration)
    }
  }

  mutating func tickInquiry(into effects: inout Effects) {
    // Query the voters again if there has been no leader for a while. The entry in `mustReach` may exist only on a
    // voter that is now lost, and must not block elections for ever.
    if rejoining.inquiry == nil, rejoining.mustReach != nil, clock >= nextInquiryTime { beginInquiry() }
    guard let inquiry = rejoining.inquiry, clock >= inquiry.nextQuestion else { return }
    endInquiryWhenAnswered(into: &effects)
    guard rejoining.inquiry != nil else { return }
    rejoining.inquiry?.asked = clock
    rejoining.inquiry?.nextQuestion = clock + timing.heartbeat * 2
    // After losing log entries, this replica may have no configuration that lists it. It then has no replica id, and
    // cannot send queries until a leader assigns one.
    guard replica != ReplicaID(0) else { return }
    for voter in inquiry.voters where voter != replica { effects.sends.append(message(to: voter, .question)) }
  }

  /// Sends the rejoin query to a leader or candidate that this replica does not know as a voter. All the voters that it
  /// knows may have been replaced while it was down, and the sender's answer will list the current ones.
  mutating func askStranger(_ heard: Message, into effects: inout Effects) {
    switch heard.body {
    case .heartbeat, .preVote, .vote:
      guard let inquiry = rejoining.inquiry, !inquiry.voters.contains(heard.from) else { return }
      effects.sends.append(message(to: heard.from, .question))
    default: break
    }
  }

  /// When to repeat the inquiry if no leader makes contact to bring this replica's log up to date.
  private var nextInquiryTime: Moment { max(lastContactWithLeader ?? .zero, rejoining.ended) + timing.patience }

  /// When ``tickInquiry(into:)`` is due.
  var inquiryDue: Moment {
    if let inquiry = rejoining.inquiry { return inquiry.nextQuestion }
    return rejoining.mustReach == nil ? .never : nextInquiryTime
  }

  /// Reports this replica's log position to a rejoining replica. The asker's term is not checked, because it may be out
  /// of date.
  mutating func receiveQuestion(from asker: ReplicaID, into effects: inout Effects) {
    let standing = Standing(
      last: log.lastID, told: rejoining.mustReach, isRejoining: isRejoining,
      configurations: possiblyActiveConfigurations)
    effects.sends.append(message(to: asker, .standing(standing)))
  }

  mutating func receive(standing: Standing, from voter: ReplicaID, term: Term, into effects: inout Effects) {
    guard rejoining.inquiry != nil else { return }
    let answer = Inquiry.Answer(
      voter: voter, term: term, last: standing.last, mustReach: standing.told,
      isRejoining: standing.isRejoining, at: clock)
    rejoining.inquiry?.record(answer, standing.configurations)
    endInquiryWhenAnswered(into: &effects)
  }

  /// Ends the inquiry if enough voters have answered. A replica that knows it has lost entries needs at least one
  /// answer, because it can recover them only from a peer.
  mutating func endInquiryWhenAnswered(into effects: inout Effects) {
    guard let inquiry = rejoining.inquiry, !hardState.suspended || !inquiry.answers.isEmpty else { return }
    let reach = inquiry.reach(for: replica, patience: patience, isolated: rejoining.isolated, at: clock)
    // The first inquiry can end once a majority has answered. A later one checks whether any voter still holds the
    // entry `mustReach`, so it waits for all reachable voters. With only a majority, second-hand reports count too, and
    // they could repeat the very entry that is in doubt.
    guard reach >= (isRejoining ? .enough : .everybody) else { return }
    // If the newest reported entry is the same as in the last inquiry, its holder may be stalled, so consider ignoring
    // that voter. If the entry has changed, count the ignored voters (`passedOver`) again, because one of them may have
    // recovered and may hold the last copy of a write.
    if inquiry.newestEnd(reach, without: rejoining.passedOver) == rejoining.mustReach {
      ignoreStalledLogHolder(after: inquiry)
    } else {
      rejoining.passedOver = []
    }
    rejoining.inquiry = nil
    rejoining.isWaiting = false
    rejoining.ended = clock
    rejoining.givenUp = reach == .everybody ? inquiry.unansweredVoters : []
    if inquiry.highestTerm > hardState.term { enter(inquiry.highestTerm, into: &effects) }
    if hardState.votedFor == nil, !inquiry.answers.isEmpty {
      hardState.votedFor = replica
      unwritten.hardState = true
    }
    // Without any answer, this replica's own last entry is the newest known.
    let end = inquiry.newestEnd(reach, without: rejoining.passedOver) ?? log.lastID
    rejoining.mustReach = end
    rejoining.holder = inquiry.holderNotNeededForQuorum(of: end, for: replica, without: rejoining.passedOver)
    redrawElectionDeadline()
  }

  /// Stops waiting for the voter with the newest log if it has not become leader in time.
  ///
  /// This replica refuses to vote for less complete logs, so a stalled voter could otherwise block elections for longer
  /// than an unreachable one. Each inquiry ignores at most one more voter, because the next newest log may hold
  /// acknowledged writes that this replica has forgotten.
  private mutating func ignoreStalledLogHolder(after inquiry: Inquiry) {
    guard !hardState.suspended, !isRefused, clock >= nextInquiryTime, let end = rejoining.mustReach,
      let holder = rejoining.holder,
      holder == inquiry.holderNotNeededForQuorum(of: end, for: replica, without: rejoining.passedOver)
    else { return }
    rejoining.passedOver.append(holder)
  }

  /// The voter with a longer log, which this replica expects to lead.
  public var awaitedLeader: ReplicaID? { leader == nil && rejoining.mustReach != nil ? rejoining.holder : nil }

  /// Lifts the voting restrictions once the durable log has reached the newest entry that other voters reported.
  mutating func noteCaughtUp(into effects: inout Effects) {
    guard let target = rejoining.mustReach, !rejoining.isWaiting, let term = log.term(at: log.durable),
      EntryID(index: log.durable, term: term).reaches(target)
    else { return }
    rejoining.mustReach = nil
    rejoining.inquiry = nil
    redrawElectionDeadline()
    guard hardState.suspended else { return }
    hardState.suspended = false
    unwritten.hardState = true
    effects.notes.append(.resumedVoting)
  }

  /// Handles a peer's report that this replica has lost acknowledged entries: records the loss durably, and rejoins.
  mutating func learnLoss(into effects: inout Effects) {
    if !hardState.suspended {
      hardState.suspended = true
      unwritten.hardState = true
    }
    beginAgain(into: &effects)
  }

  /// Restarts the rejoin protocol as if the process had just started. Votes are withheld for an election timeout,
  /// because the replica may have forgotten a leader whose lease is still valid.
  mutating func beginAgain(into effects: inout Effects) {
    become(.follower, into: &effects)
    // Force a disk write, so that the node's new start number is durable before any vote or acknowledgement is sent.
    unwritten.hardState = true
    voteHoldUntil = clock + timing.electionMax
    beginRejoining()
  }

  /// Discards the votes and acknowledgements of a voter that has restarted, because it may have forgotten them.
  mutating func forget(_ voter: ReplicaID) {
    ballot.forget(voter)
    rejoining.inquiry?.forget(voter)
    guard role == .leader, let place = lead.place(of: voter), lead.peers[place].match > .zero else { return }
    lead.peers[place].lost(newest: lead.rounds.newest)
    // Start a new round, so that later replies can be distinguished from those sent before the restart.
    _ = lead.rounds.begin(at: clock)
    if lead.peers[place].state != .snapshot { lead.peers[place].probe(from: lead.peers[place].next) }
  }
}
