import QuartetBase
import QuartetRaft
import QuartetWire
import Testing

@testable import QuartetReplica

@Suite struct HealthTests {
  private let accusation = HealthReport(unreachable: [Bench.nodes[0]])

  private func ownFitness(_ bench: Bench) -> Fitness { bench.replicas.groups[0].raft.fitness[ReplicaID(1)] ?? .fit }

  private func lastReport(_ bench: Bench) -> HealthReport? {
    bench.frames.compactMap { if case .health(let report) = $0.frame { report } else { nil } }.last
  }

  private func probing() throws -> Bench {
    let bench = try Bench()
    bench.replicas.configuration.nodes = bench.genesis.nodes
    return bench
  }

  /// Lets time pass while only these nodes answer probes.
  private func run(_ bench: Bench, tenths: Int, answering: [Int] = []) {
    for _ in 0..<tenths {
      bench.wait(.milliseconds(100))
      for probe in bench.probes where answering.contains(where: { Bench.nodes[$0] == probe.node }) {
        bench.feed(.probed(probe, failure: nil))
      }
      bench.probes = []
    }
  }

  @Test("Reports count by supplier", arguments: [("S3", Fitness.failing), ("S2", .fit), ("s2", .fit)])
  func bySupplier(_ third: String, _ expected: Fitness) throws {
    let bench = try Bench(suppliers: ["S1", "S2", third])
    for peer in UInt64(2)...3 { bench.feed(.received(LinkID(peer), .health(accusation))) }
    run(bench, tenths: 1)
    #expect(ownFitness(bench) == expected)
  }

  @Test("Reports expire, and the node is fit ten seconds later")
  func probation() throws {
    let bench = try Bench()
    for peer in UInt64(2)...3 { bench.feed(.received(LinkID(peer), .health(accusation))) }
    run(bench, tenths: 110)
    #expect(ownFitness(bench) == .recovering)
    run(bench, tenths: 15)
    #expect(ownFitness(bench) == .fit)
  }

  @Test("A silent client port is reported until it answers")
  func reports() throws {
    let bench = try probing()
    run(bench, tenths: 15, answering: [1])
    #expect(lastReport(bench)?.unreachable == [Bench.nodes[2]])
    run(bench, tenths: 15, answering: [1, 2])
    #expect(lastReport(bench) == HealthReport())
  }

  @Test("A node that reaches nobody fails once one other supplier agrees")
  func ownReport() throws {
    let bench = try probing()
    run(bench, tenths: 15)
    #expect(ownFitness(bench) == .fit)
    bench.feed(.received(LinkID(2), .health(accusation)))
    run(bench, tenths: 1)
    #expect(ownFitness(bench) == .failing)
  }

  @Test("Probes that pass late give a warning, which ends with the fault")
  func lateEchoes() throws {
    let bench = try probing()
    for _ in 0..<15 {
      for _ in 0..<2 { bench.wait(.milliseconds(100)) }
      run(bench, tenths: 1, answering: [1, 2])
    }
    #expect(bench.replicas.healthWarnings.count == 1 && lastReport(bench) == nil)
    run(bench, tenths: 250, answering: [1, 2])
    #expect(bench.replicas.healthWarnings.isEmpty)
  }

  @Test("A process that was paused blames nobody for it")
  func pause() throws {
    let bench = try probing()
    bench.wait(.milliseconds(100))
    bench.wait(.seconds(30))
    #expect(bench.probes.count == 2 && lastReport(bench) == nil)
  }

  @Test("A node that does not apply committed entries fails by its own word")
  func stall() throws {
    let bench = try Bench()
    bench.tellsLog = false
    bench.receive(from: 2, term: 2, bench.append(bench.entries(through: 3), commit: 3))
    run(bench, tenths: 15)
    #expect(lastReport(bench)?.isStalled == true && ownFitness(bench) == .failing)
    bench.tellLog()
    run(bench, tenths: 1)
    #expect(lastReport(bench) == HealthReport())
  }

  @Test("Failed probes mean failed writes only while no client gets through")
  func clientsGetThrough() throws {
    let bench = try Bench()
    for _ in 0..<6 {
      for peer in UInt64(2)...3 { bench.feed(.received(LinkID(peer), .health(accusation))) }
      run(bench, tenths: 10)
    }
    #expect(bench.replicas.measuredWriteFailure(0, leader: Bench.nodes[0], at: bench.now) != nil)
    bench.feed(.client(ClientToken(connection: 1, number: 1), .cluster))
    #expect(bench.replicas.measuredWriteFailure(0, leader: Bench.nodes[0], at: bench.now) == nil)
  }

