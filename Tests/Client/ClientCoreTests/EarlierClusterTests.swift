import QuartetBase
import QuartetClientCore
import QuartetWire
import Testing

@Suite("A client beside a disk of an earlier cluster")
struct EarlierClusterTests {
  @Test("It does not stay with a cluster that answers first and shows no leader")
  func answersFirst() {
    let cluster = FakeCluster(seed: 1)
    cluster.stranger = 2
    cluster.servers[2].leader = nil
    for server in 0...1 { cluster.stop(server) }
    cluster.run(for: .milliseconds(500))
    for server in 0...1 { cluster.heal(server) }
    cluster.elect(0)
    cluster.put(1)
    cluster.run(for: .seconds(5))
    #expect(cluster.reply(1)?.header.cluster == FakeCluster.identity)
  }
}
