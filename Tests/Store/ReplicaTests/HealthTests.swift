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

  @Test("A peer of protocol 4 gets neither probes nor reports")
  func olderPeer() throws {
    let bench = try probing()
    bench.greet(3, versions: 1...4)
    run(bench, tenths: 15)
    #expect(lastReport(bench)?.unreachable == [Bench.nodes[1]])
    #expect(!bench.frames.contains { if case .health = $0.frame { $0.node == Bench.nodes[2] } else { false } })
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
