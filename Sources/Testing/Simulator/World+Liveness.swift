import QuartetBase
import QuartetModel
import QuartetRaft
import QuartetReplica
import QuartetWire

/// The end of a world: some of it is healed, enough of it to serve, and must come right; the rest stays as it is.
extension World {
  /// What becomes of a node that is not healed.
  private enum Fate: CaseIterable {
    case down, paused, cut, mute, deaf
  }

  /// From here on nothing goes wrong any more with the nodes of the core.
  func heal() {
    endRelapse()
    core = drawCore()
    healed = now
    note("healed: \(names(core))")
    network.heal()
    network.weather = SimulatedNetwork.Weather()
    quietUntil = .zero
    ceaseHunting()
    healDisks()
    for node in nodes.indices {
      nodes[node].diskFactor = 1
      nodes[node].isLow = false
      giveSpace(node)
      nodes[node].interruption = nil
    }
    for node in core { revive(node) }
    let left = nodes.indices.filter { !core.contains($0) }
    if let successor = left.first(where: { nodes[$0].isUp && random.oneIn(2) }) { handOver(to: successor) }
    for node in left { leave(node) }
    decideDifferences()
    // Whoever stood beside a node that is cut off goes to another.
    for client in homes.indices where !core.contains(homes[client]) { homes[client] = core[random.below(core.count)] }
  }

  func revive(_ node: Int) {
    if nodes[node].clock.isHalted { nodes[node].clock.run(rate: 0, at: now) }
    if nodes[node].pausedUntil != nil {
      queue.schedule(.resume(node: node, incarnation: nodes[node].incarnation), at: now)
    }
    if !nodes[node].isUp { queue.schedule(.restart(node: node), at: now) }
  }

  /// Whether `nodes` can make leaders of every group, and be made whole by them.
  func suffice(_ nodes: [Int]) -> Bool { canServe(nodes.filter { !hasRot($0) && !returning.contains($0) }) }

  /// Enough nodes for every group, and seldom more than that: often those that are left when a nation or a supplier is gone.
  private func drawCore() -> [Int] {
    if administrator != nil { return Array(everyone) }
    var core = survival.sound
    // To tell which of two replicas is right takes a majority that can be caught up without either's state: it may need
    // everybody.
    guard !random.oneIn(4), diverged.isEmpty else { return core }
    // A partial failure needs a supplier to spare.
    if mayFailPartially, options.seed % 3 == 0 { return core }
    let topology = plan.topology
    let domain =
      switch random.below(3) {
      case 0: topology.nodes(in: topology.nations[random.below(topology.nations.count)])
      case 1: topology.nodes(of: topology.suppliers[random.below(topology.suppliers.count)])
      default: [] as [Int]
      }
    let left = core.filter { !domain.contains($0) }
    if suffice(left) { core = left }
    let thrift = 1 + random.below(3)
    for node in shuffled(core) where random.oneIn(thrift) {
      let left = core.filter { $0 != node }
      if suffice(left) { core = left }
    }
    return core
  }

  private func leave(_ node: Int) {
    let fate = survival.lost.contains(node) ? .down : Fate.allCases[random.below(Fate.allCases.count)]
    note("\(nodes[node].id) is left \(fate)")
    let outward = core.map { Pair(from: node, to: $0) }
    let inward = core.map { Pair(from: $0, to: node) }
    switch fate {
    case .down: if nodes[node].isUp { kill(node) }
    case .paused: pauseForGood(node)
    case .cut: _ = network.cut(outward + inward, .partition)
    case .mute: _ = network.cut(outward, .oneWayPartition)
    case .deaf: _ = network.cut(inward, .oneWayPartition)
    }
  }

  func pauseForGood(_ node: Int) {
    guard nodes[node].isUp else { return }
    if nodes[node].pausedUntil == nil { nodes[node].pausedAt = reading(node) }
    nodes[node].pausedUntil = .never
  }

  /// Whether a node takes part in what must come right, or might.
  func isLeft(_ node: Int) -> Bool { isHealing && !core.contains(node) }

  // MARK: What must come right

  /// What a client does at the end: one write to each group by somebody, one read of everything by each; then it rests.
  func lastWish(_ position: Int, _ group: GroupID) -> Wish? {
    guard writtenAtEnd.contains(clients[position].keyspace) else {
      // A session is opened first.
      if clients[position].machine != nil || clients[position].session != 0 {
        writtenAtEnd.insert(clients[position].keyspace)
      }
      return workload.lastWrite(&random)
    }
    guard !clients[position].hasReadAll else {
      checks.finished.insert(position)
      return nil
    }
    clients[position].hasReadAll = true
    return workload.lastRead()
  }

  /// A client has an answer at the end that is not the one that it wants.
  func asksAgainAtEnd(_ call: ClientCall) {
    guard isHealing else { return }
    if call.isRead { clients[call.client].hasReadAll = false } else { writtenAtEnd.remove(clients[call.client].keyspace) }
  }

  /// Everything is answered, every group was written to and every key read once more, and all replicas of the core are
  /// equal.
  var hasComeRight: Bool { whatIsMissing.isEmpty }

  /// Whether a node belongs to a group, as the group's leader has it.
  func isMember(_ node: SimulatedNode, _ group: GroupID) -> Bool {
    guard let leader = leader(of: group) else { return true }
    return nodes[leader].replicas?.configuration(of: group)?.member(on: node.id) != nil
  }

  var whatIsMissing: String {
    if case let change = unfinishedChange, !change.isEmpty { return change }
    if case let watching = unfinishedWatching, !watching.isEmpty { return watching }
    if administrator?.lost.isEmpty == false { return "a configuration names a lost store" }
    for client in clients where !client.isIdle || !checks.finished.contains(client.position) {
      return "client \(client.position) has no answer"
    }
    for (slot, group) in genesis.groups.enumerated() {
      var first: (applied: UInt64, chain: Digest, set: Digest)?
      guard let leader = leader(of: group.group), core.contains(leader) || partialFailure?.nodes.contains(leader) == true
      else { return "nobody leads '\(group.keyspace)'" }
      if nodes[leader].replicas?.configuration(of: group.group)?.isJoint ?? false {
        return "'\(group.keyspace)' is between two configurations"
      }
      for node in core.map({ nodes[$0] }) where isMember(node, group.group) && !survival.lost.contains(node.position) {
        guard let replicas = node.replicas else { return "\(node.id) is down" }
        guard let header = replicas.stateInService(slot), !isRotten(node.position, group.group) else {
          return "\(node.id) is not rebuilt in '\(group.keyspace)'"
        }
        // A group that nobody asks may be led late, and its replicas are equal before that too.
        guard header.applied >= checks.facts.committed(group.group).last.rawValue else {
          return "\(node.id) has applied \(header.applied) of what is committed in '\(group.keyspace)'"
        }
        let state = (header.applied, header.chainHead, header.setHash)
        guard let known = first else {
          first = state
          continue
        }
        if known.applied != state.0 { return "\(node.id) has applied \(state.0) of '\(group.keyspace)', another \(known.applied)" }
        if known.chain != state.1 || known.set != state.2 { return "\(node.id) differs at \(state.0) of '\(group.keyspace)'" }
      }
    }
    return ""
  }
}
