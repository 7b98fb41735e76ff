import QuartetBase
import QuartetClientCore
import Testing

struct DiallingTests {
  /// Five nodes with TLS, of which node 0 leads.
  private func cluster(seed: Int, addresses: Range<Int> = 0..<5, nation: String = "") -> FakeCluster {
    let cluster = FakeCluster(seed: UInt64(seed), nations: ["england", "england", "scotland", "wales", "ulster"]) {
      $0.addresses = addresses.map { "address-\($0)" }
      $0.handshakeTimeout = .seconds(15)
      $0.nation = nation
    }
    for server in 0..<5 { cluster.servers[server].handshakeTime = .milliseconds(20) }
    return cluster
  }

  @Test("A first write needs at most two connections, and the others follow once each, at different times")
  func start() {
    var firstNodes: Set<Int> = []
    var countsMidway: Set<Int> = []
    for seed in 0..<40 {
      let cluster = cluster(seed: seed)
      cluster.put(1)
      cluster.run(for: .milliseconds(160))
      #expect(cluster.reply(1) != nil && cluster.accepted.count <= 2)
      firstNodes.insert(cluster.accepted[0])
      cluster.run(for: .seconds(1))
      countsMidway.insert(cluster.accepted.count)
      cluster.run(for: .seconds(5))
      #expect(cluster.accepted.sorted() == [0, 1, 2, 3, 4])
    }
    #expect(firstNodes.count == 5 && countsMidway.count > 2)
  }

  @Test("Two faulty nodes delay a new client only briefly", arguments: ["down", "silent", "frozen"])
  func faultyNodes(_ fault: String) {
    for seed in 0..<40 {
      let cluster = cluster(seed: seed)
      for server in [3, 4] {
        cluster.servers[server].isUp = fault != "down"
        cluster.servers[server].isFirewalled = fault == "silent"
        cluster.servers[server].handshakeTime = .seconds(100)
      }
      cluster.put(1, timeout: .seconds(1))
      cluster.run(for: .milliseconds(fault == "frozen" ? 600 : 400))
      #expect(cluster.reply(1) != nil, "seed \(seed)")
    }
  }

  @Test("A slow handshake at a busy leader brings no redial, no relay, and few polls")
  func busyLeader() {
    let cluster = cluster(seed: 1, addresses: 1..<5)
    cluster.servers[0].handshakeTime = .seconds(8)
    cluster.servers[0].isBusy = true
    cluster.put(1)
    cluster.run(for: .milliseconds(8_300))
    #expect(cluster.reply(1) != nil && cluster.accepted.count == 2 && cluster.relays.isEmpty)
    #expect(cluster.mapRequests < 20)
  }

  @Test("A new client waits at a node that has shown that it is queuing")
  func allBusy() {
    let cluster = cluster(seed: 1)
    for server in 0..<5 {
      (cluster.servers[server].isBusy, cluster.servers[server].handshakeTime) = (true, .seconds(3))
    }
    cluster.put(1)
    cluster.run(for: .milliseconds(6_200))
    #expect(cluster.reply(1) != nil && cluster.accepted.count <= 2)
  }

  @Test("A handshake that stands still at a leader that is not busy brings a relay")
  func stalledHandshake() {
    let cluster = cluster(seed: 1, addresses: 1..<5)
    cluster.servers[0].handshakeTime = .seconds(100)
    cluster.put(1)
    cluster.run(for: .seconds(1))
    #expect(cluster.relays.count == 1)
  }

  @Test("After a network outage, a client reconnects as gently as a new one", arguments: 0..<10)
  func outage(seed: Int) {
    let cluster = cluster(seed: seed)
    cluster.run(for: .seconds(10))
    for server in 0..<5 {
      cluster.servers[server].isFirewalled = true
      cluster.servers[server].isBusy = true
      cluster.servers[server].handshakeTime = .milliseconds(250)
      cluster.links(of: server).forEach(cluster.breakLink)
    }
    cluster.run(for: .seconds(20))
    cluster.accepted = []
    for server in 0..<5 { cluster.servers[server].isFirewalled = false }
    cluster.put(1)
    cluster.run(for: .milliseconds(2_200))
    #expect(cluster.reply(1) != nil && cluster.accepted.count <= 2 && cluster.relays.isEmpty)
    cluster.run(for: .seconds(25))
    #expect(cluster.accepted.count <= 2, "background dials wait while the leader is busy")
    cluster.run(for: .seconds(35))
    #expect(cluster.accepted.sorted() == [0, 1, 2, 3, 4])
  }

  @Test("A client that knows only the leader follows a failover at once")
  func earlyFailover() {
    let cluster = cluster(seed: 1, addresses: 0..<1)
    cluster.servers[4].isBusy = true
    cluster.run(for: .milliseconds(100))
    cluster.hang(0)
    cluster.elect(2)
    cluster.put(1)
    cluster.run(for: .milliseconds(500))
    #expect(cluster.reply(1) != nil)
  }

  @Test("A client that cannot use the listed addresses finds the leader among its own", arguments: 0..<10)
  func behindNAT(seed: Int) {
    let cluster = cluster(seed: seed)
    for server in 0..<5 { cluster.servers[server].listed = "inside-\(server)" }
    cluster.put(1)
    cluster.run(for: .milliseconds(200))
    #expect(cluster.reply(1) != nil)
  }

  @Test("An open connection to a busy leader is still relayed when it falls silent")
  func silentWhileBusy() {
    let cluster = cluster(seed: 1)
    cluster.run(for: .seconds(10))
    cluster.servers[0].isBusy = true
    cluster.servers[0].isFirewalled = true
    cluster.put(1)
    cluster.run(for: .milliseconds(1_600))
    #expect(cluster.reply(1) != nil)
  }

  @Test("A new reader leaves a first node that knows no leader", arguments: 0..<20)
  func partitionedFirstNode(seed: Int) {
    let cluster = cluster(seed: seed, addresses: 4..<5)
    cluster.servers[4].isCutOff = true
    cluster.servers[4].leader = nil
    cluster.run(for: .milliseconds(130))
    cluster.get(1, of: 1)
    cluster.run(for: .milliseconds(30))
    #expect(cluster.reply(1) != nil)
  }

  @Test("A reader connects to its own nation next")
  func ownNation() {
    let cluster = cluster(seed: 1, addresses: 0..<1, nation: "wales")
    for id in UInt64(1)...3 {
      cluster.get(id, of: 1)
      cluster.run(for: .milliseconds(70))
    }
    #expect(cluster.reads.last?.server == 3 && cluster.accepted == [0, 3])
  }
}
