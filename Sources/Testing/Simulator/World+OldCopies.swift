import QuartetBase
import QuartetRaft
import QuartetReplica
import QuartetStorage
import QuartetWire

/// Disks that are put back to earlier copies, as a hypervisor's snapshot or a backup does it.
///
/// The bound: from the start of such a copy until it has caught up, nodes that are lost, put back, down, standing still or cut
/// off leave a majority of every set of voters in the ``RestoreBound``. Within it nothing that was acknowledged may be missing.
extension World {
  /// A node's disk as it was.
  struct Backup {
    let node: Int
    let disk: any NodeDisk
    /// By group: what its log held.
    let logs: [NodeLogs.Log]
    /// By group: who voted then.
    let voters: [[ReplicaID]]
    /// Where the machine's memory was copied as well.
    let process: FrozenProcess?
  }

  /// Restores as many of the backups together as the bound allows.
  func restoreBackup() {
    guard !backups.isEmpty else { return makeBackups() }
    var chosen: [Backup] = []
    for backup in backups {
      let node = backup.node
      guard survival.sound.contains(node), !(disks?.guardian.isDamaged(node) ?? false), !hasRot(node),
        mayHit(chosen.map(\.node) + [node])
      else { continue }
      // Copies from before a change of voters could elect each other, which only a ``Relapse`` can judge.
      if chosen.isEmpty || backup.voters == voters(knownTo: node) { chosen.append(backup) }
    }
    guard !chosen.isEmpty else { return }
    if chosen.count > 1 { count(.restoredTogether) }
    backups = []
    for backup in chosen { restore(backup) }
  }

  func restore(_ backup: Backup) {
    let node = backup.node
    note("\(nodes[node].id) is put back to an older copy\(backup.process == nil ? "" : ", with its memory")")
    count(backup.process == nil ? .restoredNode : .restoredMachine)
    if nodes[node].isUp { kill(node) }
    replaceDisk(of: node, with: backup.disk)
    observe(.replaced(node: node, by: backup.logs))
    nodes[node].isOldCopy = true
    nodes[node].frozen = backup.process
    returning.insert(node)
    missed[node] = genesis.groups.map { newestCommit($0.group) }
    queue.schedule(
      .restart(node: node), at: now + random.interval(.milliseconds(1), .milliseconds(random.oneIn(2) ? 60 : 2_000)))
    queue.schedule(.copyIsLookedAt(node: node), at: now + .milliseconds(20))
  }

  private func makeBackups() {
    let running = survival.sound.filter { node in
      nodes[node].isUp && !(disks?.guardian.isDamaged(node) ?? false) && !hasRot(node) && !returning.contains(node)
        && !isSoleVoter(node)
    }
    let chosen = shuffled(running).prefix(1 + random.below(3))
    for node in chosen {
      // Processes that go back together with their memory do not see it on each other's clocks.
      let process = node == chosen.first ? freeze(node) : nil
      note("a \(process == nil ? "backup" : "snapshot with its memory") of \(nodes[node].id) is made")
      let disk =
        (process == nil ? nil : nodes[node].disk as? MemoryNodeDisk)?.copyWithMemory() ?? nodes[node].disk.copy()
      backups.append(backup(of: node, on: disk, process: process))
    }
  }

  func backup(of node: Int, on disk: any NodeDisk, process: FrozenProcess? = nil) -> Backup {
    Backup(
      node: node, disk: disk, logs: genesis.groups.map { checks.facts.logs[node, $0.group] },
      voters: voters(knownTo: node), process: process)
  }

  private func voters(knownTo node: Int) -> [[ReplicaID]] {
    genesis.groups.compactMap { nodes[node].replicas?.configuration(of: $0.group) }.map { $0.incoming + $0.outgoing }
  }

  /// A copy from a time at which nobody else voted asks nobody.
  private func isSoleVoter(_ node: Int) -> Bool {
    genesis.groups.contains { group in
      nodes[node].replicas?.configuration(of: group.group).map { configuration in
        configuration.incoming.count == 1
          && configuration.member(on: nodes[node].id)?.replica == configuration.incoming[0]
      } ?? true
    }
  }

  /// Sees whether a copy has caught up wherever it is a member.
  func lookAtCopy(_ node: Int) {
    guard returning.contains(node) else { return }
    let isBack =
      nodes[node].isUp && !isUnaware(node)
      && genesis.groups.allSatisfy { group in
        !(nodes[node].replicas?.isCatchingUp(group.group) ?? true) || !isMember(nodes[node], group.group)
      } && hasWhatItMissed(node)
    guard isBack else { return queue.schedule(.copyIsLookedAt(node: node), at: now + .milliseconds(20)) }
    note("\(nodes[node].id) has caught up")
    returning.remove(node)
    observe(.caughtUp(node: node))
  }

  /// A copy that hears nobody takes itself for whole after a while, and is not.
  private func hasWhatItMissed(_ node: Int) -> Bool {
    let status = nodes[node].replicas?.groupStatus(at: reading(node)) ?? []
    return zip(genesis.groups, missed[node] ?? []).allSatisfy { group, commit in
      !isMember(nodes[node], group.group) || status.contains { $0.group == group.group && $0.commit >= commit.rawValue }
    }
  }

  // MARK: The bound

  /// Nodes that run, are what they promised to be, and hear each other.
  private var healthy: [Int] {
    var healthy = survival.sound.filter { node in
      nodes[node].isUp && nodes[node].pausedUntil == nil && !nodes[node].clock.isHalted && !returning.contains(node)
        && nodes[node].interruption == nil
    }
    // Drop the node with the most broken links until the rest are connected.
    while let worst = healthy.max(by: { cuts(of: $0, healthy) < cuts(of: $1, healthy) }), cuts(of: worst, healthy) > 0 {
      healthy.removeAll { $0 == worst }
    }
    return healthy
  }

  private func cuts(of node: Int, _ others: [Int]) -> Int {
    others.count { $0 != node && (network.isCut(from: node, to: $0) || network.isCut(from: $0, to: node)) }
  }

  private func mayHit(_ victims: [Int]) -> Bool {
    let left = healthy.filter { !victims.contains($0) && !hasRot($0) }
    return canServe(left) && keep(restoreBound, left)
  }

  /// Whether the copies that are catching up would be within this bound.
  func tolerates(_ bound: RestoreBound) -> Bool { returning.isEmpty || keep(bound, healthy) }

  private func keep(_ bound: RestoreBound, _ healthy: [Int]) -> Bool {
    genesis.groups.map(\.group).allSatisfy { group in
      let stores = healthy.filter { !isDamaged($0, group) }.map { administrator?.stores[$0] ?? founders[$0].store }
      return bound.voters(of: group, since: endedEra(of: group)).allSatisfy {
        $0.count(where: stores.contains) > $0.count / 2
      }
    }
  }

  /// While a copy is catching up, only as much goes wrong as the bound allows.
  func harmBesideCopies() {
    let victims = healthy.filter { mayHit([$0]) }
    guard !victims.isEmpty else { return }
    let node = victims[random.below(victims.count)]
    switch random.below(3) {
    case 0:
      count(.crash)
      crash(node, restartAfter: random.interval(.milliseconds(1), .milliseconds(2_500)))
    case 1:
      count(.pause)
      pause(node, for: random.interval(.milliseconds(10), .milliseconds(3_000)))
    default:
      note("\(nodes[node].id) is cut off")
      let cut = network.cut(World.between([node], others(than: [node])), .partition)
      queue.schedule(.mend(cut: cut), at: now + random.interval(.milliseconds(100), .milliseconds(6_000)))
    }
  }
}
