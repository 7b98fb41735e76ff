import QuartetAdministration
import QuartetBase
import QuartetModel
import QuartetRaft
import QuartetTopology
import QuartetWire
import Testing

@testable import QuartetReplica

/// Replica 1 has completed a change from three voters to more, which began era 1. An older disk copy is still in era 0.
@Suite("Histories that lack a change of voters")
struct RivalTests {
  private let beat = Message.Body.heartbeat(Heartbeat(commit: .zero, round: Round(1), quorumAge: .zero))
  private static let rivalEnd = EntryID(index: LogIndex(40), term: Term(9))
  private let era = Term(era: 1).rawValue
  private let vote = Message.Body.vote(VoteRequest(last: Self.rivalEnd, isTransfer: true))

  private func member(_ number: UInt64, role: MemberRole = .voter) throws -> Member {
    Member(
      replica: ReplicaID(number), node: try #require(NodeID("node-\(number)")), store: Bench.storeID(number),
      role: role, nation: .wales, supplier: "S\(number)")
  }

  private func grown(to count: UInt64 = 5) throws -> Bench {
    let bench = try Bench()
    let members = founders(bench).members + (try (4...count).map { try member($0) })
    bench.receive(from: 3, term: era, bench.append(bench.endedChange(to: members), commit: 4))
    bench.forgetFrames()
    return bench
  }

  private func founders(_ bench: Bench) -> Configuration { bench.genesis.groups[0].configuration }
  private func raft(_ bench: Bench) -> RaftGroup { bench.replicas.groups[0].raft }

  private func answer(
    _ bench: Bench, from number: UInt64, term: UInt64, last: EntryID = Self.rivalEnd,
    _ configurations: [(index: UInt64, configuration: Configuration)]
  ) {
    let placed = configurations.map { Standing.Placed(index: LogIndex($0.index), configuration: $0.configuration) }
    let standing = Standing(last: last, told: nil, isRejoining: false, configurations: placed)
    bench.receive(from: number, term: term, .standing(standing))
  }

  /// Gives the node cluster metadata that lists these members, and marks the other original members as removed.
  private func tellRows(
    _ bench: Bench, _ members: [Member], removed: [Member] = [], replaced: [Member] = [], era: UInt32 = 1,
    revision: UInt64
  ) throws {
    let all = members + removed + founders(bench).members.filter { !members.contains($0) }
    var roster = try Roster(ControlRows(), founded: ["england": Configuration(members: all)]) { _ in
      ("127.0.0.1:1", "127.0.0.1:2", "127.0.0.1:3")
    }
    for gone in all.dropFirst(members.count) { try roster.remove(gone.node) }
    for lost in replaced {
      let node = try #require(roster.members.first { $0.node.id == lost.node }).node
      try roster.admit(node, store: Bench.storeID(lost.replica.rawValue + 100))
    }
    let changes = try roster.changes() + [.era(era)]
    let rows = ControlRows().transaction(changes).success.compactMap { operation -> ControlCopy.Row? in
      if case .put(let key, let value, _) = operation { ControlCopy.Row(key: key, value: value.bytes) } else { nil }
    }
    bench.feed(.admitted(bench.genesis, ControlCopy(revision: Revision(revision), rows: rows)))
  }

  /// Returns whether replica 1 follows replica 2, when both peers have committed these voters at a higher index.
  private func follows(_ bench: Bench, _ voters: [Member], areCopies: Bool) -> Bool {
    let term = areCopies ? 9 : era + 9
    let theirs = Configuration(members: voters).with(era: Term(term).era)
    for number in UInt64(2)...3 { answer(bench, from: number, term: term, [(30, theirs)]) }
    bench.receive(from: 2, term: term, beat)
    return raft(bench).leader == ReplicaID(2)
  }

