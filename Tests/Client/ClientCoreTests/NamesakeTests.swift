import QuartetBase
import QuartetClientCore
import QuartetWire
import Testing

/// A revoked machine goes on running, and another one has taken its name.
@Suite("Two machines with one name")
struct NamesakeTests {
  /// Server 2 is the old machine. Server 3 is the new one, in another nation.
  private func cluster() -> FakeCluster {
    let cluster = FakeCluster(seed: 1)
    cluster.put(9_000)
    cluster.run(for: .seconds(1))
    cluster.servers.append(
      FakeCluster.Server(name: "node-2", nation: "northern-ireland", address: "new", listed: "", leader: 0))
    return cluster
  }

  @Test("A question to an address is answered by the machine at that address, also after a lost connection")
  func byAddress() {
    let cluster = cluster()
    for (id, address) in [(UInt64(1), "new"), (2, "address-2"), (3, "new")] {
      cluster.call(id, .ask(.cluster, of: .address(address)))
      cluster.run(for: .seconds(1))
      for link in cluster.links(of: 3) { cluster.breakLink(link) }
    }
    #expect((1...3).map { cluster.reply($0)?.header.nation } == ["northern-ireland", "wales", "northern-ireland"])
  }

  @Test("Writes reach the new machine when it leads")
  func newLeader() {
    let cluster = cluster()
    cluster.servers[2].isCutOff = true
    cluster.servers[2].leader = nil
    cluster.servers[2].frozenListing = cluster.servers.map(\.listed)
    cluster.servers[2].listed = ""
    cluster.servers[3].listed = "new"
    cluster.elect(3)
    cluster.put(1)
    cluster.run(for: .seconds(5))
    #expect(cluster.reply(1)?.header.nation == "northern-ireland")
  }
}
