import QuartetBase
import QuartetRaft
import QuartetWire
import Testing

@testable import QuartetReplica

@Suite("Peers that run from a disk of another cluster")
struct OtherClusterTests {
  private let bench: Bench
  /// The data directory id that the other cluster has bound to this node's name.
  private let bound = Bench.storeID(11)

  init() throws { bench = try Bench() }

  private var raft: RaftGroup { bench.replicas.groups[0].raft }

  private func cluster(foundedAt milliseconds: Int64) -> Genesis {
    var other = bench.genesis
    other.cluster = Identifier(high: 9, low: 9)
    other.createdAt = WallTime(milliseconds: milliseconds)
    other.groups[0].configuration = Configuration(members: (1...3).map { Bench.member($0, Bench.storeID(10 + $0)) })
    return other
  }

  /// - Parameter genesis: nil if the peer runs 0.3.0, which sends no genesis record.
  private func refuse(by peers: some Sequence<NodeID>, showing genesis: Genesis?) {
    for peer in peers {
      if let genesis { bench.feed(.admitted(genesis, ControlCopy())) }
      bench.feed(.refused(node: peer, .otherStore(bound: bound)))
    }
  }

  private func isolate(_ supplier: String) {
    bench.feed(
      .client(ClientToken(connection: 1, number: 1), .cut(SupplierCut(supplier: supplier, purpose: .isolation))))
  }

  private func waitBesideSecondNode() {
    let standing = Standing(
      last: EntryID(index: .genesis, term: .zero), told: nil, isRejoining: false, configurations: [])
    for _ in 0..<15 {
      bench.wait(.seconds(1))
      bench.receive(from: 2, term: 1, .standing(standing))
    }
  }

  @Test("No number of earlier disks stops a leader, and nobody is told to start empty", arguments: [true, false])
  func earlier(showsGenesis: Bool) {
    bench.elect()
    refuse(by: Bench.nodes[1...], showing: showsGenesis ? cluster(foundedAt: -1) : nil)
    #expect(raft.role == .leader && !bench.replicas.isDisowned)
    #expect(bench.notes.last == .refusedBy(Bench.nodes[2], .otherCluster(.zero)))
  }

  @Test("After a start a node does without an earlier disk as without a silent voter")
  func earlierAfterStart() throws {
    try bench.restart(isAnswered: false)
    refuse(by: [Bench.nodes[2]], showing: cluster(foundedAt: -1))
    waitBesideSecondNode()
    #expect(!raft.isRejoining)
  }

  @Test("One supplier's nodes of a later cluster do not stop a leader")
  func laterOfOneSupplier() throws {
    let bench = try Bench(suppliers: ["S1", "S2", "S2"])
    bench.elect()
    for peer in Bench.nodes[1...] {
      bench.feed(.admitted(cluster(foundedAt: 1), ControlCopy()))
      bench.feed(.refused(node: peer, .otherStore(bound: bound)))
    }
    #expect(bench.replicas.rejections.count == 2 && !bench.replicas.isDisowned)
  }

  @Test("Two suppliers' nodes of a later cluster stop a leader, until one of them accepts it")
  func later() throws {
    bench.elect()
    refuse(by: [Bench.nodes[1], Bench.nodes[1]], showing: cluster(foundedAt: 1))
    #expect(raft.role == .leader && !bench.replicas.isDisowned)
    refuse(by: [Bench.nodes[2]], showing: cluster(foundedAt: 1))
    #expect(bench.replicas.groupStatus(at: bench.now).map(\.role) == ["suspended"])
    #expect(bench.replicas.notServing(at: bench.now).contains("a newer cluster was found"))
    bench.feed(.welcomed(LinkID(9), try #require(bench.replicas.links.hello(of: Bench.nodes[2]))))
    #expect(!bench.replicas.isDisowned)
  }

  @Test("Old disks that start together do not elect each other while one node of a later cluster refuses them")
  func laterAfterStart() throws {
    try bench.restart(isAnswered: false)
    refuse(by: [Bench.nodes[2]], showing: cluster(foundedAt: 1))
    waitBesideSecondNode()
    #expect(raft.isRejoining && !bench.hasCampaigned)
    isolate("s3")
    refuse(by: [Bench.nodes[2]], showing: cluster(foundedAt: 1))
    waitBesideSecondNode()
    #expect(!raft.isRejoining)
  }

  @Test("A node shows its genesis before it refuses another store, but not to a blank one", arguments: [true, false])
  func proof(isBlank: Bool) throws {
    var hello = try #require(bench.replicas.links.hello(of: Bench.nodes[2]))
    (hello.cluster, hello.store) = (isBlank ? .zero : Identifier(high: 9, low: 9), Bench.storeID(13))
    var effects: [ReplicaEffect] = []
    bench.replicas.handle(.greeted(LinkID(9), hello), at: bench.now, into: &effects)
    let answers = effects.compactMap { effect -> PeerFrame? in
      if case .answer(_, let frame) = effect { frame } else { nil }
    }
    let proof: [PeerFrame] = isBlank ? [] : [.admission(bench.genesis, ControlCopy())]
    #expect(answers == proof + [.refused(.otherStore(bound: Bench.storeID(3)))])
  }
}
