import QuartetBase
import QuartetClientCore
import QuartetModel
import QuartetRaft
import QuartetReplica
import QuartetSystem
import QuartetTestSupport
import QuartetTopology
import QuartetWire
import Testing

@testable import QuartetSimulator

/// Simulates `cluster/five-nodes.topology` with a node's default timeouts. One production client for each keyspace
/// writes every 20 ms.
struct FailoverRun {
  struct Failure: Error, CustomStringConvertible {
    let description: String
  }

  let world: World

  init(seed: UInt64) throws {
    let file = try TopologyFile(parsing: LocalFiles.text(of: ProjectFiles.root + "/cluster/five-nodes.topology"))
    let nodes = file.cluster.nodes
    let raft = try NodeConfiguration(parsing: #require(file.nodeSettings(of: nodes[0].id))).raft
    var timing = Timing(
      heartbeat: raft.heartbeat, electionMin: raft.electionMin, electionMax: raft.electionMax, drift: raft.maxDrift,
      trustsClock: raft.trustsClock)
    timing.slowDownWhenQuiet()
    let places = try nodes.enumerated().map { position, node in
      SimulatedTopology.Place(
        node: try #require(NodeID("node-\(position + 1)")), nation: node.nation, supplier: node.supplier.name)
    }
    let plan = FaultPlan(
      undisturbed: SimulatedTopology(places), timing: timing, clients: SimulatedTopology.keyspaces.count)
    world = try World(SimulationOptions(seed: seed, kept: []), plan: plan, onLine: nil)
    for client in world.clients.indices {
      // With a width of zero, a client makes no call of its own.
      world.clients[client].machine = world.newMachine(client, width: 0, isRoaming: false)
      world.tell(client, .started)
    }
    // Let leadership settle in each nation.
    _ = try write(for: .seconds(6))
  }

  /// Fails one leader, alone or with its supplier's other nodes. Returns the longest write pause of each keyspace that
  /// they led.
  func pauses(ofSupplier: Bool, after fault: (World, [Int]) -> Void) throws -> [Interval] {
    let leaders = world.clients.compactMap { world.leader(of: $0.group) }
    guard leaders.count == world.clients.count else { throw failure("a keyspace has no leader before the fault") }
    let leader = leaders[world.random.below(leaders.count)]
    let failed = ofSupplier ? world.plan.topology.nodes(of: world.nodes[leader].supplier) : [leader]
    let others = world.nodes.indices.filter { !failed.contains($0) }
    for client in world.homes.indices { world.homes[client] = others[client % others.count] }
    fault(world, failed)
    return zip(leaders, try write(for: .seconds(3))).filter { failed.contains($0.0) }.map(\.1)
  }

  /// Kills a node, and returns the time from its restart until it serves.
  func restartTime() throws -> Interval {
    let node = world.random.below(world.nodes.count)
    world.kill(node)
    _ = try write(for: .seconds(1))
    let begun = world.now
    world.restart(node)
    while world.nodes[node].replicas?.isReady(at: world.reading(node)) != true, world.now - begun < .seconds(30) {
      world.step()
    }
    return world.now - begun
  }

  /// Writes for at least `length`, and returns how long the slowest write of each client took. No write may fail.
  private func write(for length: Interval) throws -> [Interval] {
    let end = world.now + length
    var sent: [Int: Moment] = [:]
    var due = world.clients.map { _ in world.now }
    var longest = world.clients.map { _ in Interval.zero }
    var expected = world.checks.acknowledgedWrites
    while world.now < end || !sent.isEmpty {
      for client in world.clients.indices where world.clients[client].machine?.calls.isEmpty == true {
        if let moment = sent.removeValue(forKey: client) {
          longest[client] = max(longest[client], world.now - moment)
          due[client] = world.now + .milliseconds(20)
        }
        guard due[client] <= world.now, world.now < end else { continue }
        try beginWrite(of: client)
        sent[client] = world.now
        expected += 1
      }
      let next = world.now + .milliseconds(2)
      while world.now < next { world.step() }
    }
    if let violation = world.violation { throw failure(violation) }
    guard world.checks.acknowledgedWrites == expected else { throw failure("a write was not acknowledged") }
    return longest
  }

  private func failure(_ text: String) -> Failure { Failure(description: "seed \(world.options.seed): \(text)") }

  private func beginWrite(of client: Int) throws {
    let wish = world.workload.lastWrite(&world.random)
    let call = world.newCall(client, world.clients[client].group, wish)
    let asked = MachineClient.call(call, wish, keyspace: world.clients[client].keyspace, timeout: .seconds(30))
    world.clients[client].machine?.calls[call.id] = call
    world.tell(client, .call(CallID(call.id), try #require(asked)))
  }
}
