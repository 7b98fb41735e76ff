import QuartetBase
import QuartetModel
import QuartetRaft
import QuartetWire

/// What is committed here and what the leader's history lacks must not be deleted: it may be nowhere else. It is set
/// aside before a snapshot takes its place, and the replica serves again.
extension Replicas {
  /// Histories of one keyspace that a node keeps at most. More would mean that something goes on producing them.
  static let asideMax = 2
  private static let reviewEvery = Interval.seconds(10)

  /// What this node keeps of histories that its groups have given up, for people to settle.
  public var setAside: [SetAside] { groups.flatMap(\.aside) }

  // MARK: Learning of it

  /// Another replica leads, and has another entry than this one where this one's is committed.
  mutating func contradicted(
    _ slot: Int, by sender: ReplicaID, at index: LogIndex, at now: Moment, into effects: inout [ReplicaEffect]
  ) {
    let raft = groups[slot].raft
    guard sender != groups[slot].replica, raft.role != .leader, index <= raft.commit, index > .genesis,
      !groups[slot].isInstalling
    else { return }
    let known = groups[slot].contradiction
    groups[slot].contradiction = Contradiction(
      from: min(index, known?.from ?? index), commit: raft.commit, by: sender, term: raft.term,
      bytesNeeded: known?.bytesNeeded ?? 0)
    leaveService(
      slot, reasonToWait(slot), .snapshot(floor: raft.commit + 1), condemning: false, isLogWhole: true,
      isContradicted: true, at: now, into: &effects)
  }

  /// Whether appends of this sender are left unread. The logs part below the commit index, where an acknowledgement would
  /// say that they agree.
  func isDeaf(_ slot: Int, to message: Message) -> Bool {
    guard let contradiction = groups[slot].contradiction else { return false }
    return message.from == contradiction.by && message.term == contradiction.term
  }

  /// Takes back what a later leader has disproved, and keeps what is said of the rest up to date.
  mutating func reviewHistory(_ slot: Int, at now: Moment, into effects: inout [ReplicaEffect]) {
    // A person may have settled it meanwhile.
    if !groups[slot].aside.isEmpty, now - groups[slot].asideReviewed >= Self.reviewEvery {
      groups[slot].asideReviewed = now
      effects.append(.state(.aside(.list)))
    }
    guard let contradiction = groups[slot].contradiction, !groups[slot].isInstalling else { return }
    // It moves only when a leader's entries follow those that are here.
    if groups[slot].raft.commit > contradiction.commit {
      groups[slot].contradiction = nil
      guard availability(slot).has(.divergentLog) else { return }
      groups[slot].causes.endQuarantine()
      return updateSuspension(slot, at: now, into: &effects)
    }
    guard availability(slot).has(.divergentLog) else { return }
    let reason = reasonToWait(slot)
    groups[slot].causes.explainQuarantine(reason)
  }

  private func reasonToWait(_ slot: Int) -> String {
    guard let contradiction = groups[slot].contradiction else { return "" }
    let count = contradiction.commit - contradiction.from + 1
    let what = "it holds \(count) acknowledged entr\(count == 1 ? "y" : "ies") that the leader's history lacks"
    return what + (whyNotSetAside(slot).map { ", and \($0)" } ?? "; they are set aside before it follows the leader")
  }

  /// Why the replica cannot give up its history for the leader's; nil when it can.
  func whyNotSetAside(_ slot: Int) -> String? {
    guard let contradiction = groups[slot].contradiction else { return nil }
    if groups[slot].aside.count >= Self.asideMax {
      return "\(Self.asideMax) such histories are set aside on this node already: export and discard one of them with "
        + "'quartet aside'"
    }
    if isLowOnSpace || disk.free.map({ $0 < contradiction.bytesNeeded }) ?? false {
      return "there is no room on this node to set them aside: free space on it"
    }
    return nil
  }

  // MARK: Giving it up

  enum HistoryVerdict {
    /// Something must be known or durable first.
    case wait
    /// What is here can neither be given up nor kept.
    case stay
    /// The snapshot may take the place of everything, once this is kept.
    case replace(keeping: SetAside?)
  }