  @Test("A rival gets no vote and is not followed, however long its log, and is told the era")
  func ignored() throws {
    let bench = try grown()
    bench.wait(.seconds(2))
    bench.forgetFrames()
    for body in [vote, beat] { bench.receive(from: 2, term: 9, body) }
    #expect(bench.messages.map(\.term) == [Term(era), Term(era)])
    #expect(raft(bench).leader == nil && raft(bench).hardState.votedFor == nil)
  }

  @Test("A peer that has the change gets its vote and is followed, without a question")
  func kin() throws {
    let bench = try grown()
    let request = VoteRequest(last: EntryID(index: LogIndex(4), term: Term(era)), isTransfer: true)
    bench.receive(from: 2, term: era + 1, .vote(request))
    #expect(raft(bench).hardState.votedFor == ReplicaID(2))
    bench.receive(from: 2, term: era + 1, beat)
    #expect(raft(bench).leader == ReplicaID(2) && !bench.messages.contains { $0.body == .question })
  }

  @Test("A rival's snapshot is not taken, even if it was offered before the era", arguments: [true, false])
  func snapshot(isOfferedBefore: Bool) throws {
    let bench = try Bench()
    let snapshot = try bench.snapshot(of: bench.entries(through: 40))
    if isOfferedBefore { bench.receive(from: 2, transfer: 7, .offer(snapshot.description)) }
    bench.receive(from: 3, term: era, bench.append(bench.endedChange(to: founders(bench).members), commit: 4))
    bench.receive(from: 2, transfer: 7, .offer(snapshot.description))
    bench.receive(from: 2, transfer: 7, .chunk(offset: 0, bytes: snapshot.bytes))
    bench.housekeep()
    bench.wait(.milliseconds(150))
    #expect(bench.replicas.groups[0].applied == LogIndex(4) && bench.replicas.groups[0].receiving == nil)
  }

  @Test("After a loss of power the replica does not wait for a rival's log end or voters")
  func afterStart() throws {
    let bench = try Bench()
    bench.receive(from: 3, term: era, bench.append(bench.endedChange(to: founders(bench).members), commit: 4))
    try bench.restart(isAnswered: false)
    answer(bench, from: 2, term: 9, [(30, Configuration(members: try [2, 7, 8].map { try member($0) }))])
    let end = EntryID(index: LogIndex(4), term: Term(era))
    answer(bench, from: 3, term: era, last: end, [(3, raft(bench).configuration)])
    #expect(!raft(bench).isCatchingUp)
  }

  @Test("Nor does it wait for a voter whose removal has ended, though nobody remembers that commit")
  func removedBeforeStart() throws {
    let bench = try Bench()
    let remaining = Array(founders(bench).members.dropLast())
    bench.receive(from: 2, term: era, bench.append(bench.endedChange(to: remaining), commit: 4))
    try bench.restart(isAnswered: false)
    try #require(raft(bench).commit == .genesis)
    #expect(raft(bench).awaitedVoters == [ReplicaID(2)])
  }

  @Test("A leader does not count what a rival acknowledges, and takes its log beyond the rival's")
  func acknowledgement() throws {
    let bench = try grown()
    bench.elect(in: era + 1)
    let reply = AppendReply(round: Round(1), result: .matched(LogIndex(5)), fsyncAge: .zero)
    let matched = Message.Body.appendReply(reply)
    bench.receive(from: 3, term: era + 1, matched)
    bench.receive(from: 2, term: 1, matched)
    #expect(raft(bench).commit == LogIndex(4))
    bench.receive(from: 2, term: era + 1, matched)
    #expect(raft(bench).commit == LogIndex(5))
    bench.receive(from: 2, transfer: 0, .wanted(atLeast: LogIndex(100_000)))
    #expect(raft(bench).lastIndex == LogIndex(4_101), "a long way is gone in steps")
  }

  @Test("A leader keeps its term when it hears a rival leader")
  func sameTerm() throws {
    let bench = try grown()
    bench.elect(in: era + 1)
    bench.receive(from: 2, term: 1, beat)
    #expect(raft(bench).term == Term(era + 1) && raft(bench).role == .leader)
  }

