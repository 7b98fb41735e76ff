import QuartetBase
import QuartetClientCore
import QuartetWire
import Testing

@Suite("A client forgets what only a refused supplier told it")
struct RefusedSupplierTests {
  /// Each node has its own supplier, and node-0 leads. The client begins at node-1, which belongs to B.
  private func cluster(seed: UInt64, era: UInt32 = 0) -> FakeCluster {
    let cluster = FakeCluster(seed: seed) { $0.addresses = ["address-1", "address-2"] }
    for (server, supplier) in ["a", "b", "c"].enumerated() {
      cluster.servers[server].supplier = supplier
      cluster.servers[server].certificate = Principal("\(supplier)/node/node-\(server)")
      cluster.servers[server].term = Term(era: era).rawValue + 1
    }
    return cluster
  }

  private func refuseB(_ cluster: FakeCluster) {
    cluster.drive { machine, now, effects in machine.forget(supplier: "b", at: now, into: &effects) }
    cluster.stop(1)
  }

  private func write(_ id: UInt64, _ cluster: FakeCluster) -> Bool {
    cluster.put(id, timeout: .seconds(8))
    cluster.run(for: .seconds(10))
    return cluster.reply(id) != nil
  }

  @Test("An invented era blocks it until the supplier is refused", arguments: 1...20 as ClosedRange<UInt64>)
  func inventedEra(seed: UInt64) {
    let cluster = cluster(seed: seed, era: UInt32(seed % 3))
    cluster.servers[1].term = Term(era: 9).rawValue
    cluster.run(for: .seconds(10))
    #expect(!write(1, cluster))
    cluster.stop(1)
    #expect(!write(2, cluster))
    cluster.put(3, timeout: .seconds(8))
    cluster.after(.milliseconds(Int64(seed) * 50), do: refuseB)
    cluster.run(for: .seconds(10))
    #expect(cluster.reply(3) != nil && cluster.executions(3) == 1)
  }

  @Test("An era that another supplier has shown still shuts out earlier leaders")
  func sharedEra() {
    let cluster = cluster(seed: 1, era: 2)
    cluster.servers[1].term = Term(era: 9).rawValue
    cluster.run(for: .seconds(10))
    for server in cluster.servers.indices { cluster.servers[server].term = Term(era: 1).rawValue }
    refuseB(cluster)
    #expect(!write(1, cluster))
    for server in cluster.servers.indices { cluster.servers[server].term = Term(era: 2).rawValue }
    #expect(write(2, cluster))
  }

  @Test("Writes under way are applied once", arguments: 1...20 as ClosedRange<UInt64>)
  func writesUnderWay(seed: UInt64) {
    let cluster = cluster(seed: seed)
    cluster.run(for: .seconds(10))
    for id in 1...30 as ClosedRange<UInt64> { cluster.after(.milliseconds(Int64(id) * 3)) { $0.put(id) } }
    cluster.after(.milliseconds(Int64(seed) * 5), do: refuseB)
    cluster.run(for: .seconds(1))
    #expect((1...30).allSatisfy { cluster.reply($0) != nil && cluster.executions($0) == 1 })
  }

  @Test("It stops dialling an address that only the supplier listed", arguments: 1...20 as ClosedRange<UInt64>)
  func falseAddress(seed: UInt64) {
    let cluster = cluster(seed: seed)
    cluster.servers[1].frozenListing = ["false-0", "address-1", "false-2"]
    for server in [0, 2] { cluster.stop(server) }
    cluster.put(1, timeout: .seconds(8))
    cluster.run(for: .seconds(10))
    #expect(Set(cluster.dialled).isSuperset(of: ["false-0", "false-2"]))
    refuseB(cluster)
    cluster.dialled = []
    for server in [0, 2] { cluster.heal(server) }
    #expect(write(2, cluster))
    #expect(!cluster.dialled.contains { $0.hasPrefix("false") })
  }
}
