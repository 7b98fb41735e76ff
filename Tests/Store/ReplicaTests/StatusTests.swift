import QuartetBase
import QuartetModel
import QuartetRaft
import QuartetRig
import QuartetStorage
import QuartetWire
import Testing

@testable import QuartetReplica

@Suite("What a node says of itself")
struct StatusTests {
  @Test("A node goes on answering reads when there is no leader any more, and says that no writes are taken")
  func servesReads() throws {
    let bench = try Bench()
    #expect(!bench.replicas.servesReads(at: bench.now))
    bench.receive(from: 3, term: 3, bench.append(bench.entries(through: 10), commit: 10))
    for round in UInt64(2)...8 {
      let beat = Heartbeat(commit: LogIndex(10), round: Round(round), quorumAge: .zero)
      bench.receive(from: 3, term: 3, .heartbeat(beat))
      bench.forgetFrames()
      bench.wait(.milliseconds(100))
      for case .readIndex(let nonce) in bench.messages.map(\.body) {
        let reply = ReadIndexReply(nonce: nonce, index: LogIndex(10), quorumAge: .zero)
        bench.receive(from: 3, term: 3, .readIndexReply(reply))
      }
    }
    #expect(bench.replicas.isReady(at: bench.now))
    #expect(bench.replicas.groupDetails(at: bench.now)[0].writeRefusal == "")
    // Let five seconds pass without any message from the other nodes.
    for _ in 0..<50 { bench.wait(.milliseconds(100)) }
    #expect(!bench.replicas.isReady(at: bench.now))
    #expect(bench.replicas.servesReads(at: bench.now))
    #expect(bench.replicas.groupDetails(at: bench.now)[0].writeRefusal == "no leader is known")
    // Just after a restart, the node waits for a leader before it serves reads.
    try bench.restart()
    #expect(!bench.replicas.servesReads(at: bench.now))
  }

  @Test("A node that was refused is named for as long as it comes back, and no longer")
  func refusalsEnd() throws {
    let bench = try Bench()
    var hello = bench.replicas.hello(to: Bench.nodes[0])
    hello.node = Bench.nodes[1]
    bench.feed(.greeted(LinkID(9), hello))
    #expect(bench.replicas.links.refusal(of: Bench.nodes[1]).contains("refused here"))
    bench.wait(.seconds(9))
    #expect(!bench.replicas.links.refusals.isEmpty)
    bench.wait(.seconds(2))
    #expect(bench.replicas.links.refusals.isEmpty)
  }

  @Test("A wiped node tells what the others say of its store, and not that they belong to no cluster")
  func wiped() throws {
    let bench = try Bench()
    let store = MemoryNodeStore()
    var random = SplitMix64(seed: 8)
    let record = store.open(random: &random)
    let configuration = ReplicaConfiguration(
      node: Bench.nodes[0], nation: .england, supplier: "S1", lowSpaceBytes: 0,
      nodes: Bench.nodes.map {
        ClusterMap.Node(name: $0.name, nation: "wales", supplier: "S", client: "", peer: "", http: "")
      })
    var replicas = Replicas(record, states: [], damage: [], configuration: configuration, seed: 3, at: bench.now)
    var effects: [ReplicaEffect] = []
    #expect(replicas.reasonNotToServe(at: bench.now) == "belongs to no cluster yet")
    for node in Bench.nodes[1...] {
      replicas.handle(.refused(node: node, .otherStore(bound: Bench.storeID(1))), at: bench.now, into: &effects)
      // The peers also connect to this node, which refuses them.
      var hello = bench.replicas.hello(to: Bench.nodes[0])
      hello.node = node
      replicas.handle(.greeted(LinkID(9), hello), at: bench.now, into: &effects)
    }
    let reason = replicas.reasonNotToServe(at: bench.now)
    #expect(reason.hasPrefix("refused by scotland-1, wales-1: england-1 is registered with data directory "))
    #expect(reason.contains("but is running on a different one"))
    #expect(replicas.statusFacts.isRefusedByCluster)
    effects = []
    replicas.handle(
      .client(ClientToken(connection: 1, number: 1), .transfer(keyspace: "england", to: "")), at: bench.now,
      into: &effects)
    guard case .reply(_, let reply)? = effects.last, case .failed(let failure) = reply.body else {
      throw StorageError.missing
    }
    #expect(failure.message.contains("has not joined the cluster of its peers") && !failure.message.contains("init"))
    // The refusal must name the node that has not joined a cluster, whichever side reports it.
    for peer in replicas.peerStatus(at: bench.now) {
      #expect(peer.refusal.hasPrefix("refused by england-1: england-1 belongs to no cluster yet"))
    }
  }
}