  @Test(
    "A late handshake is excused only while the node is busy and echoes on the open connection",
    arguments: [true, false], [true, false])
  func busy(isBusy: Bool, echoes: Bool) throws {
    let bench = try probing()
    run(bench, tenths: 5, answering: [1, 2])
    for _ in 0..<155 {
      bench.feed(.received(LinkID(2), .health(HealthReport(isBusy: isBusy))))
      bench.wait(.milliseconds(100))
      for probe in bench.probes where probe.node != Bench.nodes[1] || (echoes && !probe.needsNewConnection) {
        bench.feed(.probed(probe, failure: nil))
      }
      bench.probes = []
    }
    #expect(lastReport(bench)?.unreachable == (isBusy && echoes ? nil : [Bench.nodes[1]]))
    #expect(bench.replicas.busyNodes == (isBusy ? ["scotland-1"] : []))
  }

  @Test(
    "A fault that affects only new connections is reported within 16 s, whenever it begins",
    arguments: [5, 70, 139, 145])
  func newConnectionsOnly(tenthsBefore: Int) throws {
    let bench = try probing()
    run(bench, tenths: tenthsBefore, answering: [1, 2])
    var handshakes = 0
    for _ in 0..<160 {
      bench.wait(.milliseconds(100))
      handshakes += bench.probes.count { $0.node == Bench.nodes[2] && $0.needsNewConnection }
      for probe in bench.probes where probe.node != Bench.nodes[1] || !probe.needsNewConnection {
        bench.feed(.probed(probe, failure: nil))
      }
      bench.probes = []
    }
    #expect(lastReport(bench)?.unreachable == [Bench.nodes[1]])
    #expect((1...2).contains(handshakes))
  }

  @Test("After an outage, a busy node that accepts the connection passes for ten seconds without an echo")
  func busyAfterOutage() throws {
    let bench = try probing()
    run(bench, tenths: 30, answering: [2])
    var isReported: [Bool] = []
    for _ in 0..<150 {
      bench.feed(.received(LinkID(2), .health(HealthReport(isBusy: true))))
      bench.wait(.milliseconds(100))
      for probe in bench.probes { bench.replicas.noteAccepted(probe) }
      isReported.append(lastReport(bench)?.unreachable.contains(Bench.nodes[1]) == true)
    }
    #expect(isReported[0] && !isReported[30..<100].contains(true) && isReported[100...].contains(true))
  }

  @Test(
    "A node that cannot take clients reports itself, and says why", arguments: ClientPortState.ClientPortFault.allCases)
  func obstacle(_ obstacle: ClientPortState.ClientPortFault) throws {
    let bench = try Bench()
    bench.replicas.clientPort = ClientPortState(obstacle: obstacle)
    run(bench, tenths: 1)
    let isFull = obstacle == .connectionLimit
    #expect(lastReport(bench) == HealthReport(isStalled: !isFull, isFull: isFull))
    #expect(ownFitness(bench) == (isFull ? .atCapacity : .failing))
    #expect(bench.replicas.healthWarnings == ["cannot take new clients: \(obstacle.text)"])
  }

  @Test("A full peer is named, and counts as full for twice as long each time that it fills")
  func loadFollowsLeader() throws {
    let bench = try Bench()
    for seconds in [5, 10, 20] {
      bench.feed(.received(LinkID(2), .health(HealthReport(isFull: true))))
      run(bench, tenths: 1)
      #expect(bench.replicas.healthWarnings.map { $0.hasPrefix("scotland-1 cannot take new clients") } == [true])
      bench.feed(.received(LinkID(2), .health(HealthReport())))
      run(bench, tenths: seconds * 10 - 2)
      #expect(bench.replicas.groups[0].raft.fitness == [ReplicaID(2): .atCapacity])
      run(bench, tenths: 4)
      #expect(bench.replicas.groups[0].raft.fitness.isEmpty)
    }
  }

  @Test("Closed client ports between all nodes give one warning, and fail neither a node nor its writes")
  func networkFault() throws {
    let bench = try probing()
    for _ in 0..<8 {
      for peer in UInt64(2)...3 { bench.feed(.received(LinkID(peer), .health(HealthReport(unreachable: Bench.nodes)))) }
      run(bench, tenths: 10)
    }
    #expect(bench.replicas.groups[0].raft.fitness.isEmpty && bench.replicas.healthWarnings.count == 1)
    #expect(bench.replicas.healthWarnings(silentPeers: Bench.nodes.dropFirst().map(\.name)).isEmpty)
    #expect(bench.replicas.measuredWriteFailure(0, leader: Bench.nodes[0], at: bench.now) == nil)
  }

  @Test("A backlog counts by its age, although entries are applied")
  func backlog() {
    var timer = StallTimer()
    for step in UInt64(0)..<200 {
      timer.observe(LogIndex(step), goal: LogIndex(step + 50), after: .milliseconds(100))
      if step > 50 { #expect(timer.duration > .seconds(4)) }
    }
  }

  @Test("Clients are relayed only to a leader that was just heard")
  func relayTargets() throws {
    let bench = try Bench()
    bench.receive(from: 2, term: 2, bench.append(bench.entries(through: 2), commit: 2))
    #expect(Bench.nodes.map { bench.replicas.mayRelay(to: $0, at: bench.now) } == [false, true, false])
    #expect(!bench.replicas.mayRelay(to: Bench.nodes[1], at: bench.now + .milliseconds(300)))
  }
}
