import QuartetAdministration
import QuartetBase
import QuartetModel
import QuartetRaft
import QuartetTopology
import QuartetWire
import Testing

@testable import QuartetReplica

/// Replica 1 has committed a change from three voters to more, as entry 2. Replica 2 runs on a copy from before it.
@Suite("Histories that lack a change of voters")
struct RivalTests {
  private let beat = Message.Body.heartbeat(Heartbeat(commit: .zero, round: Round(1), quorumAge: .zero))
  private static let rivalEnd = EntryID(index: LogIndex(40), term: Term(9))
  private let vote = Message.Body.vote(VoteRequest(last: Self.rivalEnd, isTransfer: true))

  private func member(_ number: UInt64, role: MemberRole = .voter) throws -> Member {
    Member(
      replica: ReplicaID(number), node: try #require(NodeID("node-\(number)")), store: Bench.storeID(number),
      role: role, nation: .wales, supplier: "S\(number)")
  }

  private func grown(to count: UInt64 = 5) throws -> Bench {
    let bench = try Bench()
    let members = founders(bench).members + (try (4...count).map { try member($0) })
    bench.receive(from: 3, term: 2, bench.append([bench.change(to: Configuration(members: members))], commit: 2))
    bench.forgetFrames()
    return bench
  }

  private func founders(_ bench: Bench) -> Configuration { bench.genesis.groups[0].configuration }
  private func raft(_ bench: Bench) -> RaftGroup { bench.replicas.groups[0].raft }

  private func answer(
    _ bench: Bench, from number: UInt64, term: UInt64, last: EntryID = Self.rivalEnd,
    _ configurations: [(index: UInt64, configuration: Configuration)], ancestors: [Digest] = []
  ) {
    let placed = configurations.map { Standing.Placed(index: LogIndex($0.index), configuration: $0.configuration) }
    var standing = Standing(last: last, told: nil, isRejoining: false, configurations: placed)
    standing.ancestors = ancestors
    bench.receive(from: number, term: term, .standing(standing))
  }

  private func answerAsRival(_ bench: Bench, from number: UInt64 = 2, term: UInt64 = 9) {
    answer(bench, from: number, term: term, [(1, founders(bench))])
  }

  /// Makes replica 1 the leader of term 3, by the votes of replicas 2 and 3.
  private func elect(_ bench: Bench) throws {
    bench.wait(.seconds(2))
    let granted = VoteReply(granted: true, requestTerm: Term(3))
    for number in UInt64(2)...3 { bench.receive(from: number, term: 2, .preVoteReply(granted)) }
    for number in UInt64(2)...3 { bench.receive(from: number, term: 3, .voteReply(granted)) }
    try #require(raft(bench).role == .leader)
  }

  /// Gives the node control rows with these members, and with the other founders removed.
  private func tellRows(
    _ bench: Bench, _ members: [Member], removed: [Member] = [], replaced: [Member] = [], revision: UInt64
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
    let rows = ControlRows().transaction(try roster.changes()).success.compactMap { operation -> ControlCopy.Row? in
      if case .put(let key, let value, _) = operation { ControlCopy.Row(key: key, value: value.bytes) } else { nil }
    }
    bench.feed(.admitted(bench.genesis, ControlCopy(revision: Revision(revision), rows: rows)))
  }

  @Test("A rival gets no vote and is not followed, whatever its term and log, and status names it")
  func ignored() throws {
    let bench = try grown()
    bench.wait(.seconds(2))
    for body in [vote, beat] {
      bench.forgetFrames()
      bench.receive(from: 2, term: 9, body)
      answerAsRival(bench)
      #expect(bench.messages.map(\.body) == [.question])
    }
    #expect(raft(bench).term == Term(2) && raft(bench).leader == nil)
    #expect(bench.replicas.rivals(at: bench.now).map(\.node) == [Bench.nodes[1]])
    #expect(bench.replicas.rivals(at: bench.now + .seconds(11)).isEmpty)
  }

  @Test("A peer that has the change gets its vote after one question, and is asked again only two terms later")
  func kin() throws {
    let bench = try grown()
    bench.receive(from: 2, term: 9, vote)
    answer(bench, from: 2, term: 9, [(2, raft(bench).configuration)])
    #expect(raft(bench).hardState.votedFor == ReplicaID(2))
    bench.forgetFrames()
    bench.receive(from: 2, term: 10, beat)
    #expect(raft(bench).leader == ReplicaID(2) && !bench.messages.contains { $0.body == .question })
    bench.receive(from: 2, term: 11, beat)
    answerAsRival(bench, term: 11)
    #expect(raft(bench).term == Term(10))
  }

