import QuartetBase
import QuartetClientCore
import QuartetWire
import Testing

@Suite("The wait before a relay or a second copy")
struct PatienceTests {
  /// Node 0 leads, and the client has written through it for some seconds.
  private func cluster(seed: Int, roundTrip: ClosedRange<Int64> = 3...15) -> FakeCluster {
    let cluster = FakeCluster(seed: UInt64(seed))
    cluster.roundTrip = (.milliseconds(roundTrip.lowerBound), .milliseconds(roundTrip.upperBound))
    for id in UInt64(9_000)..<9_020 {
      cluster.put(id)
      cluster.run(for: .milliseconds(500))
    }
    return cluster
  }

  @Test("On a fast path, a write is relayed after 150 ms and a read is asked elsewhere", arguments: 0..<20)
  func fastPath(seed: Int) {
    let cluster = cluster(seed: seed)
    cluster.servers[0].isFirewalled = true
    cluster.put(1)
    cluster.get(2, of: 9_000)
    cluster.run(for: .milliseconds(149))
    #expect(cluster.relays.isEmpty && cluster.reads.isEmpty)
    cluster.run(for: .milliseconds(20))
    #expect(cluster.reply(2) != nil && cluster.attempts[CallID(2)] == 2)
    cluster.run(for: .milliseconds(110))
    #expect(cluster.reply(1) != nil && cluster.executions(1) == 1)
  }

  @Test("Round trips of 60 ms and more open no relay and copy nothing", arguments: [55...65, 30...140])
  func slowPath(roundTrip: ClosedRange<Int64>) {
    for seed in 0..<5 {
      let cluster = cluster(seed: seed, roundTrip: roundTrip)
      for id in UInt64(1)...300 {
        id.isMultiple(of: 2) ? cluster.put(id) : cluster.get(id, of: 9_000)
        cluster.run(for: cluster.generator.interval(.zero, .milliseconds(400)))
      }
      cluster.run(for: .seconds(1))
      #expect(cluster.relays.isEmpty && (1...300).allSatisfy { cluster.attempts[CallID($0)] == 1 }, "seed \(seed)")
    }
  }

  @Test("A leader that answers probes gets no relay, however long its writes take")
  func slowCommits() {
    let cluster = cluster(seed: 1)
    cluster.servers[0].isCutOff = true
    cluster.put(1)
    cluster.run(for: .seconds(5))
    #expect(cluster.relays.isEmpty && cluster.reply(1) == nil)
  }

  @Test("After a pause of its own, a client gives its probe time to be answered")
  func ownPause() {
    let cluster = cluster(seed: 1)
    cluster.servers[0].isCutOff = true
    cluster.put(1)
    cluster.pauseClient(for: .milliseconds(300))
    cluster.run(for: .milliseconds(1))
    #expect(cluster.machine.view.responsiveNodes.contains("node-0"))
  }

  @Test("The first copy of a read still counts after a second was sent")
  func firstCopyCounts() {
    let cluster = cluster(seed: 1)
    for server in 1...2 { cluster.servers[server].hasStuckReaders = true }
    cluster.hang(0)
    cluster.get(1, of: 9_000)
    cluster.after(.milliseconds(450)) { $0.heal(0) }
    cluster.run(for: .milliseconds(480))
    #expect(cluster.reply(1)?.header.node == "node-0" && cluster.attempts[CallID(1)] == 2)
  }

  @Test("Early copies stop at a burst and a tenth of the calls")
  func budget() {
    let cluster = cluster(seed: 1)
    for server in 0...2 { cluster.servers[server].hasStuckReaders = true }
    for id in UInt64(1)...500 {
      cluster.get(id, of: 9_000, timeout: .milliseconds(400))
      cluster.run(for: .milliseconds(410))
      // The nodes never answer these reads, so only new connections clear them.
      if id.isMultiple(of: 2) { for server in 0...2 { cluster.links(of: server).forEach(cluster.breakLink) } }
      cluster.run(for: .milliseconds(200))
    }
    #expect((33...82).contains(cluster.reads.count - 500))
  }
}
