public import QuartetBase

/// What a replica does after a start, so that a disk that is older than it seems loses nothing.
///
/// A store may come back as a copy from an earlier time and not know it. It has forgotten votes that it gave and entries that
/// it acknowledged, and would help to elect a leader without them. So after every start a replica takes no part until enough
/// other voters have told their terms and the ends of their logs:
///
/// 1. It gives no vote, does not stand, hears no leader and acknowledges nothing while it asks (``Inquiry``).
/// 2. Then it is in the highest term that it was told, with its vote in that term used up: it may have given it before.
/// 3. Until its log reaches the newest end that it was told of, it votes only for candidates whose log does, and does not
///    stand.
/// 4. Who learns of another start of a voter forgets what that voter granted and acknowledged before (``forget(_:)``). Nodes
///    tell each other of starts before they say anything else.
///
/// The same serves a store that knows that it lost entries. It waits for as long as it takes; the others do without voters that have
/// been silent for ``Timing/patience``. Only an isolation shortens its wait, because the isolated nodes may have made the loss up.
struct Rejoining: Sendable {
  var inquiry: Inquiry?
  /// From the start until the first inquiry has ended.
  var isWaiting = false
  /// The newest log end that it was told of, until its own log reaches it.
  var mustReach: EntryID?
  /// The voter whose log ends there, if a majority has answered beside it.
  var holder: ReplicaID?
  /// Such voters that answered, and did not lead in time. They count as silent.
  var passedOver: [ReplicaID] = []
  /// The voters that the last inquiry did without, until a leader is heard.
  var givenUp: [ReplicaID] = []
  /// When the last inquiry ended.
  var ended = Moment.zero
  /// See ``Event/isolated(_:)``.
  var isolated: [NodeID] = []
}

extension RaftGroup {
  /// Whether this replica takes no part, because it has yet to be told what it may have forgotten.
  public var isRejoining: Bool { rejoining.isWaiting }
  /// Whether its log may lack what it acknowledged.
  public var isCatchingUp: Bool { hardState.suspended || isRejoining || rejoining.mustReach != nil }
  /// Whether it wants to know how others stand.
  public var isAsking: Bool { rejoining.inquiry != nil }

  /// Voters that have yet to answer before this replica takes part; empty when it does.
  public var awaitedVoters: [ReplicaID] {
    guard rejoining.isWaiting, let inquiry = rejoining.inquiry else { return [] }
    // A voter that waits itself has answered, and starting it would not help.
    return inquiry.silentVoters.filter { $0 != replica }
  }

  /// When this replica takes part without those who are silent now; nil when it never does, or takes part already.
  public var awaitsUntil: Moment? {
    guard rejoining.isWaiting, let patience, let inquiry = rejoining.inquiry else { return nil }
    return inquiry.began + patience
  }

  /// After how long it does without a silent voter; nil if it never does.
  private var patience: Interval? {
    if isRefused { return nil }
    guard hardState.suspended else { return timing.patience }
    return rejoining.inquiry?.hasMajority(with: replica, against: rejoining.isolated) == true ? timing.patience : nil
  }

  /// Asks anew, because the nodes may have told of a log end or of voters that do not exist.
  mutating func isolate(_ nodes: [NodeID]) {
    let hasGrown = !nodes.allSatisfy(rejoining.isolated.contains)
    rejoining.isolated = nodes
    if hasGrown, isAsking || rejoining.mustReach != nil { beginInquiry() }
  }

  /// Begins to ask, and takes no part before enough have answered.
  mutating func beginRejoining() {
    rejoining.isWaiting = true
    rejoining.holder = nil
    rejoining.passedOver = []
    rejoining.givenUp = []
    beginInquiry()
  }

  private mutating func beginInquiry() {
    rejoining.inquiry = Inquiry(standingConfigurations, givenUp: rejoining.givenUp, at: clock)
  }

  /// A loss of power can take the commit index far back. But a configuration has a successor only once it is committed.
  private var standingConfigurations: [Standing.Placed] {
    configurations.fromCommitted(commit).suffix(2).map {
      Standing.Placed(index: $0.index, configuration: $0.configuration)
    }
  }

  mutating func tickInquiry(into effects: inout Effects) {
    // A log end that only a lost voter held must not bar elections for ever.
    if rejoining.inquiry == nil, rejoining.mustReach != nil, clock >= askingAgain { beginInquiry() }
    guard let inquiry = rejoining.inquiry, clock >= inquiry.nextQuestion else { return }
    endInquiryWhenAnswered(into: &effects)
    guard rejoining.inquiry != nil else { return }
    rejoining.inquiry?.asked = clock
    rejoining.inquiry?.nextQuestion = clock + timing.heartbeat * 2
    // By what is left of its log it may be no member: then it has no name to ask by until a leader gives it one.
    guard replica != ReplicaID(0) else { return }
    for voter in inquiry.voters where voter != replica { effects.sends.append(message(to: voter, .question)) }
  }