  @Test("A rival's snapshot is not taken")
  func snapshot() throws {
    let bench = try grown()
    let snapshot = try bench.snapshot(of: bench.entries(through: 40))
    bench.receive(from: 2, transfer: 7, .offer(snapshot.description))
    bench.receive(from: 2, transfer: 7, .chunk(offset: 0, bytes: snapshot.bytes))
    bench.wait(.milliseconds(150))
    #expect(bench.replicas.groups[0].applied == LogIndex(2) && bench.snapshotFrames.isEmpty)
  }

  @Test("After a loss of power the change is still known, and the replica does not wait for a rival's log end")
  func afterStart() throws {
    let bench = try grown(to: 4)
    bench.wait(.milliseconds(150))
    try bench.restart(isAnswered: false)
    answerAsRival(bench)
    for _ in 0..<110 where raft(bench).isRejoining {
      bench.wait(.milliseconds(100))
      answerAsRival(bench)
      answer(
        bench, from: 3, term: 2, last: EntryID(index: LogIndex(2), term: Term(2)), [(2, raft(bench).configuration)])
    }
    #expect(!raft(bench).isCatchingUp)
  }

  @Test("A leader does not count what a rival acknowledges, and takes its log beyond the rival's")
  func acknowledgement() throws {
    let bench = try grown()
    try elect(bench)
    let matched = Message.Body.appendReply(AppendReply(round: Round(1), result: .matched(LogIndex(3)), fsyncAge: .zero))
    for number in UInt64(2)...3 { bench.receive(from: number, term: 3, matched) }
    answer(bench, from: 3, term: 3, [(2, raft(bench).configuration)])
    answerAsRival(bench, term: 3)
    #expect(raft(bench).commit == LogIndex(2))
    #expect(raft(bench).progress(of: ReplicaID(3))?.match == LogIndex(3))
    // Replica 2 turns out to have caught up.
    bench.receive(from: 2, term: 3, matched)
    answer(bench, from: 2, term: 3, [(2, raft(bench).configuration)])
    #expect(raft(bench).commit == LogIndex(3))
    bench.receive(from: 2, transfer: 0, .wanted(atLeast: LogIndex(100_000)))
    #expect(raft(bench).lastIndex == LogIndex(4_099), "a long way is gone in steps")
  }

  @Test("A leader leaves a term that a rival leads too")
  func sameTerm() throws {
    let bench = try grown()
    try elect(bench)
    bench.receive(from: 2, term: 3, beat)
    answerAsRival(bench, term: 3)
    #expect(raft(bench).term == Term(4) && raft(bench).leader == nil)
  }

  @Test("A history that can have no leader without its rivals is not in force")
  func outnumbered() throws {
    let bench = try grown(to: 4)
    bench.receive(from: 2, term: 9, beat)
    answerAsRival(bench)
    #expect(raft(bench).leader == ReplicaID(3))
    bench.forgetFrames()
    bench.wait(.milliseconds(150))
    #expect(bench.messages.contains { $0.to == ReplicaID(3) && $0.body == .question })
    answerAsRival(bench, from: 3)
    bench.receive(from: 2, term: 9, beat)
    answerAsRival(bench)
    #expect(raft(bench).leader == ReplicaID(2))
  }

  @Test("A configuration at a higher index counts only if it can have followed the change")
  func laterIndex() throws {
    let bench = try grown()
    let present = raft(bench).configuration
    try tellRows(bench, present.members, revision: 5)
    let withLearner = Configuration(members: founders(bench).members + [try member(6, role: .learner)])
    bench.receive(from: 2, term: 9, beat)
    answer(bench, from: 2, term: 9, [(30, withLearner)])
    #expect(raft(bench).term == Term(2))
    let remaining = present.members.filter { $0.replica != ReplicaID(3) }
    bench.receive(from: 2, term: 9, beat)
    answer(bench, from: 2, term: 9, [(30, Configuration(members: remaining))])
    #expect(raft(bench).term == Term(2), "the rows still want replica 3")
    try tellRows(bench, remaining, revision: 6)
    bench.receive(from: 2, term: 9, beat)
    answer(bench, from: 2, term: 9, [(30, Configuration(members: remaining))])
    #expect(raft(bench).leader == ReplicaID(2))
  }

