package import QuartetBase
import QuartetRaft

extension Replicas {
  package func backupSources(at now: Moment) -> [BackupPace.ReplicaSource] {
    groups.indices.map { slot in
      var source = BackupPace.ReplicaSource(group: groups[slot].group, keyspace: groups[slot].keyspace)
      source.isSound = availability(slot).allows([.export, .communicate]) && groups[slot].applied > .genesis
      source.asOf = backupBasis(slot, at: now)
      source.rebuilds = groups[slot].rebuilds.count
      return source
    }
  }

  /// Returns a moment before which everything that was committed is in the state.
  private func backupBasis(_ slot: Int, at now: Moment) -> Moment? {
    // A new leader does not know the commit index until it has committed an entry of its own term.
    let knowsCommit = groups[slot].raft.role != .leader || groups[slot].raft.hasCommittedInTerm
    if knowsCommit, let moment = basis(slot, at: now) { return moment }
    return groups[slot].reads.freshness.basis(applied: groups[slot].applied)
  }
}
