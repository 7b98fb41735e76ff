import QuartetBase
import QuartetModel
import QuartetRaft
import QuartetReplica
import QuartetWire

/// A simulation phase between the faults and full recovery, in which only a minimal quorum of voters works. That quorum
/// must serve every keyspace.
struct BareMajority {
  let nodes: [Int]
  /// Nodes outside the quorum that respond, but whose disks hang. All remaining nodes are down.
  let hung: [Int]
  /// The deadline for acknowledging a write in every group, in elapsed simulated time (`World.lived`).
  let deadline: Interval
  /// The groups that have not acknowledged a write yet, as indexes into `genesis.groups`.
  var unserved: [Int]
}

extension World {
  static let bareMajorityConnection = World.noConnection - 2

  /// Stops a node for the last quarter of the fault phase, so that it misses membership changes and log compaction.
  func chooseLaggard() -> Bool {
    guard plan.healsBareMajority, laggard == nil, lived >= options.faultyTime * 3 / 4,
      let node = shuffled(survival.sound).first(where: { nodes[$0].isUp && administrator?.wanted[$0] != nil })
    else { return false }
    note("\(nodes[node].id) is stopped until the minimal-quorum phase begins")
    count(.crash)
    kill(node)
    laggard = node
    return true
  }

  func isKeptDown(_ node: Int) -> Bool {
    bareMajority.map { !$0.nodes.contains(node) && !$0.hung.contains(node) } ?? (node == laggard)
  }

  /// Starts the ``BareMajority`` phase, if a lagging node was chosen for it. Returns true if the phase started.
  func beginBareMajority() -> Bool {
    guard laggard != nil else { return false }
    laggard = nil
    let majority = drawBareMajority()
    let rest = everyone.filter { !majority.contains($0) }
    let hung = random.oneIn(2) ? [] : rest.filter { _ in !random.oneIn(4) }
    note("only \(names(majority)) recover" + (hung.isEmpty ? "" : ", and the disks of \(names(hung)) hang"))
    bareMajority = BareMajority(
      nodes: majority, hung: hung, deadline: lived + .seconds(30), unserved: Array(genesis.groups.indices))
    network.weather = SimulatedNetwork.Weather()
    calmDown()
    for node in everyone {
      nodes[node].isLow = false
      if nodes[node].isUp, isKeptDown(node) || random.oneIn(2) { kill(node) }
      revive(node)
    }
    queue.schedule(.bareMajorityGoesOn, at: now)
    return true
  }

  /// Chooses a minimal set of nodes that includes the most outdated voter, and is a quorum in every configuration that
  /// may be current.
  private func drawBareMajority() -> [Int] {
    func entries(_ node: Int) -> UInt64 {
      genesis.groups.reduce(0) { $0 + checks.facts.logs.last(node, $1.group).rawValue }
    }
    var majority = survival.sound
    let outdated = majority.filter(survival.votesSomewhere).min { entries($0) < entries($1) }
    for node in shuffled(majority) where node != outdated {
      let fewer = majority.filter { $0 != node }
      if survival.suffice(fewer) { majority = fewer }
    }
    return majority
  }

  func continueBareMajority() {
    guard let known = bareMajority else { return }
    guard let waiting = known.unserved.first else {
      meet(.bareMajorityServed)
      if !known.hung.isEmpty { meet(.servedBesideHungDisks) }
      return endBareMajority()
    }
    // A membership change may have left these nodes without a quorum. That is no violation, because plain Raft would
    // stop too.
    guard survival.suffice(known.nodes) else {
      meet(.bareMajorityOutgrown)
      return endBareMajority()
    }
    guard lived < known.deadline else {
      let keyspace = genesis.groups[waiting].keyspace
      violation = violation ?? "bare majority: \(names(known.nodes)) acknowledged no write to '\(keyspace)' within 30 s"
      return
    }
    for slot in known.unserved {
      guard let leader = leader(of: genesis.groups[slot].group) else { continue }
      let command = Command(envelope: Envelope(), body: .transaction(Transaction(success: [])))
      let number = eventCount * UInt64(genesis.groups.count) + UInt64(slot)
      let token = ClientToken(connection: World.bareMajorityConnection, number: number)
      arrive(leader, .client(token, .propose(keyspace: genesis.groups[slot].keyspace, command: command.bytes)))
    }
    queue.schedule(.bareMajorityGoesOn, at: now + .milliseconds(250))
  }

  func bareMajorityReplied(_ reply: ClientReply) {
    guard case .applied = reply.body else { return }
    let slot = Int(reply.number) % genesis.groups.count
    bareMajority?.unserved.removeAll { $0 == slot }
  }

  private func endBareMajority() {
    bareMajority = nil
    lastRoundBegan = lived
    heal()
  }
}
