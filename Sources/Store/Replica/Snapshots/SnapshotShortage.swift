package import QuartetBase
import QuartetRaft
import QuartetWire

/// A disk that has no room for a snapshot, or soon will have none.
package struct SnapshotShortage: Hashable, Sendable {
  package let keyspace: String
  /// Whose disk it is.
  package let node: NodeID
  package let needed: UInt64
  package let free: UInt64
  /// The node that cannot catch up because of it.
  package let waiting: NodeID?
}

/// A snapshot is a whole copy of a state file, first on the sender's disk and then on the receiver's.
extension Replicas {
  /// The snapshots that followers of this node wait for in vain, and an early warning about its own disk.
  package var snapshotShortages: [SnapshotShortage] {
    let blocked = groups.indices.flatMap { slot in
      let raft = groups[slot].raft
      let behindLog = raft.progress.filter { $0.lastContact != nil && $0.match + 1 < raft.firstIndex }
      // A transfer that is under way has used up some of the room itself.
      let served = groups[slot].sending?.peers.map(\.replica) ?? []
      return behindLog.filter { !served.contains($0.replica) }.compactMap { snapshotShortage(slot, for: $0.replica) }
    }
    guard let comingShortage, !blocked.contains(where: { $0.node == configuration.node }) else { return blocked }
    return blocked + [comingShortage]
  }

  /// Returns nil if a snapshot for `peer` fits on both disks, as far as they have been measured.
  func snapshotShortage(_ slot: Int, for peer: ReplicaID) -> SnapshotShortage? {
    guard let receiver = node(slot, peer) else { return nil }
    let needed = snapshotBytes(slot)
    func shortage(on node: NodeID, free: UInt64?) -> SnapshotShortage? {
      guard let free, free < needed else { return nil }
      return SnapshotShortage(
        keyspace: groups[slot].keyspace, node: node, needed: needed, free: free, waiting: receiver)
    }
    let needsNewCopy = groups[slot].sending == nil
    if needsNewCopy, let own = shortage(on: configuration.node, free: freeAfterCopies) { return own }
    return shortage(on: receiver, free: space.free[receiver])
  }

  /// It begins a quarter above the largest snapshot, which leaves time to enlarge the disk.
  private var comingShortage: SnapshotShortage? {
    let replicated = groups.indices.filter { groups[$0].raft.configuration.members.count > 1 }
    guard let free = disk.free, let largest = replicated.max(by: { snapshotBytes($0) < snapshotBytes($1) }) else {
      return nil
    }
    let needed = snapshotBytes(largest)
    let isUnderWay = groups[largest].sending != nil || groups[largest].receiving != nil
    guard !isUnderWay, free < needed + needed / 4 else { return nil }
    return SnapshotShortage(
      keyspace: groups[largest].keyspace, node: configuration.node, needed: needed, free: free, waiting: nil)
  }

  /// An upper bound, because pages in the WAL may replace pages of the file. It is 0 until the file is measured.
  private func snapshotBytes(_ slot: Int) -> UInt64 { disk.files[groups[slot].stateFile] ?? 0 }

  /// A node that returns needs several keyspaces at once, so copies that are still being written count in full.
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
