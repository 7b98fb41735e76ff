import QuartetBase
import QuartetRaft
import QuartetReplica
import QuartetWire

/// The steps of a variant of the split-brain scenario (``Relapse``): the disks are copied while a change from seven
/// voters to three is stalled.
///
/// Suppose that the change keeps A, B and C out of the voters A to G. Later, C to F are rolled back to their disk
/// copies. Their metadata still requests the change, and they are a majority of seven, so they remove the unreachable G
/// by themselves. Their divergent configuration then includes all the real cluster's voters, possibly at a higher log
/// index than the real configuration.
enum StalledShrinkStep {
  /// Two of the three final voters are partitioned, so that the change cannot complete. They are never rolled back.
  case isCutOff(cut: Int)
  /// The change has been requested, and the cluster metadata is reaching the other nodes.
  case isRecorded(cut: Int)
  /// The disks have been copied and the partition is healed, so the change can complete.
  case goesOn
  /// The change is complete. The two final voters that are not rolled back get time to compact their logs, and are then
  /// restarted. That discards their old Raft configurations, which list the removed nodes.
  case isForgotten
}

extension World {
  func beginShrinking(_ known: Relapse) {
    let kept = known.oldVoters.filter { !known.restored.contains($0) }
    note("\(names(kept)) are partitioned, so that the next membership change stalls")
    let cut = network.cut(World.between(kept, others(than: kept)), .partition)
    enter(.waits(.isCutOff(cut: cut)), for: plan.timing.electionMax * 3)
  }

  func continueShrinking(_ known: Relapse, _ step: StalledShrinkStep, isOver: Bool) {
    switch step {
    case .goesOn where steer(to: known.oldVoters): enter(.waits(.isForgotten), for: .seconds(3))
    case _ where !isOver: break
    case .isCutOff(let cut):
      want(known.oldVoters)
      enter(.waits(.isRecorded(cut: cut)), for: .milliseconds(1_500))
    case .isRecorded(let cut):
      relapse?.oldDisks = known.restored.map { nodes[$0].disk.copy() }
      network.mend(cut)
      enter(.waits(.goesOn), for: .seconds(15))
    case .goesOn: relapse = nil
    case .isForgotten:
      for node in known.oldVoters where !known.restored.contains(node) && nodes[node].isUp {
        count(.crash)
        crash(node, restartAfter: .milliseconds(1))
      }
      enter(.settles, for: plan.timing.electionMax * 2)
    }
  }

  func countChangeAmongCopies(_ known: Relapse) {
    let voters = genesis.groups.compactMap { nodes[known.restored[0]].replicas?.configuration(of: $0.group)?.incoming }
    if voters.contains(where: { $0.count < known.grown.count }) { count(.copiesChangedVoters) }
  }
}