  /// What is to become of the replica's history, whose place a snapshot is to take that is here and good.
  mutating func judgeHistory(
    _ slot: Int, _ receiving: SnapshotReceiving, at now: Moment, into effects: inout [ReplicaEffect]
  ) -> HistoryVerdict {
    // A state that is damaged, or that others have outvoted, tells nothing of the log.
    let isReadable = availability(slot).allows(.apply)
    if isReadable, groups[slot].applied > .genesis {
      // What is committed belongs into the state that may be set aside.
      guard groups[slot].applied >= groups[slot].raft.commit else { return .wait }
      guard let comparison = receiving.comparison, comparison.applied == groups[slot].applied else {
        compareHistories(slot, receiving, into: &effects)
        return .wait
      }
      if let difference = comparison.difference {
        let from = LogIndex(difference.from.rawValue - groups[slot].header.base)
        contradicted(slot, by: receiving.listener.replica, at: from, at: now, into: &effects)
      }
    }
    guard let contradiction = groups[slot].contradiction else { return .replace(keeping: nil) }
    // The snapshot has its room already. Should that have been the last, the next one is not taken before there is enough.
    groups[slot].contradiction?.bytesNeeded = 0
    guard whyNotSetAside(slot) == nil else {
      let needed = receiving.description.bytes + configuration.lowSpaceBytes
      groups[slot].contradiction?.bytesNeeded = needed
      return .stay
    }
    if isReadable, groups[slot].stateDurable < groups[slot].applied {
      if !groups[slot].isCheckpointing {
        groups[slot].isCheckpointing = true
        effects.append(.state(.checkpoint(groups[slot].group)))
      }
      return .wait
    }
    return .replace(
      keeping: SetAside(
        group: groups[slot].group, keyspace: groups[slot].keyspace, from: contradiction.from,
        through: contradiction.commit, keys: isReadable ? receiving.comparison?.difference?.keys : nil,
        base: groups[slot].header.base, stateFile: groups[slot].stateFile, at: wallTime))
  }

  private mutating func compareHistories(
    _ slot: Int, _ receiving: SnapshotReceiving, into effects: inout [ReplicaEffect]
  ) {
    guard !receiving.isComparing else { return }
    groups[slot].receiving?.isComparing = true
    let base = groups[slot].header.base
    // What the log gave up was durable on a majority long ago, unless the log begins with a snapshot.
    let newest = groups[slot].applied.rawValue - min(groups[slot].applied.rawValue, configuration.digestInterval)
    let compared = min((groups[slot].raft.firstIndex - 1).rawValue, newest)
    effects.append(
      .state(
        .aside(
          .compare(
            groups[slot].group, transfer: receiving.transfer, snapshot: receiving.name,
            after: Revision(compared + base),
            known: groups[slot].contradiction.map { Revision($0.from.rawValue + base) }))))
  }

  mutating func asideDone(_ done: AsideDone, at now: Moment, into effects: inout [ReplicaEffect]) {
    switch done {
    case .listed(let kept): sawAside(kept)
    case .compared(let group, let transfer, let difference, let kept):
      sawAside(kept)
      guard let slot = slot(group), groups[slot].receiving?.transfer == transfer else { return }
      let applied = groups[slot].applied
      groups[slot].receiving?.isComparing = false
      groups[slot].receiving?.comparison = (applied, difference)
      install(slot, at: now, into: &effects)
    }
  }

  private mutating func sawAside(_ kept: [SetAside]) {
    for slot in groups.indices {
      let own = kept.filter { $0.group == groups[slot].group }
      if groups[slot].aside != own { groups[slot].aside = own }
    }
  }
}

/// The leader of a term has another history than this replica, from an entry on that is committed here.
struct Contradiction: Sendable {
  var from: LogIndex
  /// The commit index at that time.
  var commit: LogIndex
  var by: ReplicaID
  var term: Term
  /// Free bytes without which no snapshot is taken: it needs room beside what is here.
  var bytesNeeded: UInt64 = 0
}