  @Test("The later era stays in force even if it can have no leader without its rivals")
  func outnumbered() throws {
    let bench = try grown(to: 4)
    #expect(!follows(bench, founders(bench).members, areCopies: true))
  }

  /// Member lists that a healthy peer and an old copy can both have. Replica 1 knows the voters 1 to 5.
  struct Lists: Sendable, CustomTestStringConvertible {
    let testDescription: String
    var wanted: [UInt64] = [1, 2, 3, 4, 5]
    var removed: [UInt64] = []
    var replaced: [UInt64] = []
    let voters: [UInt64]
    var learners: [UInt64] = []

    static let all = [
      Lists(testDescription: "a new learner", voters: [1, 2, 3], learners: [6]),
      Lists(testDescription: "without a wanted voter", voters: [1, 2, 4, 5]),
      Lists(testDescription: "without a removed voter", wanted: [1, 2, 4, 5], voters: [1, 2, 4, 5]),
      Lists(testDescription: "an unknown voter", voters: [1, 2, 3, 4, 5, 6]),
      Lists(testDescription: "a departed voter", removed: [6], voters: [1, 2, 3, 4, 5, 6]),
      Lists(testDescription: "a missed voter", wanted: [1, 2, 3], removed: [4, 5, 6], voters: [1, 2, 3, 5, 6]),
      Lists(
        testDescription: "a missed successor", wanted: [1, 2, 3, 4, 7], removed: [5, 6], voters: [1, 2, 3, 4, 6]),
      Lists(testDescription: "a successor of the same name", removed: [6], replaced: [5], voters: [1, 2, 3, 4, 6]),
      Lists(testDescription: "missed growth", wanted: Array(1...6), removed: [7], voters: Array(1...7)),
      Lists(testDescription: "a former learner", removed: [6], replaced: [5], voters: [1, 2, 3, 4, 6], learners: [5]),
      Lists(testDescription: "beside a replacement", removed: [6], replaced: [5], voters: Array(1...6)),
      Lists(testDescription: "a change that ended elsewhere", wanted: [1, 2, 3], removed: [4, 5], voters: [1, 2, 3]),
    ]
  }

  @Test("Healthy peers are followed and copies are not, whatever their members", arguments: Lists.all, [true, false])
  func memberLists(_ lists: Lists, areCopies: Bool) throws {
    let bench = try grown()
    func members(_ numbers: [UInt64]) throws -> [Member] {
      try numbers.map { try founders(bench).member(ReplicaID($0)) ?? member($0) }
    }
    try tellRows(
      bench, members(lists.wanted), removed: members(lists.removed), replaced: members(lists.replaced), revision: 5)
    let theirs = try members(lists.voters) + lists.learners.map { try member($0, role: .learner) }
    #expect(follows(bench, theirs, areCopies: areCopies) == !areCopies)
  }

  @Test("Control rows of an earlier era are not taken, whatever their revision")
  func olderRows() throws {
    let bench = try grown()
    try tellRows(bench, raft(bench).configuration.members, era: 2, revision: 5)
    try tellRows(bench, founders(bench).members, era: 1, revision: 50)
    #expect(bench.replicas.controlRevision == Revision(5))
    try tellRows(bench, raft(bench).configuration.members + [try member(6)], era: 3, revision: 3)
    #expect(bench.replicas.controlRevision == Revision(3))
  }

  @Test("A replica that has forgotten that the change is committed follows no rival, and can still lead")
  func vouched() throws {
    let bench = try Bench()
    bench.receive(from: 3, term: era, bench.append(bench.endedChange(to: founders(bench).members), commit: 4))
    try bench.restart()
    try #require(raft(bench).commit == .genesis)
    #expect(!follows(bench, founders(bench).members, areCopies: true))
    bench.elect(in: era + 1)
    #expect(raft(bench).role == .leader)
  }

