import QuartetBase
import QuartetRaft
import QuartetReplica
import QuartetStorage
import QuartetWire

/// Simulates disks that are rolled back to earlier copies, as by a VM snapshot or a backup.
///
/// No acknowledged write may be lost as long as faults stay within this bound: until the copy has caught up, a majority
/// of every set of voters in ``RestoreBound`` is healthy. A node is unhealthy if it has lost its data, or is rolled
/// back, down, paused or partitioned.
extension World {
  /// An earlier copy of a node's disk.
  struct Backup {
    let node: Int
    let disk: any NodeDisk
    /// Each group's Raft log at the time of the copy.
    let logs: [NodeLogs.Log]
    /// Each group's voters at the time of the copy.
    let voters: [[ReplicaID]]
    /// The process's in-memory state, if the copy includes memory.
    let process: FrozenProcess?
  }

  /// Rolls back as many nodes at once as ``RestoreBound`` allows. If there are no disk copies yet, it makes some
  /// instead.
  func restoreBackup() {
    guard !backups.isEmpty else { return makeBackups() }
    var chosen: [Backup] = []
    for backup in backups {
      let node = backup.node
      guard survival.sound.contains(node), !(disks?.guardian.isDamaged(node) ?? false), !hasRot(node),
        toleratesFailure(chosen.map(\.node) + [node])
      else { continue }
      // Roll back an additional node only if the voters have not changed since its disk was copied. Several nodes with
      // an outdated list of voters could elect their own leader, and only the ``Relapse`` scenario can check such a
      // split brain.
      if chosen.isEmpty || backup.voters == voters(knownTo: node) { chosen.append(backup) }
    }
    guard !chosen.isEmpty else { return }
    if chosen.count > 1 { count(.restoredTogether) }
    backups = []
    for backup in chosen { restore(backup) }
  }

  func restore(_ backup: Backup) {
    let node = backup.node
    note("\(nodes[node].id) is rolled back to an older disk copy\(backup.process == nil ? "" : ", with its memory")")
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
      // Capture the memory of at most one node. Processes that are rolled back together cannot detect it by comparing
      // their clocks.
      let process = node == chosen.first ? freeze(node) : nil
      note("a \(process == nil ? "backup" : "disk and memory snapshot") of \(nodes[node].id) is made")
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

  /// Returns true if the node is the only voter of some group. A copy from such a time is unsafe, because it would skip
  /// the rejoin protocol.
  private func isSoleVoter(_ node: Int) -> Bool {
    genesis.groups.contains { group in
      nodes[node].replicas?.configuration(of: group.group).map { configuration in
        configuration.incoming.count == 1
          && configuration.member(on: nodes[node].id)?.replica == configuration.incoming[0]
      } ?? true
    }
  }

  /// Checks whether a rolled-back node has caught up in all its groups, and schedules another check if not.
  func lookAtCopy(_ node: Int) {
    guard returning.contains(node) else { return }
    let isBack =
      nodes[node].isUp && !isUnaware(node)
      && genesis.groups.allSatisfy { group in
        !(nodes[node].replicas?.isCatchingUp(group.group) ?? true) || !isMember(nodes[node], group.group)
      } && hasRecoveredCommits(node)
    guard isBack else { return queue.schedule(.copyIsLookedAt(node: node), at: now + .milliseconds(20)) }
    note("\(nodes[node].id) has caught up")
    returning.remove(node)
    observe(.caughtUp(node: node))
  }

  /// Returns true if the node has committed everything that was committed before its rollback. Its own view is not
  /// enough: a node that reaches no peer eventually assumes that it is up to date.
  private func hasRecoveredCommits(_ node: Int) -> Bool {
    let status = nodes[node].replicas?.groupStatus(at: reading(node)) ?? []
    return zip(genesis.groups, missed[node] ?? []).allSatisfy { group, commit in
      !isMember(nodes[node], group.group) || status.contains { $0.group == group.group && $0.commit >= commit.rawValue }
    }
  }

  // MARK: Keeping faults within the tolerated bound

  /// The nodes that are running, have not lost or rolled back their data, and can all reach each other.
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

  private func toleratesFailure(_ victims: [Int]) -> Bool {
    let left = healthy.filter { !victims.contains($0) && !hasRot($0) }
    return canServe(left) && keep(restoreBound, left)
  }

  /// Returns true if no rolled-back node is catching up, or if healthy nodes are a majority of every voter set in
  /// `bound`.
  func tolerates(_ bound: RestoreBound) -> Bool { returning.isEmpty || keep(bound, healthy) }

  private func keep(_ bound: RestoreBound, _ healthy: [Int]) -> Bool {
    genesis.groups.map(\.group).allSatisfy { group in
      let stores = healthy.filter { !isDamaged($0, group) }.map { administrator?.stores[$0] ?? founders[$0].store }
      return bound.voters(of: group, since: endedEra(of: group)).allSatisfy {
        $0.count(where: stores.contains) > $0.count / 2
      }
    }
  }

  /// Crashes, pauses or partitions one more node while a rolled-back node catches up, if ``RestoreBound`` allows it.
  func harmBesideCopies() {
    let victims = healthy.filter { toleratesFailure([$0]) }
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
