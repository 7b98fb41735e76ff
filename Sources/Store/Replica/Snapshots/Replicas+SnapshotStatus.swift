package import QuartetBase
package import QuartetWire

/// Reports the progress of snapshots.
extension Replicas {
  package var snapshotStatus: [SnapshotStatus] {
    groups.compactMap { hosted in
      hosted.snapshotWork.map { SnapshotStatus(group: hosted.group, phase: $0.phase, progress: $0.meter.reading) }
    }
  }

  /// The followers whose snapshot was wasted, because this leader had no room for the log that they needed after it.
  package var abandonedCatchUps: [(node: NodeID, keyspace: String)] {
    groups.indices.flatMap { slot in
      groups[slot].holds.abandoned.compactMap { node(slot, $0) }.map { ($0, groups[slot].keyspace) }
    }
  }

  mutating func measureSnapshot(_ slot: Int, at now: Moment) {
    guard let (phase, done) = snapshotPhase(slot) else {
      groups[slot].snapshotWork = nil
      return
    }
    if groups[slot].snapshotWork?.phase != phase { groups[slot].snapshotWork = (phase, ProgressMeter()) }
    if let done { groups[slot].snapshotWork?.meter.record(done, at: now) }
  }

  private func snapshotPhase(_ slot: Int) -> (phase: SnapshotStatus.Phase, done: Double?)? {
    if let receiving = groups[slot].receiving {
      switch receiving.phase {
      case .chunks: return (.receiving, Double(receiving.written) / Double(max(receiving.description.bytes, 1)))
      case .verifying: return (.verifying, disk.snapshotProgress[receiving.name])
      case .waiting, .installing, .adopting: return (.verifying, 1)
      }
    }
    guard let sending = groups[slot].sending, sending.description == nil else { return nil }
    return (.preparing, disk.snapshotProgress[sending.name])
  }
}
