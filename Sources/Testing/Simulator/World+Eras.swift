import QuartetBase
import QuartetRaft
import QuartetReplica
import QuartetWire

/// How far a leader is in opening an era.
enum EraStep: CaseIterable {
  case stamped, committed, campaigning, elected

  init?(_ replica: ReplicaInspection) {
    switch replica.role {
    case .leader where replica.configuration.era > replica.term.era:
      self = replica.commit < replica.configurationIndex ? .stamped : .committed
    case .candidate, .leader:
      guard let committed = replica.committed, committed.term.era < replica.term.era else { return nil }
      self = replica.role == .leader ? .elected : .campaigning
    default: return nil
    }
  }

  fileprivate var probe: Probe {
    switch self {
    case .stamped: .killedAfterStamp
    case .committed: .killedAfterStampCommitted
    case .campaigning: .killedInEraCampaign
    case .elected: .killedBeforeEraCommitted
    }
  }
}

/// Ends membership changes where no control rows do, and kills leaders that open an era.
extension World {
  /// The number of the group's last membership change that has ended.
  func endedEra(of group: GroupID) -> UInt32 { checks.facts.committed(group).entries.last?.term.era ?? 0 }

  func needsStamp(_ group: GroupID) -> Bool { restoreBound.voters(of: group, since: endedEra(of: group)).count > 1 }

  /// It runs seldom, so that many faults and further changes fall between a change and its stamp.
  func stampChanges() {
    guard !isHealing else { return }
    queue.schedule(.stampsAreDue, at: now + .seconds(2))
    guard duel == nil, !isHeld else { return }
    for slot in genesis.groups.indices { stamp(slot) }
  }

  func stamp(_ slot: Int) {
    let group = genesis.groups[slot].group
    guard needsStamp(group), let leader = leader(of: group), nodes[leader].pausedUntil == nil,
      let present = nodes[leader].replicas?.configuration(of: group), !present.isJoint,
      present.era == endedEra(of: group)
    else { return }
    arrive(leader, .changeMembership(group, present.with(era: present.era + 1)))
  }

  func huntEra() { huntedEraStep = EraStep.allCases[random.below(EraStep.allCases.count)] }

  func aimAtEra(_ node: Int, _ slot: Int, _ replica: ReplicaInspection) {
    guard let step = huntedEraStep, EraStep(replica) == step else { return }
    // The delay decides whether the step is on the leader's disk.
    queue.schedule(.strikeEra(node: node, slot: slot), at: now + random.interval(.zero, plan.fsyncMax))
  }

  func strikeEra(_ node: Int, _ slot: Int) {
    guard !isHealing, !isHeld, let step = huntedEraStep, slot < nodes[node].pulses.count,
      nodes[node].inspection(of: slot).flatMap(EraStep.init) == step
    else { return }
    note("\(nodes[node].id) is killed while it opens an era of '\(genesis.groups[slot].keyspace)': \(step)")
    count(.changeInterrupted)
    meet(step.probe)
    crash(node, restartAfter: random.interval(.milliseconds(1), plan.timing.electionMax * 4))
    // Sometimes its successor is killed too.
    if random.oneIn(3) { huntEra() } else { huntedEraStep = nil }
  }
}
