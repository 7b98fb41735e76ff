import QuartetAdministration
import QuartetBase
import QuartetModel
import QuartetRaft
import QuartetTopology
import QuartetWire
import Testing

@testable import QuartetReplica

@Suite("A node that follows control rows")
struct ControlTests {
  private let bench: Bench
  private let newStore = Bench.storeID(9)
  private let own = Bench.nodes[0]
  private let second = Bench.nodes[1]
  private let third = Bench.nodes[2]

  init() throws { bench = try Bench(level: 1) }

  private func rows(
    _ revision: UInt64 = 5, more: [ControlRows.Change] = [], _ change: (inout Roster) throws -> Void = { _ in }
  ) throws -> ControlCopy {
    var roster = try Roster(ControlRows(), founded: ["england": bench.genesis.groups[0].configuration]) {
      ("", "\($0):1", "")
    }
    try change(&roster)
    let puts = ControlRows().transaction(try roster.changes() + more).success
    return ControlCopy(
      revision: Revision(revision),
      rows: puts.compactMap {
        if case .put(let key, let value, _) = $0 { .init(key: key, value: value.bytes) } else { nil }
      })
  }

  private func replacing(_ node: NodeID) throws -> ControlCopy {
    try rows { try $0.admit($0.member(node).node, store: newStore) }
  }

  private func hello(_ node: NodeID, _ store: Identifier) -> PeerHello {
    var hello = bench.replicas.hello(to: own)
    (hello.node, hello.store) = (node, store)
    return hello
  }

  /// Returns a node with the test node's name and the data directory id `store`. It is blank, or has just joined.
  private func newcomer(_ store: Identifier, joined: ControlCopy?) -> Replicas {
    let genesis = bench.genesis
    let groups = joined == nil ? [] : genesis.groups
    var record = NodeRecord(
      store: store, bootCount: 1, nonce: store, genesis: joined.map { _ in genesis }, peers: [],
      groups: groups.map { GroupRecord(founding: $0, of: genesis) }, damage: "")
    record.control = joined ?? ControlCopy()
    return Replicas(
      record, states: groups.map { StateHeader(founding: $0, of: genesis) },
      configuration: bench.replicas.configuration, seed: 1, at: bench.now)
  }

  @Test("A replaced store is refused, also after a restart, and older rows do not bring it back")
  func replacedStore() throws {
    bench.feed(.admitted(bench.genesis, try replacing(third)))
    #expect(bench.replicas.links.nodes == [second])
    bench.feed(.admitted(bench.genesis, try rows(4)))
    try bench.restart()
    #expect(bench.notes.contains(.peerRefused(third, .otherStore(bound: newStore))))
  }

  @Test("The new store is not asked for the old replica's vote, and cannot give it")
  func oldVote() throws {
    bench.feed(.admitted(bench.genesis, try replacing(third)))
    bench.feed(.greeted(LinkID(3), hello(third, newStore)))
    #expect(bench.replicas.links.nodes == [second, third])
    bench.wait(.seconds(2))
    #expect(Set(bench.messages.map(\.to)) == [ReplicaID(2)])
    bench.receive(from: 3, term: 1, .preVoteReply(VoteReply(granted: true, requestTerm: Term(2))))
    #expect(bench.replicas.groups[0].raft.role == .preCandidate)
  }

  @Test("Time left is estimated only for a learner that lacks entries")
  func nothingLeft() {
    func text(_ done: UInt64) -> String {
      let start = (LearnerProgress(isSnapshot: false, done: 0, total: 10), bench.now)
      return LearnerProgress(isSnapshot: false, done: done, total: 10).text(since: start, at: bench.now + .seconds(4))
    }
    #expect(text(5) == "has 5 of 10 entries, about 5 s left")
    #expect(text(10) == "has 10 of 10 entries")
  }

