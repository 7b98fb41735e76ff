import QuartetBase
import QuartetModel
import QuartetRaft
import QuartetWire
import Testing

@testable import QuartetReplica

/// Replica 1 is in era 0, as an old copy or because it lags. Replica 3 leads era 1.
@Suite("A replica that learns of a later era")
struct EraTests {
  private let era = Term(era: 1).rawValue
  private let beat = Message.Body.heartbeat(Heartbeat(commit: .zero, round: Round(1), quorumAge: .zero))

  private func raft(_ bench: Bench) -> RaftGroup { bench.replicas.groups[0].raft }

  /// Returns a replica that has committed 40 entries, and compacted 30 of them.
  private func compacted() throws -> Bench {
    let bench = try Bench()
    let entries = bench.entries(through: 40)
    try install(Array(entries.prefix(29)), from: 2, bench)
    bench.receive(from: 2, term: 2, bench.append(Array(entries.suffix(10)), commit: 40))
    try #require(raft(bench).firstIndex == LogIndex(31) && raft(bench).commit == LogIndex(40))
    bench.forgetFrames()
    return bench
  }

  private func install(_ entries: [Entry], from sender: UInt64, _ bench: Bench) throws {
    let snapshot = try bench.snapshot(of: entries)
    bench.receive(from: sender, transfer: 7, .offer(snapshot.description))
    bench.receive(from: sender, transfer: 7, .chunk(offset: 0, bytes: snapshot.bytes))
    bench.housekeep()
    bench.wait(.milliseconds(150))
  }

  private func results(_ bench: Bench) -> [AppendReply.Result] {
    bench.messages.compactMap { if case .appendReply(let reply) = $0.body { reply.result } else { nil } }
  }

  @Test("After one heartbeat or handshake it never campaigns, also after a restart", arguments: [true, false])
  func banned(byHandshake: Bool) throws {
    let bench = try Bench()
    bench.elect()
    if byHandshake { bench.greet(3, last: 4, term: era) } else { bench.receive(from: 3, term: era, beat) }
    bench.forgetFrames()
    for _ in 0..<2 {
      bench.receive(from: 3, term: era, .timeoutNow)
      for _ in 0..<30 { bench.wait(.seconds(1)) }
      #expect(!bench.hasCampaigned && raft(bench).leader == nil)
      #expect(bench.replicas.bannedKeyspaces == ["england"])
      try bench.restart()
    }
    let request = VoteRequest(last: EntryID(index: LogIndex(4), term: Term(era)), isTransfer: true)
    bench.receive(from: 3, term: era + 1, .vote(request))
    #expect(raft(bench).hardState.votedFor == ReplicaID(3))
  }

  @Test("With a longer, compacted log it acknowledges nothing, and leaves service at the era's first entry")
  func longerLog() throws {
    let bench = try compacted()
    let theirs = bench.endedChange(to: raft(bench).configuration.members)
    bench.receive(from: 3, term: era, bench.append(Array(theirs.prefix(2)), commit: 4))
    bench.receive(from: 3, term: era, bench.append(theirs, commit: 4))
    let own = EntryID(index: LogIndex(40), term: Term(2))
    let rejection = AppendReply.Result.rejected(previous: .genesis, hint: own, last: own.index)
    #expect(results(bench) == [rejection, .hashDiffers(at: LogIndex(4))])
    #expect(bench.replicas.groups[0].causes.quarantine?.isContradicted == true)
  }

  @Test("Another term at its commit index is a contradiction")
  func otherTermAtCommit() throws {
    let bench = try compacted()
    let previous = EntryID(index: LogIndex(40), term: Term(era))
    let probe = AppendRequest(previous: previous, previousHash: .zero, entries: [], commit: .genesis, round: Round(1))
    bench.receive(from: 3, term: era, .append(probe))
    #expect(results(bench) == [.hashDiffers(at: LogIndex(40))])
  }

  @Test("It gives up uncommitted entries of a term that the cluster used too")
  func sameTerm() throws {
    let bench = try Bench()
    let theirs = bench.endedChange(to: raft(bench).configuration.members)
    bench.receive(from: 2, term: 2, bench.append(bench.entries(through: 9), commit: 1))
    bench.receive(from: 3, term: era, bench.append(Array(theirs.suffix(1)), commit: 4))
    #expect(results(bench).last == .rejected(previous: LogIndex(3), hint: theirs[1].id, last: LogIndex(9)))
    bench.receive(from: 3, term: era, bench.append(theirs, commit: 4))
    #expect(results(bench).last == .matched(LogIndex(4)) && bench.replicas.groups[0].applied == LogIndex(4))
  }

