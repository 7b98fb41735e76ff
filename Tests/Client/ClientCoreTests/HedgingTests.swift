import QuartetBase
import QuartetClientCore
import Testing

struct HedgingTests {
  /// The client is connected to five nodes of three suppliers. The leader's readers hang.
  private func cluster(seed: Int = 1) -> FakeCluster {
    let cluster = FakeCluster(seed: UInt64(seed), nations: Array(repeating: "england", count: 5))
    for (server, supplier) in ["a", "a", "b", "b", "c"].enumerated() { cluster.servers[server].supplier = supplier }
    cluster.run(for: .seconds(5))
    cluster.servers[0].hasStuckReaders = true
    return cluster
  }

  @Test("A read goes to each node once, to other suppliers first, with growing pauses", arguments: 0..<10)
  func order(seed: Int) {
    let cluster = cluster(seed: seed)
    for server in 1..<5 { cluster.servers[server].hasStuckReaders = true }
    cluster.get(1, of: 1)
    cluster.run(for: .seconds(10))
    #expect(cluster.reads.map(\.server).sorted() == [0, 1, 2, 3, 4])
    #expect(Set(cluster.reads.prefix(3).map { cluster.servers[$0.server].supplier }).count == 3)
    let pauses = zip(cluster.reads.dropFirst(), cluster.reads).map { $0.at - $1.at }
    #expect(zip(pauses.dropFirst(), pauses).allSatisfy { $0 > $1 + .milliseconds(100) })
  }

  @Test("Reads go on after every other node has refused its copy")
  func refusedCopies() {
    let cluster = cluster()
    for server in 1..<5 { cluster.servers[server].isCutOff = true }
    for id in UInt64(1)...40 { cluster.get(id, of: 1) }
    cluster.run(for: .seconds(5))
    for server in 1..<5 { cluster.heal(server) }
    cluster.run(for: .seconds(3))
    #expect((1...40).allSatisfy { cluster.reply($0) != nil })
  }

  @Test("A read goes on after its copies were lost with their connections")
  func lostCopies() {
    let cluster = cluster()
    for server in 1..<5 { cluster.servers[server].isFirewalled = true }
    cluster.get(1, of: 1)
    cluster.run(for: .seconds(4))
    for server in 1..<5 {
      cluster.links(of: server).forEach(cluster.breakLink)
      cluster.servers[server].isFirewalled = false
    }
    cluster.run(for: .seconds(3))
    #expect(cluster.reply(1) != nil)
  }
}
