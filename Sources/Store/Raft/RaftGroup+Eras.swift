import QuartetBase

/// Eras keep old disk copies from overtaking the cluster. "Split brain" in README.md has the rules and the argument,
/// and Tests/Specification checks them: change the model first.
extension RaftGroup {
  /// The era of the last committed entry. The membership change of that number has ended.
  public var committedEra: UInt32 { committedTerm.era }

  /// Until this holds, the committed entries may belong to another history than the leader's.
  public var hasCommittedInEra: Bool { committedEra >= hardState.term.era }

  /// Whether its term proves a committed stamp that its log lacks. It then votes and follows, but never campaigns.
  ///
  /// The newest configuration counts, because a replica that holds the stamp may not know that it is committed.
  public var isBanned: Bool { hardState.term.era > configurations.latest.configuration.era }

  var committedTerm: Term { log.term(at: commit) ?? .zero }

  /// Only a committed stamp raises the era. An uncommitted one could be lost, and its term would ban everybody.
  var campaignTerm: Term {
    let era = configurations.inForce(at: commit)?.configuration.era ?? 0
    return max(hardState.term.next, Term(era: era))
  }

  /// Whether the log has a stamp, but no entry of its era yet.
  var isOpeningEra: Bool { configurations.latest.configuration.era > log.lastTerm.era }

  /// A leader of an earlier era transfers leadership to itself. One that is giving it up leaves that to its successor.
  mutating func openEra(into effects: inout Effects) {
    guard role == .leader, campaignTerm.era > hardState.term.era else { return }
    guard transferTarget == nil, mayCampaign, !diskHangs else { return }
    campaign(isTransfer: true, into: &effects)
  }

  /// Refuses an append unless it can show that the log continues the leader's history.
  func refusal(ofUncompared request: AppendRequest) -> AppendReply.Result? {
    guard !hasCommittedInEra else { return nil }
    let previous = request.previous
    let end = request.entries.last?.id ?? previous
    // Down there the log may be compacted. But terms never fall along a log, so a later one is another history's.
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
