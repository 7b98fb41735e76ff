import QuartetAdministration
import QuartetBase
import QuartetModel
import QuartetRaft
import QuartetRights
import QuartetWire
import Testing

@testable import QuartetReplica

@Suite("A node that cuts a supplier off")
struct SupplierCutTests {
  private let bench: Bench

  init() throws {
    bench = try Bench()
    for number in UInt64(2)...3 {
      let hello = try #require(bench.replicas.links.hello(of: Bench.nodes[Int(number) - 1]))
      bench.feed(.welcomed(LinkID(10 + number), hello))
    }
  }

  /// Sends the node a `SupplierCut` request, and returns true if the node accepted it.
  private func order(_ purpose: SupplierCut.Purpose, _ supplier: String = "s2", by caller: Caller? = nil) -> Bool {
    bench.feed(
      .client(ClientToken(connection: 1, number: 1), .cut(SupplierCut(supplier: supplier, purpose: purpose)), caller))
    if case .cut? = bench.replies.last?.body { return true }
    return false
  }

  private func heartbeat(from number: UInt64, term: UInt64 = 2) {
    bench.receive(from: number, term: term, .heartbeat(Heartbeat(commit: .genesis, round: Round(1), quorumAge: .zero)))
  }

  private func followOther(seconds: Int) {
    for _ in 0..<seconds * 5 {
      heartbeat(from: 3)
      bench.wait(.milliseconds(200))
    }
  }

  private var isCut: Bool { bench.replicas.cuts.silences(Bench.nodes[1]) }

  @Test(
    "It neither hears nor tells the supplier, and heals by its own clock",
    arguments: [SupplierCut.Purpose.drill, .isolation])
  func silence(_ purpose: SupplierCut.Purpose) {
    #expect(order(purpose))
    #expect((bench.replicas.controlView.revocations.names["s2"] == []) == (purpose == .isolation))
    heartbeat(from: 2, term: 9)
    #expect(bench.replicas.groups[0].raft.leader == nil)
    bench.wait(.seconds(1))
    #expect(bench.hasCampaigned && bench.messages.allSatisfy { $0.to == ReplicaID(3) })
    followOther(seconds: purpose == .drill ? 28 : 58)
    #expect(isCut)
    followOther(seconds: 2)
    #expect(!isCut && bench.replicas.controlView.revocations == Revocations() && !order(.endOfDrill))
  }

  @Test(
    "A drill ends at once when the majority's links close, and soon when no leader is found", arguments: [true, false])
  func lostMajority(closes: Bool) {
    #expect(order(.drill))
    followOther(seconds: 1)
    if closes { bench.feed(.linkClosed(LinkID(13))) }
    for _ in 0..<(closes ? 1 : 30) { bench.wait(.milliseconds(100)) }
    #expect(!isCut)
  }

  @Test("The supplier's tokens end with the cut, and so do its writes through a node that has not heard of it")
  func overHTTP() throws {
    let token = AccessRules.Token(
      principal: try #require(Principal("s2/token/web")), roles: ["records"], expires: .zero)
    let changes: [ControlRows.Change] = [.token(.zero, token), .grant("s2/service/booking", roles: ["booking"])]
    let rows = ControlRows().transaction(changes).success.compactMap { operation -> ControlCopy.Row? in
      if case .put(let key, let value, _) = operation { .init(key: key, value: value.bytes) } else { nil }
    }
    bench.feed(.admitted(bench.genesis, ControlCopy(revision: Revision(5), rows: rows)))
    let caller = Caller(try #require(Principal("s2/service/booking")), via: Principal("s3/node/wales-1"))
    func isRefused() -> Bool {
      var effects: [ReplicaEffect] = []
      return bench.replicas.refusal(of: .write(.closeSession), in: "england", by: caller, into: &effects) != nil
    }
    #expect(bench.replicas.controlView.access.tokens.count == 1 && !isRefused())
    #expect(order(.isolation))
    #expect(bench.replicas.controlView.access.tokens.isEmpty && isRefused())
  }

  @Test("There is one drill at a time, an isolation ends it, and only an administrator orders either")
  func orders() throws {
    #expect(!order(.isolation, by: Caller(try #require(Principal("s3/node/wales-1")))) && !order(.isolation, "s1"))
    #expect(order(.drill) && !order(.drill, "s3"))
    #expect(order(.isolation, "s3") && !isCut)
  }
}
