import QuartetBase
import QuartetModel
import QuartetRaft
import QuartetWire

/// Preserves divergent writes after a split brain.
///
/// Entries that are committed here but missing from the leader's history may exist nowhere else, so they must not be
/// deleted. The replica stops serving, sets them aside for an operator, installs the leader's snapshot, and then serves
/// again.
extension Replicas {
  /// The most divergent histories that a node keeps per keyspace. More would indicate a recurring fault.
  static let asideMax = 2
  private static let reviewEvery = Interval.seconds(10)

  /// The divergent histories that this node has set aside for an operator to review.
  public var setAside: [SetAside] { groups.flatMap(\.aside) }

  // MARK: Detecting divergence

  /// Takes the replica out of service, because the leader has a different entry at an index that is committed here.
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
      slot, divergenceStatusText(slot), .snapshot(floor: raft.commit + 1), condemning: false, isLogWhole: true,
      isContradicted: true, at: now, into: &effects)
  }

  /// Whether to drop appends from this sender because its log diverges below the local commit index. Acknowledging them
  /// would falsely claim that the logs match.
  func isDeaf(_ slot: Int, to message: Message) -> Bool {
    guard let contradiction = groups[slot].contradiction else { return false }
    return message.from == contradiction.by && message.term == contradiction.term
  }

  /// Returns a divergent replica to service if a later leader turns out to have its entries. Otherwise refreshes its
  /// status text.
  mutating func reviewHistory(_ slot: Int, at now: Moment, into effects: inout [ReplicaEffect]) {
    // List the set-aside histories again, because an operator may have discarded one.
    if !groups[slot].aside.isEmpty, now - groups[slot].asideReviewed >= Self.reviewEvery {
      groups[slot].asideReviewed = now
      effects.append(.state(.aside(.list)))
    }
    guard let contradiction = groups[slot].contradiction, !groups[slot].isInstalling else { return }
    // The commit index advances only if a leader's log extends this one, so the divergence is over.
    if groups[slot].raft.commit > contradiction.commit {
      groups[slot].contradiction = nil
      guard availability(slot).has(.divergentLog) else { return }
      groups[slot].causes.endQuarantine()
      return updateSuspension(slot, at: now, into: &effects)
    }
    guard availability(slot).has(.divergentLog) else { return }
    let reason = divergenceStatusText(slot)
    groups[slot].causes.explainQuarantine(reason)
  }

  private func divergenceStatusText(_ slot: Int) -> String {
    guard let contradiction = groups[slot].contradiction else { return "" }
    let count = contradiction.commit - contradiction.from + 1
    let what = "it holds \(count) acknowledged entr\(count == 1 ? "y" : "ies") that the leader's history lacks"
    return what + (whyNotSetAside(slot).map { ", and \($0)" } ?? "; it will set them aside, then follow the leader")
  }

  /// Returns why the replica cannot set its divergent history aside, or nil if it can.
  func whyNotSetAside(_ slot: Int) -> String? {
    guard let contradiction = groups[slot].contradiction else { return nil }
    if groups[slot].aside.count >= Self.asideMax {
      return "\(Self.asideMax) divergent histories are set aside on this node already: export and discard one with "
        + "'quartet aside'"
    }
    if isLowOnSpace || disk.free.map({ $0 < contradiction.bytesNeeded }) ?? false {
      return "this node has no room to set the divergent entries aside: free some disk space"
    }
    return nil
  }

  // MARK: Setting a history aside

  /// Whether a received snapshot may replace the replica's state.
  enum SnapshotInstallDecision {
    /// Not yet: entries must first be applied, compared or checkpointed.
    case wait
    /// Do not install the snapshot: the state has divergent writes that cannot be set aside.
    case stay
    /// Install the snapshot, after setting aside the given history, if any.
    case replace(keeping: SetAside?)
  }

  /// Decides whether a received and verified snapshot may replace the replica's state, and what must be set aside
  /// first.
  mutating func judgeHistory(
    _ slot: Int, _ receiving: SnapshotReceiving, at now: Moment, into effects: inout [ReplicaEffect]
  ) -> SnapshotInstallDecision {
    // Skip the comparison if the state is corrupt or disagrees with the majority's digest, because it may not reflect
    // the log.
    let isReadable = availability(slot).allows(.apply)
    if isReadable, groups[slot].applied > .genesis {
      // Apply all committed entries first, so that a state that is set aside includes them.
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
    // Check whether the divergent history can be set aside, without counting space for this snapshot, which is already
    // on disk. If it cannot, do not install the snapshot, and record how much free space the next one will need.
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
    // Start the comparison where the local Raft log starts, because compacted entries were durable on a majority long
    // ago. That is not guaranteed if the log starts at an installed snapshot, so always compare at least the last
    // `digestInterval` entries.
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
    case .listed(let kept): updateAsideList(kept)
    case .compared(let group, let transfer, let difference, let kept):
      updateAsideList(kept)
      guard let slot = slot(group), groups[slot].receiving?.transfer == transfer else { return }
      let applied = groups[slot].applied
      groups[slot].receiving?.isComparing = false
      groups[slot].receiving?.comparison = (applied, difference)
      install(slot, at: now, into: &effects)
    }
  }

  private mutating func updateAsideList(_ kept: [SetAside]) {
    for slot in groups.indices {
      let own = kept.filter { $0.group == groups[slot].group }
      if groups[slot].aside != own { groups[slot].aside = own }
    }
  }
}

/// Records that a leader's log diverges from this replica's at an entry that is committed here.
struct Contradiction: Sendable {
  var from: LogIndex
  /// This replica's commit index when the divergence was detected.
  var commit: LogIndex
  var by: ReplicaID
  var term: Term
  /// The free disk space required before another snapshot is accepted. The snapshot must fit beside the existing state.
  var bytesNeeded: UInt64 = 0
}