  @Test("Status names a removed node that greets with entries of its own")
  func removedRival() throws {
    let bench = try Bench()
    let remaining = Array(founders(bench).members.dropLast())
    bench.receive(from: 2, term: era, bench.append(bench.endedChange(to: remaining), commit: 4))
    try tellRows(bench, remaining, revision: 5)
    bench.greet(3, last: 2)
    #expect(bench.replicas.rivals(at: bench.now).isEmpty)
    bench.greet(3, last: 9)
    #expect(bench.replicas.rivals(at: bench.now).map(\.node) == [Bench.nodes[2]])
    #expect(bench.replicas.rivals(at: bench.now + .seconds(11)).isEmpty)
    bench.replicas.groups[0].refusedRivals = [:]
    bench.call { $0.step(0, .cut(LogIndex(4)), at: $1, into: &$2) }
    bench.greet(3, last: 3, term: 9)
    #expect(bench.replicas.rivals(at: bench.now).count == 1, "also where the log here is compacted")
  }

  // MARK: Refusals

  /// Lets half a minute pass, in which only replica 2 answers.
  private func waitBesideOnePeer(_ bench: Bench) {
    for _ in 0..<30 {
      bench.wait(.seconds(1))
      answer(bench, from: 2, term: 1, last: EntryID(index: .genesis, term: .zero), [(1, founders(bench))])
    }
  }

  @Test("After a start a member that calls the node revoked is not done without, until it accepts the node")
  func revoked() throws {
    let bench = try Bench()
    try bench.restart(isAnswered: false)
    bench.feed(.refusedAsRevoked(by: Bench.nodes[2]))
    waitBesideOnePeer(bench)
    #expect(raft(bench).isRejoining && !bench.hasCampaigned)
    #expect(bench.replicas.notServing(at: bench.now).contains("refused by wales-1: its certificate is revoked"))
    bench.feed(.welcomed(LinkID(9), try #require(bench.replicas.links.hello(of: Bench.nodes[2]))))
    waitBesideOnePeer(bench)
    #expect(!raft(bench).isRejoining)
  }

  @Test("The same holds for a member that refuses it as removed, if newer rows say so", arguments: [true, false])
  func removed(byRows: Bool) throws {
    let bench = try Bench()
    try bench.restart(isAnswered: false)
    if byRows { try tellRows(bench, Array(founders(bench).members.dropFirst()), revision: 5) }
    bench.feed(.refused(node: Bench.nodes[2], .notAMember))
    waitBesideOnePeer(bench)
    #expect(raft(bench).isRejoining == byRows)
  }

  @Test("A refusal does not count from a node that is revoked or removed itself", arguments: [true, false])
  func notAccepted(isRevoked: Bool) throws {
    let bench = try Bench()
    try bench.restart(isAnswered: false)
    bench.feed(.refusedAsRevoked(by: Bench.nodes[2]))
    if isRevoked {
      bench.feed(.peerIsRevoked(Bench.nodes[2]))
    } else {
      try tellRows(bench, Array(founders(bench).members.dropLast()), revision: 5)
    }
    waitBesideOnePeer(bench)
    #expect(!raft(bench).isRejoining)
  }

  @Test("A waiting replica names the silent voter, and not one that waits too")
  func awaited() throws {
    let bench = try Bench()
    try bench.restart(isAnswered: false)
    let standing = Standing(last: Self.rivalEnd, told: nil, isRejoining: true, configurations: [])
    bench.receive(from: 2, term: 1, .standing(standing))
    #expect(bench.replicas.notServing(at: bench.now).contains("waits for wales-1 to tell"))
  }

  @Test("A refusal does not stop a replica that takes part, nor does it count when the process begins again")
  func running() throws {
    let bench = try Bench()
    bench.feed(.refusedAsRevoked(by: Bench.nodes[2]))
    bench.elect()
    #expect(raft(bench).role == .leader && bench.replicas.notServing(at: bench.now) == "")
    bench.call { $0.putBack(at: $1, into: &$2) }
    bench.greet(2)
    waitBesideOnePeer(bench)
    #expect(!raft(bench).isRejoining)
  }
}