  /// Asks a leader or candidate that no known configuration names. Its answer tells who votes now: the known voters may
  /// all be gone.
  mutating func askStranger(_ heard: Message, into effects: inout Effects) {
    switch heard.body {
    case .heartbeat, .preVote, .vote:
      guard let inquiry = rejoining.inquiry, !inquiry.voters.contains(heard.from) else { return }
      effects.sends.append(message(to: heard.from, .question))
    default: break
    }
  }

  /// When it asks again because nobody leads whose log would free it.
  private var askingAgain: Moment { max(lastContactWithLeader ?? .zero, rejoining.ended) + timing.patience }

  /// When ``tickInquiry(into:)`` is due.
  var inquiryDue: Moment {
    if let inquiry = rejoining.inquiry { return inquiry.nextQuestion }
    return rejoining.mustReach == nil ? .never : askingAgain
  }

  /// Answers in any term: who asks knows too little to be judged by its own.
  mutating func receiveQuestion(from asker: ReplicaID, into effects: inout Effects) {
    let standing = Standing(
      last: log.lastID, told: rejoining.mustReach, isRejoining: isRejoining, configurations: standingConfigurations)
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

  /// Ends the inquiry when enough voters have answered. A store that knows of its loss and has no peers cannot get it back.
  mutating func endInquiryWhenAnswered(into effects: inout Effects) {
    guard let inquiry = rejoining.inquiry, !hardState.suspended || !inquiry.answers.isEmpty else { return }
    let reach = inquiry.reach(for: replica, patience: patience, isolated: rejoining.isolated, at: clock)
    // Who asks again knows what some were told.
    guard reach >= (isRejoining ? .enough : .everybody) else { return }
    // If the logs have changed, a voter that was passed over may have recovered, and be the last to hold a write.
    if inquiry.newestEnd(reach, without: rejoining.passedOver) == rejoining.mustReach {
      passOverHolder(after: inquiry)
    } else {
      rejoining.passedOver = []
    }
    rejoining.inquiry = nil
    rejoining.isWaiting = false
    rejoining.ended = clock
    rejoining.givenUp = reach == .everybody ? inquiry.silentVoters : []
    if inquiry.highestTerm > hardState.term { enter(inquiry.highestTerm, into: &effects) }
    if hardState.votedFor == nil, !inquiry.answers.isEmpty {
      hardState.votedFor = replica
      unwritten.hardState = true
    }
    // Where nobody answers, nothing newer is known than its own end.
    let end = inquiry.newestEnd(reach, without: rejoining.passedOver) ?? log.lastID
    rejoining.mustReach = end
    rejoining.holder = inquiry.dispensableHolder(of: end, for: replica, without: rejoining.passedOver)
    redrawElectionDeadline()
  }

  /// A voter that answers but cannot lead must block elections no longer than a silent one. Only one is passed over at a
  /// time, because the next newest log may have acknowledged writes that this replica has forgotten.
  private mutating func passOverHolder(after inquiry: Inquiry) {
    guard !hardState.suspended, !isRefused, clock >= askingAgain, let end = rejoining.mustReach,
      let holder = rejoining.holder,
      holder == inquiry.dispensableHolder(of: end, for: replica, without: rejoining.passedOver)
    else { return }
    rejoining.passedOver.append(holder)
  }

  /// The voter with a longer log, which this replica expects to lead.
  public var awaitedLeader: ReplicaID? { leader == nil && rejoining.mustReach != nil ? rejoining.holder : nil }

  /// The log reaches what was asked about, durably: this voter is as good as any.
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

  /// A peer knows that this store acknowledged more than it holds.
  mutating func learnLoss(into effects: inout Effects) {
    if !hardState.suspended {
      hardState.suspended = true
      unwritten.hardState = true
    }
    beginAgain(into: &effects)
  }

  /// Does as after a start. It may have heard a leader and have forgotten it, whose lease a vote must not cut short.
  mutating func beginAgain(into effects: inout Effects) {
    become(.follower, into: &effects)
    // The number of the new start becomes durable with it, before the first promise.
    unwritten.hardState = true
    voteHoldUntil = clock + timing.electionMax
    beginRejoining()
  }

  /// `voter` has started again. What it granted and acknowledged before may be forgotten there, so it counts no more.
  mutating func forget(_ voter: ReplicaID) {
    ballot.forget(voter)
    rejoining.inquiry?.forget(voter)
    guard role == .leader, let place = lead.place(of: voter), lead.peers[place].match > .zero else { return }
    lead.peers[place].lost(newest: lead.rounds.newest)
    // Answers from here on are told apart from earlier ones by a newer round.
    _ = lead.rounds.begin(at: clock)
    if lead.peers[place].state != .snapshot { lead.peers[place].probe(from: lead.peers[place].next) }
  }
}
