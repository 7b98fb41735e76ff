import QuartetBase

/// Eras stop nodes that were restored from old disk copies from overtaking the cluster.
///
/// An era is the high bits of a Raft term. A membership change ends with a *stamp*: a configuration entry that carries
/// a new era number. Invariant: a term of era n exists only if stamp n is committed. Old copies therefore stay in an
/// earlier era, and Raft's ordinary term comparisons reject them.
///
/// "Split brain" in README.md has the rules and the argument. Tests/Specification checks them, so change that model
/// first.
extension RaftGroup {
  /// The era of the last committed entry. The membership change that introduced this era is complete.
  public var committedEra: UInt32 { committedTerm.era }

  /// Whether an entry of the current term's era is committed here. Until then, this replica's committed entries may
  /// diverge from the leader's.
  public var hasCommittedInEra: Bool { committedEra >= hardState.term.era }

  /// Whether this replica must not campaign, because its term is from a later era than any configuration in its log.
  /// Such a term proves that the log lacks a committed entry. The replica still votes and follows.
  ///
  /// The check uses the newest configuration, committed or not, because a replica may hold that entry without knowing
  /// that it is committed.
  public var isBanned: Bool { hardState.term.era > configurations.latest.configuration.era }

  var committedTerm: Term { log.term(at: commit) ?? .zero }

  /// The term for the next campaign: at least the first term of the committed configuration's era. An uncommitted
  /// configuration must not raise the era, because it could be lost, and the new term would then ban every replica from
  /// campaigning.
  var campaignTerm: Term {
    let era = configurations.inForce(at: commit)?.configuration.era ?? 0
    return max(hardState.term.next, Term(era: era))
  }

  /// Whether the newest configuration announces a new era, but no entry has been written in a term of that era yet.
  var isOpeningEra: Bool { configurations.latest.configuration.era > log.lastTerm.era }

  /// Moves a leader into a newly committed era, by campaigning as if leadership had been transferred to it. A leader
  /// that is giving up leadership leaves this to its successor.
  mutating func openEra(into effects: inout Effects) {
    guard role == .leader, campaignTerm.era > hardState.term.era else { return }
    guard transferTarget == nil, mayCampaign, !diskHangs else { return }
    campaign(isTransfer: true, into: &effects)
  }

  /// Returns a rejection unless the append proves that this replica's committed entries match the leader's log.
  ///
  /// A replica that comes from an earlier era may have committed different entries during a split brain. Once it has
  /// committed an entry of the current era, the logs are known to match and the check is skipped.
  func refusal(ofUncompared request: AppendRequest) -> AppendReply.Result? {
    guard !hasCommittedInEra else { return nil }
    let previous = request.previous
    let end = request.entries.last?.id ?? previous
    // The append ends below the commit index, where the log may be compacted, so compare terms instead of hashes. Terms
    // never decrease along a log, so a term above that of the last committed entry proves divergence.
    if end.index < commit {
      if end.term > committedTerm { return .hashDiffers(at: end.index) }
      let committed = EntryID(index: commit, term: committedTerm)
      return .rejected(previous: previous.index, hint: committed, last: log.lastIndex)
    }
    let mark = LogMark(index: previous.index, term: previous.term, hash: request.previousHash, logTime: .zero)
    guard previous.index >= commit, !holds(mark) else { return nil }
    return previous.index == commit ? .hashDiffers(at: commit) : rejection(of: request).result
  }
}