  @Test("A late append does no harm to a replica of the leader's history")
  func lateAppend() throws {
    let bench = try compacted()
    let entries = bench.entries(through: 41)
    bench.receive(from: 3, term: era, bench.append(Array(entries.prefix(3)), commit: 4))
    bench.receive(from: 3, term: era, bench.append(Array(entries.suffix(1)), commit: 41))
    #expect(results(bench).last == .matched(LogIndex(41)) && bench.replicas.groups[0].causes.quarantine == nil)
  }

  @Test("It answers a linearizable read only in the era of its last committed entry", arguments: [true, false])
  func read(isLaterEra: Bool) throws {
    let bench = try compacted()
    let term = isLaterEra ? era : 3
    bench.receive(from: 3, term: term, beat)
    let request = ReadRequest(consistency: .linearizable, query: .range(RangeQuery(range: KeyRange(only: "k"))))
    bench.feed(.client(ClientToken(connection: 1, number: 1), .read(keyspace: "england", request)))
    for case .readIndex(let nonce) in bench.messages.map(\.body) {
      let reply = ReadIndexReply(nonce: nonce, index: LogIndex(4), quorumAge: .zero)
      bench.receive(from: 3, term: term, .readIndexReply(reply))
    }
    #expect(bench.reads.isEmpty == isLaterEra)
  }

  @Test("The same holds for reporting digests, and for being outvoted by them", arguments: [true, false])
  func digests(isLaterEra: Bool) throws {
    let bench = try Bench()
    let index = bench.replicas.configuration.digestInterval
    bench.receive(from: 3, term: isLaterEra ? era : 3, bench.append(bench.entries(through: index), commit: index))
    #expect(bench.frames.contains { if case .digests = $0.frame { true } else { false } } == !isLaterEra)
    let other = DigestReport(group: Bench.group, index: LogIndex(index), chainHead: Digest(of: [1]), setHash: .zero)
    for link in UInt64(2)...3 { bench.feed(.received(LinkID(link), .digests([other]))) }
    #expect((bench.replicas.groups[0].causes.quarantine == nil) == isLaterEra)
  }

  @Test("It takes a snapshot from before the era only from the era's leader", arguments: [2, 3] as [UInt64])
  func earlierSnapshot(sender: UInt64) throws {
    let bench = try Bench()
    bench.receive(from: 3, term: era, beat)
    try install(bench.entries(through: 30), from: sender, bench)
    #expect(bench.replicas.groups[0].applied == LogIndex(sender == 3 ? 30 : 1) && results(bench).isEmpty)
  }

  @Test("What a peer acknowledged here is not held against its log of a later era", arguments: [true, false])
  func shorterLog(isLaterEra: Bool) throws {
    let bench = try Bench()
    bench.replicas.ledger.acknowledged(Bench.storeID(3), Bench.group, LogIndex(40))
    bench.greet(3, last: 4, term: isLaterEra ? era : 2)
    #expect(bench.replicas.links.refusals.isEmpty == isLaterEra)
  }

  @Test(
    "A program of an earlier protocol is refused for that, but an old copy is refused as one", arguments: [1, 4, 7])
  func olderProgram(version: UInt16) throws {
    let bench = try Bench()
    for link in UInt64(2)...3 { bench.feed(.linkClosed(LinkID(link))) }
    bench.replicas.ledger.acknowledged(Bench.storeID(3), Bench.group, LogIndex(40))
    for peer in UInt64(2)...3 { bench.greet(peer, last: 4, versions: 1...version) }
    let shrank = PeerRefusal.logShrank(group: Bench.group, acknowledged: LogIndex(40), last: LogIndex(4))
    #expect(bench.replicas.links.nodes.isEmpty)
    #expect(bench.replicas.links.refusals.map(\.why.refusal) == [.version(Versions.protocolRange), shrank])
    bench.greet(2, last: 4, versions: 1...8)
    #expect(bench.replicas.links.nodes == [Bench.nodes[1]])
  }

  @Test("It learns no era from a disk of another cluster")
  func otherCluster() throws {
    let bench = try Bench()
    var hello = try #require(bench.replicas.links.hello(of: Bench.nodes[2]))
    hello.cluster = Identifier(high: 7, low: 7)
    hello.logs[0].last.term = Term(era: 9)
    bench.feed(.linkClosed(LinkID(3)))
    bench.feed(.greeted(LinkID(3), hello))
    bench.feed(.welcomed(LinkID(9), hello))
    bench.receive(from: 3, term: Term(era: 9).rawValue, beat)
    #expect(raft(bench).term == Term(1))
  }
}
