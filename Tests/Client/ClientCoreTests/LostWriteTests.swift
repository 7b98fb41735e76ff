import QuartetBase
import QuartetClientCore
import QuartetWire
import Testing

@Suite struct LostWriteTests {
  @Test("A write that is lost on its way to the new leader is resent, although the old leader still holds a copy")
  func lostBesideDeposedCopy() {
    let cluster = FakeCluster(seed: 1)
    cluster.put(9_000)
    cluster.run(for: .seconds(1))
    cluster.servers[0].isCutOff = true
    // No other node may relay the write either.
    for server in cluster.servers.indices.dropFirst() { cluster.servers[server].dropsWrites = true }
    cluster.put(1)
    cluster.run(for: .milliseconds(50))
    cluster.elect(2)
    cluster.run(for: .milliseconds(600))
    #expect(cluster.reply(1) == nil)
    for server in cluster.servers.indices.dropFirst() {
      cluster.servers[server].dropsWrites = false
      for link in cluster.links(of: server) { cluster.breakLink(link) }
    }
    cluster.run(for: .seconds(1))
    #expect(cluster.reply(1)?.header.node == "node-2" && cluster.executions(1) == 1)
  }
}
