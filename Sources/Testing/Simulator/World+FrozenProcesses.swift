import QuartetBase
import QuartetRaft
import QuartetReplica
import QuartetWire

/// A node's in-memory state, as captured by a VM snapshot.
struct FrozenProcess {
  let replicas: Replicas
  /// The node's monotonic clock when the snapshot was taken.
  let reading: Moment
  let links: [LinkID]
}

/// Simulates machines that are rolled back to a VM snapshot that includes memory. The process resumes with its old
/// state, and its connections then break one by one. It cannot detect the rollback until it connects to a peer.
extension World {
  /// Captures a node's in-memory state. Returns nil at random, and whenever the node cannot be captured, for example
  /// because I/O in progress would be lost.
  func freeze(_ node: Int) -> FrozenProcess? {
    let it = nodes[node]
    // Skip simulations in which leaders rely on their clocks. A rolled-back leader would answer reads by its old clock
    // before it had contacted any peer.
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

  /// If the node was rolled back with its memory, replaces its newly started process with the captured one.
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

  /// Returns true if the node was rolled back with its memory and has not detected that yet. Clients are kept away from
  /// it meanwhile, because it would report the wrong age for stale reads.
  func isUnaware(_ node: Int) -> Bool {
    guard let start = nodes[node].staleStart else { return false }
    if nodes[node].hello(to: nodes[node].id)?.bootCount == start, !leadsAfterHealing(node) { return true }
    nodes[node].staleStart = nil
    return false
  }

  /// Returns true if the node leads a group more than three seconds after the faults ended.
  ///
  /// Clients normally avoid a node until it has detected its rollback. But a rollback of under a second is never
  /// detected, so without this exception they could be kept from the leader for ever.
  private func leadsAfterHealing(_ node: Int) -> Bool {
    guard let healed, now - healed > .seconds(3), core.contains(node) else { return false }
    return genesis.groups.contains { leader(of: $0.group) == node }
  }
}