  @Test("A blank node joins only by rows that name its store", arguments: [true, false])
  func admission(isNamed: Bool) throws {
    var blank = newcomer(isNamed ? newStore : Bench.storeID(10), joined: nil)
    var effects: [ReplicaEffect] = []
    blank.handle(.admitted(bench.genesis, try replacing(own)), at: bench.now, into: &effects)
    #expect(effects.contains { if case .join = $0 { true } else { false } } == isNamed)
  }

  @Test("A new store under a founder's name has its own id, and informs a peer that knows the old store")
  func newStoreOldName() throws {
    let old = bench.replicas.store
    bench.replicas = newcomer(newStore, joined: try replacing(own))
    #expect(bench.replicas.replica(of: Bench.group) == ReplicaID(4))
    #expect(bench.replicas.admission(for: second) == nil)
    bench.feed(.refused(node: second, .otherStore(bound: old)))
    #expect(bench.replicas.causes.refusals.isEmpty)
    #expect(bench.replicas.admission(for: second) != nil)
  }

  @Test("After a start a replica asks a candidate that it does not know who votes now")
  func unknownCandidate() throws {
    try bench.restart(isAnswered: false)
    let request = VoteRequest(last: EntryID(index: LogIndex(9), term: Term(2)), isTransfer: false)
    let message = Message(from: ReplicaID(7), to: ReplicaID(1), term: Term(3), body: .preVote(request))
    bench.feed(.received(LinkID(2), .messages([GroupMessage(group: Bench.group, message: message)])))
    #expect(bench.messages.contains { $0.to == ReplicaID(7) && $0.body == .question })
  }

  @Test("A removed node that the members refuse elects no leader with other removed nodes")
  func removedCopies() throws {
    bench.feed(.admitted(bench.genesis, try rows { for node in [own, second] { try $0.remove(node) } }))
    bench.feed(.linkClosed(LinkID(3)))
    bench.feed(.refused(node: third, .notAMember))
    bench.feed(.welcomed(LinkID(12), hello(second, Bench.storeID(2))))
    bench.wait(.seconds(30))
    #expect(!bench.hasCampaigned)
    bench.feed(.welcomed(LinkID(13), hello(third, Bench.storeID(3))))
    bench.wait(.seconds(2))
    #expect(bench.hasCampaigned)
  }

  /// Sends metadata in which this node is replaced. The node rejects it, because it lacks a change that the node has
  /// seen.
  private func showUntakenReplacement() throws {
    bench.feed(.admitted(bench.genesis, try rows { try $0.remove(third) }))
    bench.feed(.admitted(bench.genesis, try replacing(own)))
    try #require(!bench.replicas.controlView.isReplaced)
  }

  @Test("One peer's word that another store has this node's name counts if it shows rows", arguments: [true, false])
  func replacedHears(showsRows: Bool) throws {
    if showsRows { try showUntakenReplacement() }
    bench.feed(.refused(node: second, .otherStore(bound: newStore)))
    bench.wait(.seconds(5))
    #expect(bench.hasCampaigned == !showsRows)
    bench.receive(from: 2, term: 2, .heartbeat(Heartbeat(commit: .zero, round: Round(1), quorumAge: .zero)))
    #expect(bench.replicas.groups[0].raft.leader == ReplicaID(2))
  }

  @Test("A node that is being removed does not believe a disk of an earlier cluster either")
  func removedBesideEarlierDisk() throws {
    bench.feed(.admitted(bench.genesis, try rows { try $0.remove(own) }))
    bench.feed(.refused(node: second, .otherStore(bound: newStore)))
    #expect(!bench.replicas.isDisowned && bench.replicas.rejections.isEmpty)
  }

