import QuartetBase
package import QuartetWire

extension ClusterView {
  /// One line for each keyspace with a snapshot in progress.
  package var snapshotLines: [String] { byKeyspace { $0.snapshotText ?? "" } }

  /// Whether each replica of the node that does not serve is being sent a snapshot, so that waiting is enough.
  func isAwaitingSnapshots(_ node: NodeAnswer) -> Bool {
    let waiting: [KeyspaceHealth] = keyspaces.filter { $0.replica(node.name)?.facts.serves == false }
    return !waiting.isEmpty
      && waiting.allSatisfy { keyspace in
        let replica: KeyspaceHealth.Replica? = keyspace.replica(node.name)
        let isPrepared: Bool = keyspace.leader?.snapshot?.phase == .preparing && !keyspace.voters.contains(node.name)
        return replica?.snapshot != nil || isPrepared
      }
  }

  /// Moves the snapshots to the front of a command's waits, because only the first is printed and they take longest.
  func snapshotsFirst(_ waits: [String]) -> [String] {
    let snapshots: [String] = snapshotLines
    return waits.filter(snapshots.contains) + waits.filter { !snapshots.contains($0) }
  }
}

extension KeyspaceHealth {
  /// Describes the snapshots in progress, or is nil if no node reports one.
  var snapshotText: String? {
    let parts: [String] = replicas.compactMap { replica in
      replica.snapshot.map { "\(replica.node) is \($0.phase) a snapshot: \($0.progress.text)" }
    }
    return parts.isEmpty ? nil : parts.joined(separator: "; ")
  }
}

extension KeyspaceHealth.Replica {
  package var snapshot: SnapshotStatus? { status.facts.snapshots.first { $0.group == group.group } }
}
