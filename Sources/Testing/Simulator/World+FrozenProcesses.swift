import QuartetBase
import QuartetRaft
import QuartetReplica
import QuartetWire

/// A process as a hypervisor's snapshot holds it, with its machine's memory.
struct FrozenProcess {
  let replicas: Replicas
  /// What its clock showed.
  let reading: Moment
  let links: [LinkID]
}

/// Machines that are put back to a snapshot with their memory. The process goes on with what it knew then, its links break
/// one after the other, and until it has met a peer it cannot know.
extension World {
  /// The process of a node as it is now; nil when it is not in a state to be copied: what a device is at would be lost.
  func freeze(_ node: Int) -> FrozenProcess? {
    let it = nodes[node]
    // A leader that trusts its clock answers by it before it has met anybody.
    guard plan.haltEvery != nil, plan.clocks.fastest == plan.clocks.slowest, it.disk is MemoryNodeDisk,
      let replicas = it.replicas, it.jobs == 0, !it.log.isBusy, it.log.queue.isEmpty, !it.state.isBusy,
      it.state.queue.isEmpty, it.pausedUntil == nil, it.interruption == nil, it.unfinished.isEmpty, !it.clock.isHalted,
      !it.receivesSnapshot,
      !it.sendsSnapshot, random.oneIn(2)
    else { return nil }
    return FrozenProcess(
      replicas: replicas, reading: reading(node),
      links: it.outbound.map(\.link.link) + it.inbound.keys.sorted { $0.rawValue < $1.rawValue })
  }

  /// Lets the process of a snapshot go on in place of the one that has just begun on its disk.
  func goOnFrozen(_ node: Int) {
    guard let process = nodes[node].frozen else { return }
    nodes[node].frozen = nil
    nodes[node].boot += 1
    nodes[node].clock = NodeClock(at: now, reading: process.reading)
    nodes[node].replicas = process.replicas
    nodes[node].staleStart = nodes[node].hello(to: nodes[node].id)?.bootCount
    for link in process.links {
      queue.schedule(
        .event(node: node, incarnation: nodes[node].incarnation, .linkClosed(link)),
        at: now + random.interval(.zero, .milliseconds(200)))
    }
  }

  /// Whether a process that was put back with its memory does not know it yet. Clients reach it once it does: the age
  /// that it tells of a stale answer is wrong until then.
  func isUnaware(_ node: Int) -> Bool {
    guard let start = nodes[node].staleStart else { return false }
    if nodes[node].hello(to: nodes[node].id)?.bootCount == start, !leadsAfterHealing(node) { return true }
    nodes[node].staleStart = nil
    return false
  }

  /// A process never finds out about a snapshot that is less than a second old. Clients must reach it if it leads.
  private func leadsAfterHealing(_ node: Int) -> Bool {
    guard let healed, now - healed > .seconds(3), core.contains(node) else { return false }
    return genesis.groups.contains { leader(of: $0.group) == node }
  }
}