  @Test("A later configuration with one more voter counts unless that voter has departed", arguments: [true, false])
  func departedVoter(hasDeparted: Bool) throws {
    let bench = try grown()
    let (present, other) = (raft(bench).configuration.members, try member(6))
    try tellRows(bench, present, removed: hasDeparted ? [other] : [], revision: 5)
    bench.receive(from: 2, term: 9, beat)
    answer(bench, from: 2, term: 9, [(30, Configuration(members: present + [other]))])
    #expect(raft(bench).leader == ReplicaID(hasDeparted ? 3 : 2))
  }

  @Test("A replica that missed a departed voter's time follows when most of the wanted voters have that voter")
  func missedVoter() throws {
    let bench = try grown()
    let (wanted, other) = (founders(bench).members, try member(6))
    let departed = [try member(4), try member(5), other]
    try tellRows(bench, wanted, removed: departed, revision: 5)
    // The voters 4 and 5 are silent. Without this replica the others cannot commit their removal.
    let later = Configuration(members: wanted + [try member(5), other])
    bench.receive(from: 2, term: 9, beat)
    answer(bench, from: 2, term: 9, [(30, later)])
    #expect(raft(bench).term == Term(2))
    answer(bench, from: 3, term: 9, [(30, later)])
    bench.receive(from: 2, term: 9, beat)
    answer(bench, from: 2, term: 9, [(30, later)])
    #expect(raft(bench).leader == ReplicaID(2))
  }

  /// Returns whether replica 1 follows the replicas 2 and 3, which have committed these voters.
  private func follows(_ bench: Bench, _ voters: [Member]) -> Bool {
    answer(bench, from: 3, term: 9, [(30, Configuration(members: voters))])
    bench.receive(from: 2, term: 9, beat)
    answer(bench, from: 2, term: 9, [(30, Configuration(members: voters))])
    return raft(bench).term == Term(9)
  }

  @Test("It also follows when that voter had succeeded one of its own, under any name", arguments: [true, false])
  func missedSuccessor(isSameName: Bool) throws {
    let bench = try grown()
    let (staying, lost, missed) = (founders(bench).members + [try member(4)], try member(5), try member(6))
    if isSameName {
      try tellRows(bench, staying + [lost], removed: [missed], replaced: [lost], revision: 5)
    } else {
      try tellRows(bench, staying + [try member(7)], removed: [lost, missed], revision: 5)
    }
    #expect(follows(bench, staying + [missed]))
  }

  @Test("It does not follow two peers with a departed voter while its own voters can elect without them")
  func ownVotersSuffice() throws {
    let bench = try grown()
    let (present, other) = (raft(bench).configuration.members, try member(6))
    try tellRows(bench, present, removed: [other], revision: 5)
    #expect(!follows(bench, present + [other]))
  }

  @Test("It follows if any peer shows that its own change came before", arguments: [2, 3] as [UInt64], [true, false])
  func shownDescent(witness: UInt64, isSameEntry: Bool) throws {
    let bench = try grown()
    let (present, other) = (raft(bench).configuration, try member(6))
    try tellRows(bench, present.members, removed: [other], revision: 5)
    let earlier = Standing.Placed(index: LogIndex(isSameEntry ? 2 : 3), configuration: present)
    let later = Configuration(members: present.members + [other])
    answer(bench, from: witness, term: 8, [(30, later)], ancestors: [earlier.digest])
    #expect(follows(bench, later.members) == isSameEntry)
  }

  @Test("Only a peer of protocol 4 is told the earlier configurations", arguments: [3, 4] as [UInt16])
  func toldAncestors(version: UInt16) throws {
    let bench = try grown()
    bench.greet(2, versions: 1...version)
    bench.receive(from: 2, term: 2, .question)
    let told = bench.messages.compactMap { if case .standing(let standing) = $0.body { standing } else { nil } }
    #expect(told.map(\.ancestors.count) == [version == 4 ? 2 : 0])
  }

