import QuartetBase
import QuartetClientCore
import QuartetWire
import Testing

@Suite("A client beside a disk of an earlier cluster")
struct EarlierClusterTests {
  /// The third node runs from the earlier cluster's disk, and is in the client's nation.
  private let cluster = FakeCluster(seed: 1) { configuration in
    configuration.addresses = ["address-0", "address-1", "address-2"]
    configuration.nation = "wales"
  }

  init() {
    cluster.stranger = 2
    cluster.servers[2].leader = nil
    cluster.servers[2].term = Term(era: 5).rawValue
    cluster.servers[2].isCutOff = true
  }

  @Test("It does not stay with a cluster that answers first and shows no leader")
  func answersFirst() {
    for server in 0...1 { cluster.stop(server) }
    cluster.run(for: .milliseconds(500))
    for server in 0...1 { cluster.heal(server) }
    cluster.elect(0)
    cluster.put(1)
    cluster.run(for: .seconds(5))
    #expect(cluster.reply(1)?.header.cluster == FakeCluster.identity)
  }

  @Test("If it connected during an election, a linearizable read shows which cluster is in use")
  func onlyReads() {
    for server in 0...1 { cluster.servers[server].leader = nil }
    cluster.run(for: .milliseconds(500))
    cluster.get(1, of: 9)
    cluster.run(for: .seconds(5))
    cluster.get(2, of: 9, .stale(maxAge: .seconds(1), notBefore: .zero))
    cluster.run(for: .seconds(1))
    #expect(cluster.reply(2)?.header.cluster == FakeCluster.identity)
  }
}
