import QuartetBase
import QuartetRaft
import QuartetReplica
import QuartetWire

/// The steps by which a leader completes a membership change and starts a new era (the high bits of the Raft term).
///
/// It appends a configuration stamped with the new era, commits that, campaigns in the era, and is elected.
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

/// Simulates the last step of a membership change, in which the leader starts a new era, and kills leaders during that
/// step. If the simulation has no cluster metadata to trigger the step, the simulator proposes it directly.
extension World {
  /// Returns the era of the group's last committed entry, which is the number of its last completed membership change.
  func endedEra(of group: GroupID) -> UInt32 { checks.facts.committed(group).entries.last?.term.era ?? 0 }

  func needsStamp(_ group: GroupID) -> Bool { restoreBound.voters(of: group, since: endedEra(of: group)).count > 1 }

  /// Completes pending membership changes by proposing configurations stamped with the next era. This runs only every
  /// two seconds, so that many faults and further changes occur before a change completes.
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

  func chooseEraStepToInterrupt() { huntedEraStep = EraStep.allCases[random.below(EraStep.allCases.count)] }

  func aimAtEra(_ node: Int, _ slot: Int, _ replica: ReplicaInspection) {
    guard let step = huntedEraStep, EraStep(replica) == step else { return }
    // Kill the leader after a random delay, so that this step may or may not have reached its disk.
    queue.schedule(.strikeEra(node: node, slot: slot), at: now + random.interval(.zero, plan.fsyncMax))
  }

  func strikeEra(_ node: Int, _ slot: Int) {
    guard !isHealing, !isHeld, let step = huntedEraStep, slot < nodes[node].pulses.count,
      nodes[node].inspection(of: slot).flatMap(EraStep.init) == step
    else { return }
    note("\(nodes[node].id) is killed while starting a new era in '\(genesis.groups[slot].keyspace)', at step \(step)")
    count(.changeInterrupted)
    meet(step.probe)
    crash(node, restartAfter: random.interval(.milliseconds(1), plan.timing.electionMax * 4))
    // Sometimes kill the next leader too.
    if random.oneIn(3) { chooseEraStepToInterrupt() } else { huntedEraStep = nil }
  }
}
