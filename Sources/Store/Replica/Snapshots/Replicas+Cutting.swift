import QuartetBase
import QuartetModel
import QuartetRaft

/// Letting the log forget what nobody is likely to ask for.
extension Replicas {
  mutating func cutLog(_ slot: Int, at now: Moment, into effects: inout [ReplicaEffect]) {
    reviewHolds(slot, at: now)
    abandonCatchUps(slot, at: now, into: &effects)
    groups[slot].raft.snapshotReceiver = groups[slot].holds.activeReceiver
    guard !groups[slot].isCutting, !groups[slot].isInstalling else { return }
    // A voter that is away can decide a dispute only if it catches up from the log.
    guard groups[slot].causes.mismatch == nil || isLowOnSpace else { return }
    let retained = configuration.retainedEntries
    if groups[slot].causes.quarantine == nil { checkpointForCut(slot, retained, into: &effects) }
    guard let needless = needless(slot) else { return }
    let heavy = min(needless, groups[slot].weight.excess(over: configuration.retainedBytes))
    var through = max(heavy, needless.rawValue > retained ? needless - retained : .zero)
    let compacted = compactedForSpace(slot)
    if let compacted { through = max(through, min(needless, compacted)) }
    if !isLowOnSpace {
      if let sending = groups[slot].sending { through = min(through, sending.from) }
      if let held = groups[slot].holds.cutMax { through = min(through, held) }
    }
    let first = groups[slot].raft.firstIndex
    // Small cuts are not worth a write.
    guard through > first,
      through == compacted || through - first >= max(retained / 8, 64)
        || groups[slot].weight.bytes(through: through) >= max(configuration.retainedBytes / 8, 1)
    else { return }
    groups[slot].isCutting = true
    operations.append(.cut(groups[slot].group, through: through))
  }

  /// On a low disk the log is cut despite its holds, or a slow follower would fill the disk. A snapshot that ends before
  /// the cut is useless, so its transfer stops, which also frees its file.
  private mutating func abandonCatchUps(_ slot: Int, at now: Moment, into effects: inout [ReplicaEffect]) {
    guard !groups[slot].holds.isEmpty else { return }
    let followers = groups[slot].raft.progress
    let receivers: [ReplicaID] = groups[slot].sending?.peers.map(\.replica) ?? []
    let snapshot: LogIndex? = groups[slot].sending?.index
    let abandoned: [ReplicaID] = groups[slot].holds.abandon(cutThrough: groups[slot].raft.firstIndex - 1) { replica in
      let match: LogIndex = followers.first { $0.replica == replica }?.match ?? .zero
      return receivers.contains(replica) ? snapshot.map { max($0, match) } : match
    }
    if abandoned.contains(where: receivers.contains) { abandonSending(slot, at: now, into: &effects) }
  }

  /// The log holds the same values as the history. So on a disk that is low, a compaction also ends the log's retention.
  /// - Returns: the entry of the compacted revision, or nil if the disk has room or little would be freed.
  private func compactedForSpace(_ slot: Int) -> LogIndex? {
    guard isLowOnSpace else { return nil }
    let header = groups[slot].header
    guard header.compacted.rawValue > header.base else { return nil }
    let index = LogIndex(header.compacted.rawValue - header.base)
    return groups[slot].weight.bytes(through: index) >= 1 << 20 ? index : nil
  }

  /// Small writes can fill the log long before they fill the state file's WAL.
  private mutating func checkpointForCut(_ slot: Int, _ retained: UInt64, into effects: inout [ReplicaEffect]) {
    let (applied, durable) = (groups[slot].applied, groups[slot].stateDurable)
    guard !groups[slot].isCheckpointing, applied > durable else { return }
    let bytes = groups[slot].weight.bytes(through: applied) - groups[slot].weight.bytes(through: durable)
    let isLong = applied - durable >= max(retained / 2, 64) || bytes >= max(configuration.retainedBytes / 2, 1)
    let holdsSpaceBack = (compactedForSpace(slot) ?? .zero) > durable
    guard isLong || holdsSpaceBack else { return }
    groups[slot].isCheckpointing = true
    effects.append(.state(.checkpoint(groups[slot].group)))
  }

  /// Entries through here are not needed by this node; nil when it may need all that it has.
  ///
  /// A state that no snapshot will replace goes on from where it stands, when the node is started again or has a newer program;
  /// and until then its acknowledgements count, so that what is cut here might be nowhere else.
  ///
  /// Where one is to be replaced, the log must meet the snapshot, which may be under way: it goes only when it takes the room that
  /// the node's other replicas need.
  private func needless(_ slot: Int) -> LogIndex? {
    guard let quarantine = groups[slot].causes.quarantine else { return groups[slot].stateDurable }
    if quarantine.cure == .none || groups[slot].contradiction != nil { return groups[slot].stateDurable }
    guard groups[slot].raft.role == .follower, groups[slot].raft.leader != nil, groups[slot].receiving == nil, isLowOnSpace
    else { return nil }
    return min(groups[slot].raft.commit, groups[slot].raft.durableIndex)
  }

  private mutating func reviewHolds(_ slot: Int, at now: Moment) {
    guard !groups[slot].holds.isEmpty else { return }
    let followers = groups[slot].raft.progress
    let receivers = groups[slot].sending?.peers ?? []
    let last = groups[slot].raft.lastIndex.rawValue
    let retained = configuration.retainedEntries
    let caughtUp: LogIndex = max(
      LogIndex(last > retained ? last - retained : 0), groups[slot].weight.excess(over: configuration.retainedBytes),
      groups[slot].raft.firstIndex - 1)
    groups[slot].holds.review(
      match: { replica in followers.first { $0.replica == replica }?.match },
      isReceiving: { replica in receivers.contains { $0.replica == replica } },
      caughtUp: caughtUp, patience: configuration.snapshotPatience, at: now)
  }
}
