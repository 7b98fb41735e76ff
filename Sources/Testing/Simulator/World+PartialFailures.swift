import QuartetBase
import QuartetRaft
import QuartetReplica
import QuartetWire

/// The last phase of a simulation. After the cluster has recovered, one supplier suffers a permanent partial failure,
/// and clients must still be served.
extension World {
  /// The pause between rounds of client requests. It is long enough for leadership to return to a preferred node.
  private static let pauseBetweenRounds: Interval = .seconds(4)

  var mayFailPartially: Bool { FaultKind.clientPortsClosed.occurs(in: options.profile) }

  /// Starts the next round of client writes and reads under the partial failure. Returns false if no round is left.
  func continuePartialFailure() -> Bool {
    let pause = partialFailure == nil ? Interval.zero : World.pauseBetweenRounds
    if partialFailure == nil { beginPartialFailure() }
    guard let rounds = partialFailure?.roundsLeft, rounds > 0 else { return false }
    partialFailure?.roundsLeft = rounds - 1
    lastRoundBegan = lived + pause
    writtenAtEnd = []
    checks.finished = []
    for position in clients.indices {
      clients[position].hasReadAll = false
      queue.schedule(.clientActs(client: position), at: now + pause + thinkTime())
    }
    return true
  }

  private func beginPartialFailure() {
    // Deaf nodes of two suppliers report all others as unreachable. Verdicts against a majority then move no leader.
    let heard = everyone.filter {
      !core.contains($0) && nodes[$0].isUp && nodes[$0].pausedUntil == nil && !network.isCut(from: $0, to: core[0])
    }
    guard Set(heard.map { nodes[$0].supplier }).count < 2 else { return }
    guard mayFailPartially, let victims = drawSupplierToFail() else { return }
    let kind = PartialFailure.Kind(&random)
    partialFailure = PartialFailure(kind: kind, nodes: victims)
    note("\(names(victims)) suffer a permanent partial failure: \(kind)")
    count(kind.fault)
    core.removeAll(where: victims.contains)
    for client in homes.indices where victims.contains(homes[client]) {
      homes[client] = core[random.below(core.count)]
    }
    for node in victims {
      if kind == .slow { slowDown(node) }
      if kind == .stuck(.reactor) { pauseForGood(node) }
    }
  }

  /// Picks a supplier that leads a keyspace, and returns its nodes. The remaining nodes must form a quorum and span at
  /// least two suppliers.
  private func drawSupplierToFail() -> [Int]? {
    for leader in shuffled(clients.compactMap { self.leader(of: $0.group) }) {
      let others = core.filter { nodes[$0].supplier != nodes[leader].supplier }
      // The members refuse a node that was removed, so its reports reach nobody.
      let reporting = others.filter { node in genesis.groups.contains { isMember(nodes[node], $0.group) } }
      guard Set(reporting.map { nodes[$0].supplier }).count >= 2, suffice(others) else { continue }
      return core.filter { !others.contains($0) }
    }
    return nil
  }

  private func slowDown(_ node: Int) {
    nodes[node].diskFactor = Interval.seconds(3).nanoseconds / plan.fsyncMax.nanoseconds
    for other in core { network.strain(Pair(from: node, to: other), extra: plan.timing.heartbeat) }
  }

  func isStuck(_ thread: PartialFailure.Thread, of node: Int) -> Bool {
    partialFailure?.blocks(thread, of: node) == true
  }

  /// Simulates a health probe of another node's client port. A blocked probe gets no answer, and times out.
  func send(_ probe: ClientProbe, from node: Int) {
    guard let target = plan.topology.position(of: probe.node), nodes[target].isUp, nodes[target].pausedUntil == nil,
      let there = network.way(from: node, to: target, random: &random),
      let back = network.way(from: target, to: node, random: &random)
    else { return }
    if let failure = partialFailure,
      failure.closesClientPort(of: target) || failure.dropsLargeRequests(from: node, to: target)
    {
      return
    }
    let passed = Happening.event(node: node, incarnation: nodes[node].incarnation, .probed(probe, failure: nil))
    queue.schedule(passed, at: now + there + back)
  }

  /// Whether a request to the client port of `node` is lost.
  func loses(_ request: ClientRequest.Body, ofClient position: Int, to node: Int) -> Bool {
    guard let failure = partialFailure else { return false }
    return failure.closesClientPort(of: node) || failure.drops(request, from: homes[position], to: node)
  }
}
