import QuartetBase
import QuartetRaft

/// The last change of voters that a replica knows to be committed, and which peers have it in their logs.
///
/// Restored copies from before that change may be a majority of the voters that they know. They then elect a leader
/// and commit entries of their own, in terms and at indexes that say nothing about who is right.
struct Lineage: Sendable {
  /// How a peer's log relates to the change.
  enum Kinship: Equatable {
    /// In this term its log has the change, or one that may have followed it.
    case holds(Term)
    /// Its log is a beginning of this replica's, and ends before the change.
    case lags
    /// Its log lacks the change, and has entries that this replica's lacks.
    case parted
    /// It has committed voters that did not come from the change, as far as the control rows here can tell.
    case strange
    /// It has committed a voter that has departed, and that this replica does not know. Either this replica has
    /// forgotten that voter, or it was away when the voter came.
    case keepsDeparted

    var hasChange: Bool { self != .lags && !isRival }
    var isRival: Bool { self == .parted || self == .strange || self == .keepsDeparted }

    /// To lose the change and speak again, the peer must first follow a rival in a term of its own.
    func vouches(for term: Term) -> Bool {
      if case .holds(let known) = self { term <= known.next } else { false }
    }
  }

  struct Peer: Sendable {
    let replica: ReplicaID
    let store: Identifier
    /// It is nil until the peer has answered.
    var kinship: Kinship?
    /// When it was asked last, and whether it has answered since.
    var asked: Moment?
    var hasAnswered = false
    /// These messages wait for the answer.
    var held: [Message] = []
    /// When it showed first and last that another history is being written.
    var activity: (since: Moment, last: Moment)?
    /// This replica has left a term once because the peer led it too.
    var wasOutbid = false
  }

  /// The entry that made the present voters. It is nil until there was a change, and then no peer is asked.
  private(set) var change: Standing.Placed?
  private(set) var committed: Standing.Placed
  /// The replicas that were members once and are none now. A group never uses their ids again.
  private var removed: Set<ReplicaID> = []
  /// The last committed configurations, ascending. They outlast a cut of the log, but not a restart.
  private(set) var ancestors: [(index: LogIndex, digest: Digest)] = []
  /// The last configuration that a peer has shown to come from the change. It speaks for peers that remember less.
  private var descendant: Standing.Placed?
  private let founders: Configuration
  /// A peer calls the configuration here committed. A replica whose state file was lost knows it in no other way.
  var vouched = LogIndex.zero
  var peers: [Peer] = []

  init(founders: Configuration) {
    self.founders = founders
    committed = Standing.Placed(index: .genesis, configuration: founders)
  }

  /// - Parameter history: the committed configurations that the log still has, ascending.
  mutating func follow(_ history: [Standing.Placed]) {
    // What the log has given up may have been a change, also if the founders vote again.
    var newest = history.first.flatMap { $0.index > .genesis ? $0 : nil }
    var before = founders
    removed.formUnion(founders.members.map(\.replica))
    for placed in history {
      if !placed.configuration.hasVoters(of: before) { newest = placed }
      before = placed.configuration
      removed.formUnion(before.members.map(\.replica))
      committed = placed
    }
    removed.subtract(before.members.map(\.replica))
    ancestors.removeAll { $0.index >= history.first?.index ?? .zero }
    ancestors = (ancestors + history.map { ($0.index, $0.digest) }).suffix(Standing.ancestorsMax)
    if newest != change {
      peers = []
      descendant = nil
    }
    change = newest
  }

  /// A snapshot may come from another history, so nothing that was known by the old log holds.
  mutating func forgetReplacedLog() {
    peers = []
    vouched = .zero
    ancestors = []
  }

  mutating func noteDescent(of standing: Standing) {
    guard let change, let theirs = standing.configurations.first, standing.ancestors.contains(change.digest),
      theirs.index > (descendant ?? change).index
    else { return }
    descendant = theirs
  }

  /// Judges a peer by its answer.
  ///
  /// - Parameters:
  ///   - isBeginning: whether this replica's log has the last entry of the peer's.
  ///   - departed: the stores that the control rows call removed or replaced.
  ///   - wanted: the members that the control rows want.
  func kinship(
    of standing: Standing, in term: Term, isBeginning: Bool, departed: Set<Identifier>, wanted: [Member]
  ) -> Kinship {
    guard let change, !standing.configurations.contains(change) else { return .holds(term) }
    if let theirs = standing.configurations.first, theirs.index > change.index {
      guard mayFollow(theirs.configuration, departed: departed, wanted: wanted) else { return .strange }
      // A history that has the change cannot keep a voter that had left before it.
      if theirs == descendant || standing.ancestors.contains(change.digest) { return .holds(term) }
      // A cut log and a restart forget who was removed, but the control rows do not.
      let strangers = theirs.configuration.members.filter { committed.configuration.member($0.replica) == nil }
      // Only departed members are forgotten. So an unknown voter that is still wanted came while this replica was away.
      let staying = wanted.map(\.store).filter { !departed.contains($0) }
      if strangers.contains(where: { $0.votes && staying.contains($0.store) }) { return .holds(term) }
      return strangers.contains { $0.role != .learner && departed.contains($0.store) } ? .keepsDeparted : .holds(term)
    }
    return isBeginning && standing.last.index < change.index ? .lags : .parted
  }

  /// A higher index proves nothing, so the members are compared.
  private func mayFollow(_ later: Configuration, departed: Set<Identifier>, wanted: [Member]) -> Bool {
    func stays(_ voter: Member) -> Bool {
      wanted.contains { $0.replica == voter.replica && $0.votes } && !departed.contains(voter.store)
    }
    let own = committed.configuration
    let keepsVoters = own.members.allSatisfy { member in
      guard let theirs = later.member(member.replica) else { return !member.votes || !stays(member) }
      return theirs.store == member.store && (theirs.votes || !member.votes || !stays(member))
    }
    return keepsVoters && !(later.incoming + later.outgoing).contains(where: removed.contains)
  }

  /// Whether those of the voters that are not known as rivals could elect a leader.
  func canLead(_ voters: [ReplicaID], without lost: [ReplicaID] = []) -> Bool {
    voters.isEmpty || voters.count { !lost.contains($0) && self[$0]?.kinship?.isRival != true } > voters.count / 2
  }

  subscript(replica: ReplicaID) -> Peer? { peers.first { $0.replica == replica } }

  /// Returns the peer's place in ``peers``, and makes one if it has none.
  mutating func place(of replica: ReplicaID, on store: Identifier) -> Int {
    if let place = peers.firstIndex(where: { $0.replica == replica && $0.store == store }) { return place }
    // A store speaks as one replica at a time, so the list cannot grow beyond the stores that have links.
    peers.removeAll { $0.replica == replica || $0.store == store }
    peers.append(Peer(replica: replica, store: store))
    return peers.count - 1
  }
}

extension Configuration {
  fileprivate func hasVoters(of other: Configuration) -> Bool {
    incoming == other.incoming && outgoing == other.outgoing
  }
}

extension Standing.Placed {
  /// Peers compare it, so its form is a part of protocol 4.
  var digest: Digest {
    var hash = SHA256()
    hash.update(index.rawValue)
    hash.update(configuration.bytes)
    return hash.finish()
  }
}
