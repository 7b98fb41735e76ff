import QuartetBase
import QuartetRaft
import QuartetWire
import Testing

@testable import QuartetReplica

/// The third node makes a false claim that takes the first out of service. Then the third node's supplier is isolated.
@Suite("What an isolation makes of a peer's word against a node")
struct FalseWordTests {
  enum Claim: CaseIterable {
    case olderBoot, shrunkenLog, laterStart
  }

  private let bench: Bench
  private let liar = Bench.nodes[2]

  init() throws { bench = try Bench() }

  private var raft: RaftGroup { bench.replicas.groups[0].raft }

  private func make(_ claim: Claim, start: UInt64 = 9) {
    switch claim {
    case .olderBoot: bench.feed(.refused(node: liar, .olderBoot(seen: start)))
    case .shrunkenLog:
      bench.feed(.refused(node: liar, .logShrank(group: Bench.group, acknowledged: LogIndex(5), last: LogIndex(1))))
    case .laterStart:
      bench.feed(.received(LinkID(3), .promises([StoreStart(store: bench.replicas.store, bootCount: start)], [])))
    }
  }

  private func cut(_ supplier: String) {
    let order = SupplierCut(supplier: supplier, purpose: .isolation)
    bench.feed(.client(ClientToken(connection: 1, number: 1), .cut(order)))
  }

  /// Delivers a rejoin response from a peer that is itself still rejoining.
  private func answer(from number: UInt64, last: UInt64 = 1) {
    let end = EntryID(index: LogIndex(last), term: Term(1))
    bench.greet(number)
    bench.receive(
      from: number, term: 1, .standing(Standing(last: end, told: nil, isRejoining: true, configurations: [])))
  }

  private func waitBesideSecondNode() {
    for _ in 0..<15 {
      bench.wait(.seconds(1))
      answer(from: 2)
    }
  }

  @Test("The word that entries are lost holds until the isolation", arguments: Claim.allCases, [false, true])
  func lostEntries(claim: Claim, restarts: Bool) throws {
    make(claim)
    if restarts { try bench.restart(isAnswered: false) }
    waitBesideSecondNode()
    #expect(raft.isRejoining && raft.hardState.suspended)
    cut("s3")
    answer(from: 2)
    #expect(!raft.isCatchingUp)
  }

  @Test("Entries that a node which stays has are still awaited")
  func entriesThatExist() {
    make(.shrunkenLog)
    cut("s3")
    answer(from: 2, last: 5)
    bench.wait(.seconds(5))
    #expect(raft.hardState.suspended && !bench.hasCampaigned)
  }

  @Test("The wait goes on while the nodes that stay and answer are no majority")
  func noMajority() {
    make(.shrunkenLog)
    cut("s3")
    for _ in 0..<15 { bench.wait(.seconds(1)) }
    #expect(raft.isRejoining && raft.awaitsUntil == nil)
  }

  @Test("An isolation that is not recorded ends, and the supplier is waited for again")
  func cutEnds() {
    cut("s3")
    bench.wait(SupplierCut.isolationLength)
    make(.shrunkenLog)
    waitBesideSecondNode()
    #expect(raft.isRejoining)
  }

  @Test("A log end that only the supplier has told of is given up")
  func falseEnd() {
    make(.olderBoot)
    answer(from: 2)
    answer(from: 3, last: 1_000)
    #expect(!raft.isRejoining && raft.isCatchingUp)
    cut("s3")
    answer(from: 2)
    #expect(!raft.isCatchingUp)
  }

  @Test("A start number that leaves no room for another is not believed", arguments: [Claim.olderBoot, .laterStart])
  func lastStart(claim: Claim) {
    make(claim, start: 1 << 62)
    #expect(bench.replicas.bootCount < 9 && !raft.isCatchingUp)
  }

  @Test("The clock of a node that is cut off raises no doubt")
  func clock() throws {
    let hello = try #require(bench.replicas.links.hello(of: liar))
    cut("s3")
    for running in [Interval.seconds(1), .seconds(9_000)] {
      let reading = ClockReading(running: .zero + running, wall: .zero)
      bench.feed(.welcomed(LinkID(9), hello, PeerClock(reading, greeted: bench.now)))
    }
    #expect(!bench.replicas.peerClocks.isInDoubt)
  }

  @Test("The word that a process runs twice ends, unless another supplier has said it too")
  func doubled() {
    for peer in Bench.nodes[1...] { bench.feed(.refused(node: peer, .doubled)) }
    cut("s2")
    #expect(bench.replicas.isForsworn)
    let start = bench.replicas.bootCount
    cut("s3")
    bench.feed(.refused(node: liar, .doubled))
    #expect(!bench.replicas.isForsworn && !bench.replicas.isDisowned)
    #expect(bench.replicas.bootCount > start && raft.isRejoining)
  }
}
