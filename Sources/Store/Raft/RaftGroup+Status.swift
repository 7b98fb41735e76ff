public import QuartetBase

/// What whoever drives a group may ask.
extension RaftGroup {
  public var term: Term { hardState.term }
  public var lastIndex: LogIndex { log.lastIndex }
  /// The log is on this node's disk through here, as it stands now.
  public var durableIndex: LogIndex { log.durable }
  /// The first index of the log on disk.
  public var firstIndex: LogIndex { log.start + 1 }

  /// The newest appended configuration: the one that counts (TH 4.1).
  public var configuration: Configuration { configurations.latest.configuration }
  /// The index of its entry.
  public var configurationIndex: LogIndex { configurations.latest.index }
  /// The date of the newest entry that has one, as far as this process has seen it.
  public var lastWallTime: WallTime { log.wallTime }
  /// Who is on `node` in the newest configuration, else in an earlier one that may still turn out to be in force: a change that
  /// removes a member is not committed yet, and that member may hold entries without which nobody can be elected.
  public func possibleMember(on node: NodeID) -> Member? {
    for item in configurations.fromCommitted(commit).reversed() {
      if let member = item.configuration.member(on: node) { return member }
    }
    return nil
  }
  /// The index of the newest configuration that is committed.
  public var committedConfigurationIndex: LogIndex { configurations.inForce(at: commit)?.index ?? .zero }
  /// The configuration in force at `index` and the index of its entry, for a snapshot there; nil below the log's start.
  public func configuration(at index: LogIndex) -> (index: LogIndex, configuration: Configuration)? {
    configurations.inForce(at: index).map { ($0.index, $0.configuration) }
  }

  /// What the leader knows of its peers, sorted by replica id; empty at others.
  public var progress: [Progress] { role == .leader ? lead.peers : [] }

  /// About how far the slowest follower has applied the log, of those that answer and are not being caught up.
  package func appliedByFollowers(at now: Moment) -> LogIndex {
    let following = progress.filter { peer in
      peer.state == .replicate && peer.lastContact.map { now - $0 < timing.electionMax } == true
    }
    return following.map { peer in
      let committed = min(peer.match, commit).rawValue
      return LogIndex(committed - min(peer.unapplied, committed))
    }.min() ?? commit
  }

  public func progress(of peer: ReplicaID) -> Progress? {
    guard role == .leader, let place = lead.place(of: peer) else { return nil }
    return lead.peers[place]
  }

  /// The newest round that this leader has begun: an answer to a later one was given after this moment.
  public var newestRound: Round { lead.rounds.newest }
  /// Whether this leader has committed an entry of its own term: before that it neither reads nor changes membership.
  public var hasCommittedInTerm: Bool { role == .leader && commit >= lead.termStart }
  /// The first entry of this leader's term.
  public var termStart: LogIndex? { role == .leader ? lead.termStart : nil }
  /// Whom this leader is handing over to, or is going to.
  public var transferTarget: ReplicaID? { role == .leader ? lead.transfer?.target ?? lead.successor?.replica : nil }
  /// Whether this leader serves until its successor has got ready.
  public var awaitsSuccessor: Bool { role == .leader && lead.successor != nil }
  /// The moment at which ``Event/tick`` is due next.
  public var deadline: Moment {
    if role == .leader {
      return min(lead.nextHeartbeat, lead.nextUpkeep, lead.transfer?.deadline ?? .never, lead.successor?.until ?? .never)
    }
    let election = min(inquiryDue, mayCampaign || mustForgetLeader ? electionDeadline : standsInAt ?? .never)
    guard let oldest = reads.forwarded.first else { return election }
    return min(election, oldest.sent + timing.electionMin)
  }

  /// Entries in memory from `from` through `through`, within `bytesMax` but at least one; empty when `from` is not in
  /// memory (then they are on disk, or nowhere).
  public func entries(from: LogIndex, through: LogIndex, bytesMax: Int) -> [Entry] {
    log.slice(from: from, through: through, bytesMax: bytesMax, countMax: .max)
  }

  /// The mark of an entry in memory, or of the place before the first of them when it is known.
  public func mark(at index: LogIndex) -> LogMark? { log.mark(at: index) }

  /// The term of the entry at `index`, anywhere in the log; nil outside it. With the index of a proposal it tells its
  /// fate: another term at that index means that it was replaced.
  public func term(at index: LogIndex) -> Term? { log.term(at: index) }

  /// Whether the log holds the entry of `mark`, perhaps not durably yet: then everything before it is here as well, and
  /// a snapshot there could bring nothing new.
  public func holds(_ mark: LogMark) -> Bool {
    log.term(at: mark.index) == mark.term && (log.hash(at: mark.index) ?? mark.hash) == mark.hash
  }
}
