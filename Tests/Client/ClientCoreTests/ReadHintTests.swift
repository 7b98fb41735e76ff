import QuartetBase
import QuartetClientCore
import QuartetModel
import QuartetWire
import Testing

struct ReadHintTests {
  private let stale = ReadConsistency.stale(maxAge: .seconds(4), notBefore: .zero)

  /// The client has written, and a leader has confirmed a read of that write between 1 and 2 s ago.
  private func cluster(version: UInt16 = 9, machine: UInt64? = 7) -> FakeCluster {
    let cluster = FakeCluster(seed: 1) { $0.machine = machine }
    for server in cluster.servers.indices { cluster.servers[server].version = version }
    cluster.put(1)
    cluster.run(for: .seconds(1))
    cluster.get(2, of: 1)
    cluster.run(for: .seconds(1))
    return cluster
  }

  @Test("A stale read names the client's newest revision, and is as old as the client's proof")
  func proof() throws {
    let cluster = cluster()
    cluster.put(3)
    cluster.run(for: .milliseconds(100))
    cluster.get(4, of: 3, stale)
    cluster.run(for: .milliseconds(100))
    #expect(try cluster.lastRead?.confirmedRevision == #require(cluster.reply(3)).header.revision)
    #expect(cluster.lastRead?.machine == 7)
    #expect(try (Interval.milliseconds(1_100) ... .milliseconds(1_200)).contains(#require(cluster.age(4))))
  }

  @Test("An answer that rests on a proof does not renew it")
  func expiry() {
    let cluster = cluster()
    var usedProof: [Bool] = []
    for id in UInt64(3)...6 {
      cluster.get(id, of: 1, stale)
      cluster.run(for: .milliseconds(700))
      usedProof.append(cluster.lastRead?.confirmedRevision != .zero)
    }
    #expect(usedProof == [true, true, false, true])
  }

  @Test("A client that was paused until its proof is too old asks again without it")
  func pause() throws {
    let cluster = cluster()
    cluster.get(3, of: 1, stale)
    cluster.pauseClient(for: .milliseconds(3_500))
    cluster.run(for: .milliseconds(100))
    #expect(try #require(cluster.age(3)) < .milliseconds(100) && cluster.lastRead?.confirmedRevision == .zero)
  }

  @Test("A server's client offers no proof")
  func server() {
    let cluster = cluster(machine: nil)
    cluster.get(3, of: 1, stale)
    cluster.run(for: .milliseconds(100))
    #expect(cluster.reply(3) != nil && cluster.lastRead?.confirmedRevision == .zero)
  }

  @Test("Only a node of protocol 9 gets hints", arguments: [8, 9] as [UInt16])
  func versions(_ version: UInt16) throws {
    let cluster = cluster(version: version)
    var read = ReadRequest(consistency: stale, query: .range(RangeQuery(range: .all, limit: 1)))
    read.skipsCount = true
    cluster.call(3, .read(keyspace: "england", read, node: nil), timeout: nil)
    cluster.run(for: .milliseconds(100))
    let sent = try #require(cluster.lastRead)
    #expect(sent.skipsCount == (version == 9) && (sent.confirmedRevision != .zero) == (version == 9))
  }
}
