import QuartetBase
import QuartetClientCore
import Testing

@Suite struct RelayTests {
  /// Node 0 leads, and the client has written through it.
  private func working(seed: UInt64 = 1) -> FakeCluster {
    let cluster = FakeCluster(seed: seed)
    cluster.put(1)
    cluster.run(for: .seconds(1))
    #expect(cluster.reply(1) != nil && cluster.relays.isEmpty)
    return cluster
  }

  @Test("A write that changes path is answered within a second, and has one effect", arguments: 0..<12)
  func exactlyOnce(_ delay: Int) {
    let cluster = working(seed: UInt64(delay))
    cluster.put(2)
    cluster.run(for: .milliseconds(Int64(delay)))
    cluster.servers[0].isFirewalled = true
    cluster.run(for: .seconds(1))
    #expect(cluster.reply(2) != nil && cluster.executions(2) == 1)
  }

  @Test("A new client is relayed too")
  func newClient() {
    let cluster = FakeCluster(seed: 1)
    cluster.servers[0].isFirewalled = true
    cluster.put(1)
    cluster.run(for: .milliseconds(600))
    #expect(cluster.reply(1) != nil)
  }

  @Test("A silent relay is replaced, and the client returns to the direct path when that works")
  func changesBack() throws {
    let cluster = working()
    cluster.servers[0].isFirewalled = true
    cluster.put(2)
    cluster.run(for: .seconds(10))
    #expect(cluster.relays.count == 1)
    cluster.servers[try #require(cluster.relays.values.first)].isFirewalled = true
    cluster.put(3)
    cluster.run(for: .seconds(1))
    #expect(cluster.reply(3) != nil)

    cluster.servers[0].isFirewalled = false
    cluster.run(for: .seconds(31))
    #expect(cluster.relays.keys.allSatisfy { cluster.links[$0] == nil })
    cluster.put(4)
    cluster.run(for: .milliseconds(50))
    #expect(cluster.reply(4) != nil)
  }

  @Test("A relay that passes a greeting but no write is replaced at once", arguments: [1, 2])
  func wrongMTU(_ alsoBroken: Int) {
    let cluster = working()
    for server in [0, alsoBroken] { cluster.servers[server].dropsWrites = true }
    cluster.put(2)
    cluster.run(for: .milliseconds(2_500))
    #expect(cluster.reply(2) != nil && cluster.executions(2) == 1)
  }

  @Test("A relay is replaced as soon as its node finds that it has lost the leader too", arguments: [1, 2])
  func relayLosesLeader(_ besideClient: Int) {
    let cluster = FakeCluster(seed: 1) { $0.connectTimeout = .seconds(5) }
    cluster.put(1)
    cluster.run(for: .seconds(1))
    cluster.servers[0].isFirewalled = true
    cluster.servers[besideClient].isCutOff = true
    cluster.put(2)
    cluster.run(for: .milliseconds(400))
    cluster.servers[besideClient].leader = nil
    cluster.run(for: .milliseconds(600))
    #expect(cluster.reply(2) != nil && cluster.executions(2) == 1)
  }

  @Test("A write that must not be resent does not change path")
  func once() {
    let cluster = working()
    cluster.servers[0].isFirewalled = true
    cluster.put(2, .once)
    cluster.run(for: .seconds(10))
    #expect(cluster.failure(2)?.outcome == .unknown && cluster.executions(2) == 0)
  }
}