  @Test("Earlier configurations outlast a cut of the log, but not a snapshot")
  func keptAncestors() throws {
    let bench = try grown()
    let history = raft(bench).configurations(through: LogIndex(2))
    var lineage = Lineage(founders: founders(bench))
    lineage.follow(history)
    lineage.follow([history[1]])
    #expect(lineage.ancestors.map(\.digest) == history.map(\.digest))
    lineage.forgetReplacedLog()
    lineage.follow([history[1]])
    #expect(lineage.ancestors.map(\.digest) == [history[1].digest])
  }

  @Test("It follows a peer that has a second unknown voter, if that one is still wanted")
  func missedGrowth() throws {
    let bench = try grown()
    let (wanted, lost) = (raft(bench).configuration.members + [try member(6)], try member(7))
    try tellRows(bench, wanted, removed: [lost], revision: 5)
    #expect(follows(bench, wanted + [lost]))
  }

  @Test("Old copies are not followed because a departed voter was a learner in their time")
  func copiesWithLearner() throws {
    let bench = try grown()
    let (staying, lost, forgotten) = (founders(bench).members + [try member(4)], try member(5), try member(6))
    try tellRows(bench, staying + [lost], removed: [forgotten], replaced: [lost], revision: 5)
    #expect(!follows(bench, staying + [try member(5, role: .learner), forgotten]))
  }

  @Test("A replica that lags behind a replacement does not follow two old copies", arguments: [true, false])
  func copiesBesideReplacement(areOlderThanLostVoter: Bool) throws {
    let bench = try Bench()
    let (staying, forgotten, lost) = (founders(bench).members + [try member(4)], try member(5), try member(6))
    let change = bench.change(to: Configuration(members: staying + [lost]))
    bench.receive(from: 3, term: 2, bench.append([change], commit: 2))
    try tellRows(bench, staying + [lost], removed: [forgotten], replaced: [lost], revision: 5)
    #expect(!follows(bench, staying + [forgotten] + (areOlderThanLostVoter ? [] : [lost])))
  }

  @Test(
    "A history in which a change waits yields to most of the desired voters, if they have ended it in another",
    arguments: [true, false])
  func changeEndedElsewhere(areOldCopies: Bool) throws {
    let bench = try grown()
    try tellRows(bench, founders(bench).members, removed: [try member(4), try member(5)], revision: 5)
    let theirs: [(index: UInt64, configuration: Configuration)] = [(areOldCopies ? 1 : 2, founders(bench))]
    bench.receive(from: 2, term: 9, beat)
    answer(bench, from: 2, term: 9, theirs)
    #expect(raft(bench).term == Term(2))
    answer(bench, from: 3, term: 9, theirs)
    bench.receive(from: 2, term: 9, beat)
    answer(bench, from: 2, term: 9, theirs)
    #expect(raft(bench).term == Term(areOldCopies ? 2 : 9))
  }

  @Test("Control rows that lack a change of members are not taken, whatever their revision")
  func olderRows() throws {
    let bench = try grown()
    try tellRows(bench, raft(bench).configuration.members, revision: 5)
    try tellRows(bench, founders(bench).members, revision: 50)
    #expect(bench.replicas.controlRevision == Revision(5))
    try tellRows(bench, raft(bench).configuration.members + [try member(6)], revision: 3)
    #expect(bench.replicas.controlRevision == Revision(3), "these have one more")
  }

  @Test("A replica that has forgotten that the change is committed learns it from a peer")
  func vouched() throws {
    let bench = try grown()
    try bench.restart(isAnswered: false)
    try #require(raft(bench).commit == .genesis)
    answer(bench, from: 3, term: 2, [(2, raft(bench).configuration)])
    bench.receive(from: 2, term: 9, beat)
    answerAsRival(bench)
    #expect(raft(bench).term == Term(2) && !bench.replicas.rivals(at: bench.now).isEmpty)
  }

  @Test("Status names a removed node that greets with entries of its own")
  func removedRival() throws {
    let bench = try Bench()
    let remaining = Array(founders(bench).members.dropLast())
    bench.receive(from: 2, term: 2, bench.append([bench.change(to: Configuration(members: remaining))], commit: 2))
    try tellRows(bench, remaining, revision: 5)
    bench.greet(3, last: 2)
    #expect(bench.replicas.rivals(at: bench.now).isEmpty)
    bench.greet(3, last: 9)
    #expect(bench.replicas.rivals(at: bench.now).map(\.node) == [Bench.nodes[2]])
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
