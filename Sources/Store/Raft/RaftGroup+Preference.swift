public import QuartetBase

/// Where a group's leader should stand.
public struct LeaderPreference: Hashable, Sendable {
  /// Voters on nodes of this nation are preferred to others; among them none is.
  public var nation: Nation
  /// How long a preferred voter must have been well, without a break, before it is handed leadership; and how long it is
  /// left alone after leadership was lost there. The second doubles from loss to loss.
  public var patience: Interval
  public init(nation: Nation, patience: Interval = .seconds(10)) {
    self.nation = nation
    self.patience = patience
  }
}

/// How far a leader is from having brought leadership home.
public enum WayHome: Hashable, Sendable {
  /// Nobody is preferred, or this replica does not lead.
  case unasked
  case isHome
  /// The preferred nation has no voter that stays.
  case nobody
  /// The target is told to take over.
  case underWay(ReplicaID)
  /// All preferred voters are in no state to lead; the first of them and why.
  case unwell(ReplicaID, Ailment)
  /// Well for so long, of the preference's patience.
  case waiting(ReplicaID, since: Moment)
  /// Leadership was lost there, or not taken, a short while ago.
  case resting(until: Moment)
  /// This follower is catching up from a snapshot.
  case deferred(for: ReplicaID)
}

/// Why a peer should not be handed leadership.
public enum Ailment: Hashable, Sendable {
  case silent, suspended, behind, slowDisk, wrongClock
  case unfit(Fitness)
}

/// Bringing leadership home: by transfer alone, never in votes or time-outs, which a preference could cost an
/// election (trap 35).
extension RaftGroup {
  /// What a replica has seen of leadership where it is preferred. Each keeps it for itself: whoever leads elsewhere judges by
  /// what it saw as a follower.
  struct Homecoming: Hashable, Sendable {
    /// How long the next loss keeps leadership away.
    var pause: Interval
    /// Not before then.
    var notBefore = Moment.zero
    /// Since when a preferred replica leads.
    var homeSince: Moment?
    /// Leadership was home, or was on its way there.
    var wasTried = false

    static let pauseMax = Interval.seconds(640)
    /// A leadership that lasted so many patiences was none that is lost again and again.
    static let steadyPatiences: Int64 = 6
  }

  /// A log so short, without a client's command in it, is that of a group which has served nobody yet.
  private static let untouchedMax = 64

  /// Whom to prefer from now on; nil: nobody.
  public mutating func prefer(_ preference: LeaderPreference?) {
    self.preference = preference
    homecoming = Homecoming(pause: preference?.patience ?? .zero)
  }

  func isHome(_ replica: ReplicaID?) -> Bool {
    guard let preference, let replica, let member = configurations.latest.configuration.member(replica) else { return false }
    return member.nation == preference.nation
  }

  /// Voters that hold data where leadership is preferred; a witness could only hand on.
  private var preferredPeers: [Progress] {
    guard let preference else { return [] }
    let configuration = configurations.latest.configuration
    return lead.peers.filter { peer in
      guard let member = configuration.member(peer.replica) else { return false }
      return member.nation == preference.nation && member.role == .voter && !leaving.contains(peer.replica)
    }
  }

  private func ailment(of peer: Progress) -> Ailment? {
    if let ailment = peer.ailment(at: clock, last: log.lastIndex, timing) { return ailment }
    if let unfit = fitness[peer.replica] { return .unfit(unfit) }
    return wrongClocks.contains(peer.replica) ? .wrongClock : nil
  }

  /// With every heartbeat a leader looks how those are whom it would hand over to.
  mutating func watchPreferred() {
    let last = log.lastIndex
    for place in lead.peers.indices { lead.peers[place].watch(at: clock, last: last, timing) }
    for replica in wrongClocks { if let place = lead.place(of: replica) { lead.peers[place].wellSince = nil } }
    comeHome()
  }

  private mutating func comeHome() {
    guard let preference, transferTarget == nil, !isHome(replica), !isSuspended, !diskHangs, commit >= lead.termStart,
      !configurations.latest.configuration.isJoint, quorum.contains(replica), snapshotReceiver == nil
    else { return }
    let isUntouched = !homecoming.wasTried && isUntouched
    guard isUntouched || clock >= homecoming.notBefore else { return }
    var best: Progress?
    for peer in preferredPeers where fitness(of: peer.replica) == .fit {
      guard let since = peer.wellSince, isUntouched ? peer.match == log.lastIndex : clock - since >= preference.patience
      else { continue }
      if best.map({ isBetter(peer, than: $0) }) ?? true { best = peer }
    }
    guard let best else { return }
    // If it comes to nothing, or does not last, the next time is later.
    rest()
    planTransfer(to: best.replica)
  }

  /// Whether nobody was served yet: then a transfer costs nobody anything.
  private var isUntouched: Bool {
    log.start == .genesis && log.entries.count <= Self.untouchedMax && log.lastIndex <= LogIndex.genesis + UInt64(Self.untouchedMax)
      && log.entries.allSatisfy { $0.kind != .command }
  }

  private mutating func rest() {
    homecoming.wasTried = true
    homecoming.notBefore = clock + homecoming.pause
    homecoming.pause = min(homecoming.pause * 2, Homecoming.pauseMax)
  }

  /// The leader is another one, or nobody is known to lead.
  mutating func leaderMoved(from old: ReplicaID?, to new: ReplicaID?) {
    guard let preference else { return }
    if isHome(new) {
      homecoming.wasTried = true
      homecoming.homeSince = homecoming.homeSince ?? clock
      return
    }
    guard isHome(old), let since = homecoming.homeSince else { return }
    homecoming.homeSince = nil
    // The election that opens an era is no sign of a bad leader.
    guard !isOpeningEra else { return }
    if clock - since >= preference.patience * Homecoming.steadyPatiences { homecoming.pause = preference.patience }
    rest()
  }

  /// How far this leader is from having brought leadership home.
  public func wayHome(at now: Moment) -> WayHome {
    guard role == .leader, preference != nil else { return .unasked }
    if isHome(replica) { return .isHome }
    let preferred = preferredPeers
    guard let first = preferred.first else { return .nobody }
    if let target = transferTarget, isHome(target) { return .underWay(target) }
    let well = preferred.filter { ailment(of: $0) == nil }
    guard let longest = well.min(by: { $0.wellSince ?? clock < $1.wellSince ?? clock }) else {
      return .unwell(first.replica, ailment(of: first) ?? .silent)
    }
    if let snapshotReceiver { return .deferred(for: snapshotReceiver) }
    if now < homecoming.notBefore { return .resting(until: homecoming.notBefore) }
    return .waiting(longest.replica, since: longest.wellSince ?? clock)
  }
}

extension Progress {
  /// Entries by which a peer under load may seem to lag because its answers are on their way.
  private static let lagMax: UInt64 = 1_024

  fileprivate func ailment(at now: Moment, last: LogIndex, _ timing: Timing) -> Ailment? {
    guard let contact = lastContact, now - contact < timing.electionMin else { return .silent }
    if isSuspended { return .suspended }
    if isLost || state != .replicate || match + Self.lagMax < last { return .behind }
    return fsyncAge >= timing.electionMin / 4 ? .slowDisk : nil
  }

  fileprivate mutating func watch(at now: Moment, last: LogIndex, _ timing: Timing) {
    wellSince = ailment(at: now, last: last, timing) == nil ? wellSince ?? now : nil
  }
}
