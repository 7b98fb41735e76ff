package import QuartetBase
import QuartetRaft
import QuartetWire

/// A disk that has no room for a snapshot, or soon will have none.
package struct SnapshotSpaceShortage: Hashable, Sendable {
  package let keyspace: String
  /// The node whose disk lacks space.
  package let node: NodeID
  package let needed: UInt64
  package let free: UInt64
  /// The node that cannot catch up without the snapshot, or nil for an early warning.
  package let waiting: NodeID?
}

/// Checks that there is disk space for snapshots. A snapshot is a full copy of a state file, and must fit on both the
/// sender's and the receiver's disk.
extension Replicas {
  /// The shortages that block snapshots to this node's followers, plus an early warning about its own disk.
  package var snapshotShortages: [SnapshotSpaceShortage] {
    let blocked = groups.indices.flatMap { slot in
      let raft = groups[slot].raft
      let behindLog = raft.progress.filter { $0.lastContact != nil && $0.match + 1 < raft.firstIndex }
      // Skip followers that are already receiving a snapshot, because that transfer has itself reduced the free space.
      let served = groups[slot].sending?.peers.map(\.replica) ?? []
      return behindLog.filter { !served.contains($0.replica) }.compactMap { snapshotShortage(slot, for: $0.replica) }
    }
    guard let predictedShortage, !blocked.contains(where: { $0.node == configuration.node }) else { return blocked }
    return blocked + [predictedShortage]
  }

  /// Returns nil if a snapshot for `peer` fits on both disks, as far as they have been measured.
  func snapshotShortage(_ slot: Int, for peer: ReplicaID) -> SnapshotSpaceShortage? {
    guard let receiver = node(slot, peer) else { return nil }
    let needed = snapshotBytes(slot)
    func shortage(on node: NodeID, free: UInt64?) -> SnapshotSpaceShortage? {
      guard let free, free < needed else { return nil }
      return SnapshotSpaceShortage(
        keyspace: groups[slot].keyspace, node: node, needed: needed, free: free, waiting: receiver)
    }
    let needsNewCopy = groups[slot].sending == nil
    if needsNewCopy, let own = shortage(on: configuration.node, free: freeAfterCopies) { return own }
    return shortage(on: receiver, free: space.free[receiver])
  }

  /// An early warning, given when free space falls below 125 % of the largest snapshot. That leaves time to enlarge the
  /// disk.
  private var predictedShortage: SnapshotSpaceShortage? {
    let replicated = groups.indices.filter { groups[$0].raft.configuration.members.count > 1 }
    guard let free = disk.free, let largest = replicated.max(by: { snapshotBytes($0) < snapshotBytes($1) }) else {
      return nil
    }
    let needed = snapshotBytes(largest)
    let isUnderWay = groups[largest].sending != nil || groups[largest].receiving != nil
    guard !isUnderWay, free < needed + needed / 4 else { return nil }
    return SnapshotSpaceShortage(
      keyspace: groups[largest].keyspace, node: configuration.node, needed: needed, free: free, waiting: nil)
  }

  /// Estimates a snapshot's size, or returns 0 until the state file has been measured. This is an upper bound, because
  /// pages in the WAL may replace pages of the file.
  private func snapshotBytes(_ slot: Int) -> UInt64 { disk.files[groups[slot].stateFile] ?? 0 }

  /// The free space left once the snapshots in progress are fully written. A returning node needs snapshots of several
  /// keyspaces at once.
  private var freeAfterCopies: UInt64? {
    guard var free = disk.free else { return nil }
    for slot in groups.indices {
      guard let sending = groups[slot].sending else { continue }
      let size = sending.description?.bytes ?? snapshotBytes(slot)
      let unwritten = size - min(size, disk.files[sending.name] ?? 0)
      free -= min(free, unwritten)
    }
    return free
  }
}
