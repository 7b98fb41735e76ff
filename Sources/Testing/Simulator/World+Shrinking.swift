import QuartetBase
import QuartetRaft
import QuartetReplica
import QuartetWire

/// The part of a ``Relapse`` in which seven voters become three, and the backups are made while that change waits.
///
/// Four nodes are restored, and one of them is among the three. The copies have rows that want the change. So they drop
/// the seventh voter by themselves, and have a configuration that keeps all of today's voters, perhaps at a higher index.
enum Shrinking {
  /// The two voters that are not restored are cut off, so that the change cannot end.
  case isCutOff(cut: Int)
  /// The rows reach the other nodes.
  case isRecorded(cut: Int)
  case goesOn
  /// The two voters cut their logs and restart, and so forget who was removed.
  case isForgotten
}

extension World {
  func beginShrinking(_ known: Relapse) {
    let kept = known.oldVoters.filter { !known.restored.contains($0) }
    note("\(names(kept)) are cut off, so that a change of members will wait")
    let cut = network.cut(World.between(kept, others(than: kept)), .partition)
    enter(.waits(.isCutOff(cut: cut)), for: plan.timing.electionMax * 3)
  }

  func continueShrinking(_ known: Relapse, _ step: Shrinking, isOver: Bool) {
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