  @Test("What a node said against this store counts no more when that node is gone")
  func goneAccuser() throws {
    try showUntakenReplacement()
    bench.feed(.refused(node: try #require(NodeID("gone-1")), .otherStore(bound: newStore)))
    #expect(!bench.replicas.causes.refusals.isEmpty)
    bench.wait(.milliseconds(100))
    #expect(bench.replicas.causes.refusals.isEmpty)
  }

  @Test(
    "A leader acts on a peer's copy of the rows only if no voter stays that could read them", arguments: [true, false])
  func copiedRows(allLeave: Bool) throws {
    bench.elect()
    let new = NodeDescription(id: try #require(NodeID("new-1")), nation: .wales, supplier: try #require(Supplier("N")))
    let copy = try rows { roster in
      try roster.admit(new, store: newStore)
      for node in Bench.nodes where allLeave { try roster.remove(node) }
    }
    bench.feed(.admitted(bench.genesis, copy))
    for _ in 0..<120 {
      let raft = bench.replicas.groups[0].raft
      let reply = AppendReply(round: raft.newestRound, result: .matched(raft.lastIndex), fsyncAge: .zero)
      for peer in UInt64(2)...3 { bench.receive(from: peer, term: 2, .appendReply(reply)) }
      bench.wait(.milliseconds(100))
    }
    #expect(bench.replicas.groups[0].raft.role == .leader)
    #expect((bench.replicas.configuration(of: Bench.group)?.member(on: new.id) != nil) == allLeave)
  }

  @Test("A new node is called unreachable only after it has had some seconds to connect")
  func connecting() throws {
    bench.elect()
    let new = NodeDescription(id: try #require(NodeID("new-1")), nation: .wales, supplier: try #require(Supplier("N")))
    bench.feed(.admitted(bench.genesis, try rows { try $0.admit(new, store: newStore) }))
    bench.replicas.control.own = bench.replicas.control.copy
    bench.replicas.control.ownAsOf = bench.now + .milliseconds(1)
    func wait(seconds: Int) -> String {
      for _ in 0..<seconds * 10 {
        let raft = bench.replicas.groups[0].raft
        let reply = AppendReply(round: raft.newestRound, result: .matched(raft.lastIndex), fsyncAge: .zero)
        for peer in UInt64(2)...3 { bench.receive(from: peer, term: 2, .appendReply(reply)) }
        bench.wait(.milliseconds(100))
      }
      return bench.replicas.groupDetails(at: bench.now)[0].change
    }
    #expect(wait(seconds: 3).hasPrefix("the members are connecting to new-1"))
    #expect(wait(seconds: 10).hasPrefix("replica 4 on new-1 cannot be reached"))
  }

  @Test("The address of a replaced store is not dialled for its successor")
  func addressOfReplacedStore() throws {
    bench.feed(.reached(LinkID(3), at: "old:1"))
    bench.feed(.admitted(bench.genesis, try rows(4)))
    #expect(bench.replicas.peersToDial.last?.addresses == ["wales-1:1", "old:1"])
    bench.feed(.admitted(bench.genesis, try replacing(third)))
    #expect(bench.replicas.peersToDial.last?.addresses == ["wales-1:1"])
  }

  @Test("Entries carry the level of the rows, and never one that the program lacks", arguments: [5, 6] as [UInt16])
  func level(program: UInt16) throws {
    bench.replicas.configuration.featureLevel = program
    bench.feed(.admitted(bench.genesis, try rows(more: [.level(6)])))
    bench.elect()
    let entry = bench.replicas.groups[0].raft.entries(from: LogIndex(2), through: LogIndex(2), bytesMax: .max).first
    #expect(entry?.header.featureLevel == program)
    #expect(bench.replicas.controlWarnings.isEmpty == (program == 6))
  }

  @Test("The time left follows from the pace so far")
  func timeLeft() {
    let start = LearnerProgress(isSnapshot: true, done: 10 << 20, total: 100 << 20 - 1)
    let later = LearnerProgress(isSnapshot: true, done: 40 << 20, total: start.total)
    #expect(
      later.text(since: (start, bench.now), at: bench.now + .seconds(10))
        == "has 40 of 100 MiB of a snapshot, about 20 s left")
  }
}
