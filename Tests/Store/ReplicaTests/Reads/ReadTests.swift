import QuartetBase
import QuartetModel
import QuartetRaft
import Testing
import QuartetWire

@testable import QuartetReplica

@Suite("Reads on their way to a reader and back")
struct ReadTests {
  @Test("An answer from an older state than was applied when the read began is not given, and the read is asked again")
  func olderAnswer() throws {
    let bench = try Bench()
    bench.elect()
    let last = bench.replicas.groups[0].raft.lastIndex
    bench.receive(
      from: 3, term: 2, .appendReply(AppendReply(round: Round(1), result: .matched(last), fsyncAge: .zero)))
    try #require(bench.replicas.groups[0].applied == last)
    let query = ReadRequest.Query.range(RangeQuery(range: .all))
    bench.feed(
      .client(
        ClientToken(connection: 1, number: 1),
        .read(keyspace: "england", ReadRequest(consistency: .linearizable, query: query))))

    let old = try #require(answer(bench, revision: 1))
    #expect(bench.replies.isEmpty)
    let new = try #require(answer(bench, revision: last.rawValue))
    #expect(new != old)
    #expect(bench.replies.count { if case .read = $0.body { true } else { false } } == 1)
  }

  @Test("Only a leader that was just confirmed reads an applied revision without a round")
  func appliedRevision() throws {
    func readsAtOnce(revision: UInt64, after silence: Interval) throws -> Bool {
      let bench = try Bench(trustsClock: false)
      bench.elect()
      let raft = bench.replicas.groups[0].raft
      let reply = AppendReply(round: raft.newestRound, result: .matched(raft.lastIndex), fsyncAge: .zero)
      bench.receive(from: 3, term: 2, .appendReply(reply))
      bench.wait(silence)
      try #require(bench.replicas.groups[0].revision == Revision(2) && bench.replicas.groups[0].raft.role == .leader)
      let request = ReadRequest(consistency: .linearizable, query: .rows(["key"], revision: Revision(revision)))
      bench.feed(.client(ClientToken(connection: 1, number: 1), .read(keyspace: "england", request)))
      return !bench.reads.isEmpty
    }
    #expect(try readsAtOnce(revision: 2, after: .milliseconds(10)))
    #expect(try !readsAtOnce(revision: 2, after: .milliseconds(150)))
    #expect(try !readsAtOnce(revision: 3, after: .milliseconds(10)))
    #expect(try !readsAtOnce(revision: 0, after: .milliseconds(10)))
  }

  /// A range takes many read transactions. The file that it began on may be found wrong and be replaced before it ends.
  @Test(
    "What a read says that was begun on a replaced state file is not given, and no damage of the new one",
    arguments: [true, false])
  func replacedFile(isDamaged: Bool) throws {
    let bench = try Bench()
    bench.elect()
    let last = bench.replicas.groups[0].raft.lastIndex
    bench.receive(
      from: 3, term: 2, .appendReply(AppendReply(round: Round(1), result: .matched(last), fsyncAge: .zero)))
    let consistency = ReadConsistency.stale(maxAge: .seconds(60), notBefore: .zero)
    let query = ReadRequest.Query.range(RangeQuery(range: .all))
    bench.feed(
      .client(
        ClientToken(connection: 1, number: 1),
        .read(keyspace: "england", ReadRequest(consistency: consistency, query: query))))
    let job = try #require(bench.reads.last)

    bench.receive(from: 3, term: 5, .heartbeat(Heartbeat(commit: .genesis, round: Round(9), quorumAge: .zero)))
    bench.call { replicas, now, effects in replicas.foundDamage(0, "a test", at: now, into: &effects) }
    let snapshot = try bench.snapshot(of: bench.entries(through: 40))
    bench.receive(from: 3, transfer: 7, .offer(snapshot.description))
    bench.receive(from: 3, transfer: 7, .chunk(offset: 0, bytes: snapshot.bytes))
    try #require(bench.replicas.groups[0].causes.quarantine == nil && bench.replicas.groups[0].applied == LogIndex(40))

    let value = ReadResult.Value.range(RangeResult(items: [], more: false, count: 0))
    let result: ReadDone.Result =
      isDamaged ? .failed(.storage(.corrupt(what: "a row"))) : .value(value, Revision(40))
    bench.feed(.readDone(ReadDone(id: job.id, group: Bench.group, result: result)))
    #expect(bench.replies.isEmpty)
    #expect(bench.replicas.groups[0].causes.quarantine == nil)
  }

  /// Confirms the leader, and answers the newest read with a state of `revision`; returns which read that was.
  private func answer(_ bench: Bench, revision: UInt64) -> UInt64? {
    bench.wait(.milliseconds(60))
    let round = bench.replicas.groups[0].raft.newestRound
    bench.receive(from: 3, term: 2, .heartbeatReply(HeartbeatReply(round: round, fsyncAge: .zero, isSuspended: false)))
    guard let job = bench.reads.last else { return nil }
    let value = ReadResult.Value.range(RangeResult(items: [], more: false, count: 0))
    bench.feed(.readDone(ReadDone(id: job.id, group: Bench.group, result: .value(value, Revision(revision)))))
    return job.id
  }

  @Test("A read that is never fresh enough is refused when its time is over, also where every question is answered at once")
  func neverFresh() throws {
    let bench = try Bench()
    bench.elect()
    let last = bench.replicas.groups[0].raft.lastIndex
    func answerAll() {
      let round = bench.replicas.groups[0].raft.newestRound
      bench.receive(
        from: 3, term: 2, .appendReply(AppendReply(round: round, result: .matched(last), fsyncAge: .zero)))
      bench.receive(from: 3, term: 2, .heartbeatReply(HeartbeatReply(round: round, fsyncAge: .zero, isSuspended: false)))
    }
    answerAll()
    let consistency = ReadConsistency.stale(maxAge: .milliseconds(1), notBefore: .zero)
    let query = ReadRequest.Query.range(RangeQuery(range: .all))
    bench.feed(
      .client(
        ClientToken(connection: 1, number: 1),
        .read(keyspace: "england", ReadRequest(consistency: consistency, query: query))))
    let value = ReadResult.Value.range(RangeResult(items: [], more: false, count: 0))
    var done = 0
    for _ in 0..<400 where bench.replies.isEmpty {
      // The reader needs longer than the answer may be old.
      bench.wait(.milliseconds(5))
      answerAll()
      for job in bench.reads[done...] {
        bench.feed(.readDone(ReadDone(id: job.id, group: Bench.group, result: .value(value, Revision(last.rawValue)))))
        done += 1
      }
    }
    let failure = bench.replies.compactMap { if case .failed(let failure) = $0.body { failure } else { nil } }.first
    #expect(failure?.code == .tooStale)
    #expect(done > 1)
  }

  /// A voter goes by its own settings, and may help to elect another leader when they say so.
  @Test("A lease lasts no longer than any peer protects a leader")
  func shortestProtection() throws {
    let bench = try Bench()
    bench.elect()
    let last = bench.replicas.groups[0].raft.lastIndex
    bench.receive(
      from: 3, term: 2, .appendReply(AppendReply(round: Round(1), result: .matched(last), fsyncAge: .zero)))
    bench.wait(.milliseconds(60))
    let round = bench.replicas.groups[0].raft.newestRound
    bench.receive(from: 3, term: 2, .heartbeatReply(HeartbeatReply(round: round, fsyncAge: .zero, isSuspended: false)))
    func isValid(after interval: Interval) -> Bool { bench.replicas.groups[0].raft.leaseValid(at: bench.now + interval) }
    #expect(isValid(after: .milliseconds(260)) && !isValid(after: .milliseconds(270)))
    bench.greet(3, electionMin: .milliseconds(150), last: last.rawValue)
    #expect(isValid(after: .milliseconds(110)) && !isValid(after: .milliseconds(120)))
  }

  /// Has applied ten entries of replica 3, which then answers for a while how far it is.
  private func follow(_ bench: Bench) {
    bench.receive(from: 3, term: 3, bench.append(bench.entries(through: 10), commit: 10))
    for round in UInt64(2)...8 {
      bench.receive(
        from: 3, term: 3, .heartbeat(Heartbeat(commit: LogIndex(10), round: Round(round), quorumAge: .zero)))
      bench.forgetFrames()
      bench.wait(.milliseconds(100))
      for case .readIndex(let nonce) in bench.messages.map(\.body) {
        bench.receive(
          from: 3, term: 3, .readIndexReply(ReadIndexReply(nonce: nonce, index: LogIndex(10), quorumAge: .zero)))
      }
    }
  }

  private func readStale(_ bench: Bench) {
    let consistency = ReadConsistency.stale(maxAge: .seconds(60), notBefore: .zero)
    let request = ReadRequest(consistency: consistency, query: .range(RangeQuery(range: .all)))
    bench.feed(.client(ClientToken(connection: 1, number: 1), .read(keyspace: "england", request)))
  }

  /// The machine may have been stopped since it heard of the leader.
  @Test("Where clocks are not trusted, a stale read asks the leader, if there is one, how old the state is")
  func agesByClock() throws {
    for trustsClock in [true, false] {
      let bench = try Bench()
      bench.replicas.configuration.timing.trustsClock = trustsClock
      follow(bench)
      readStale(bench)
      #expect(bench.reads.count == (trustsClock ? 1 : 0))
      // Cut off, it answers by what it has.
      bench.wait(.seconds(2))
      try #require(bench.replicas.groups[0].raft.leader == nil)
      let before = bench.reads.count
      readStale(bench)
      #expect(bench.reads.count == before + 1)
    }
  }

  @Test(
    "A client's proof of age spares the leader only if no pause can stop both the client's clock and the node's",
    arguments: [
      (7, "10.0.0.1:7400", true), (8, "10.0.0.1:7400", false), (nil, "10.0.0.1:7400", false),
      (8, "127.0.0.1:7400", true),
    ] as [(UInt64?, String, Bool)])
  func sharedMachine(nodeMachine: UInt64?, otherNode: String, isAnswered: Bool) throws {
    let bench = try Bench(trustsClock: false)
    let nodes = ["127.0.0.1:7410", otherNode].map {
      ClusterMap.Node(name: "n", nation: "wales", supplier: "a", client: "", peer: $0, http: "")
    }
    bench.replicas.configuration.machine = NodeMachine(id: nodeMachine, nodes: nodes)
    follow(bench)
    var request = ReadRequest(
      consistency: .stale(maxAge: .seconds(60), notBefore: .zero), query: .range(RangeQuery(range: .all)))
    (request.confirmedRevision, request.machine) = (Revision(1), 8)
    bench.forgetFrames()
    bench.feed(.client(ClientToken(connection: 1, number: 1), .read(keyspace: "england", request)))
    #expect(bench.reads.count == (isAnswered ? 1 : 0) && questions(bench) == (isAnswered ? 0 : 1))
  }

  @Test("A replica that led until it was cut off still says how old its state is")
  func formerLeader() throws {
    let bench = try Bench()
    bench.elect()
    let last = bench.replicas.groups[0].raft.lastIndex
    bench.receive(
      from: 3, term: 2, .appendReply(AppendReply(round: Round(1), result: .matched(last), fsyncAge: .zero)))
    bench.wait(.milliseconds(60))
    let round = bench.replicas.groups[0].raft.newestRound
    bench.receive(from: 3, term: 2, .heartbeatReply(HeartbeatReply(round: round, fsyncAge: .zero, isSuspended: false)))
    bench.wait(.milliseconds(500))
    bench.wait(.seconds(2))
    try #require(bench.replicas.groups[0].raft.role != .leader)
    readStale(bench)
    #expect(bench.reads.count == 1)
  }

  @Test("A stale read that a leader does not answer is answered by what the replica knows, when its time is over")
  func silentLeader() throws {
    let bench = try Bench()
    bench.replicas.configuration.timing.trustsClock = false
    follow(bench)
    // It does not campaign, and goes on believing in the leader.
    bench.feed(.disk(DiskReport(fsyncAge: .zero, isFull: true, free: 0)))
    bench.wait(.seconds(2))
    try #require(bench.replicas.groups[0].raft.leader != nil)
    readStale(bench)
    #expect(bench.reads.isEmpty)
    for _ in 0..<12 { bench.wait(.milliseconds(100)) }
    #expect(bench.reads.count == 1)
  }

  @Test("A question that the leader does not answer is asked again when its time is over, and nobody looks every few moments")
  func lostQuestion() throws {
    let bench = try Bench()
    bench.receive(from: 2, term: 3, .heartbeat(Heartbeat(commit: .genesis, round: Round(1), quorumAge: .zero)))
    let start = bench.now
    let read = ReadRequest(consistency: .linearizable, query: .range(RangeQuery(range: .all)))
    bench.feed(.client(ClientToken(connection: 1, number: 1), .read(keyspace: "england", read)))
    #expect(questions(bench) == 1)
    var ticks = 0
    while questions(bench) < 2, ticks < 20 {
      bench.wait(bench.replicas.deadline - bench.now)
      ticks += 1
    }
    #expect(bench.now - start == bench.replicas.questionPatience)
    #expect(ticks <= 3)
  }

  @Test("A read succeeds on a path whose answers come after the question was repeated", arguments: [180, 280])
  func slowPath(roundTrip: Int64) throws {
    let bench = try Bench(trustsClock: false)
    follow(bench)
    let start = bench.now
    bench.forgetFrames()
    let read = ReadRequest(consistency: .linearizable, query: .range(RangeQuery(range: .all)))
    bench.feed(.client(ClientToken(connection: 1, number: 1), .read(keyspace: "england", read)))
    var onTheirWay: [(nonce: ReadNonce, due: Moment)] = []
    for round in UInt64(9)...60 where bench.reads.isEmpty {
      for case .readIndex(let nonce) in bench.messages.map(\.body) {
        onTheirWay.append((nonce, bench.now + .milliseconds(roundTrip)))
      }
      bench.forgetFrames()
      bench.receive(from: 3, term: 3, .heartbeat(Heartbeat(commit: LogIndex(10), round: Round(round), quorumAge: .zero)))
      bench.wait(.milliseconds(20))
      while let first = onTheirWay.first, first.due <= bench.now {
        let reply = ReadIndexReply(nonce: onTheirWay.removeFirst().nonce, index: LogIndex(10), quorumAge: .zero)
        bench.receive(from: 3, term: 3, .readIndexReply(reply))
      }
    }
    #expect(bench.reads.count == 1 && bench.now - start == .milliseconds(roundTrip))
  }

  @Test("The answer to a question does not serve a read that arrived after it was asked")
  func laterRead() throws {
    let bench = try Bench(trustsClock: false)
    follow(bench)
    bench.forgetFrames()
    let read = ReadRequest(consistency: .linearizable, query: .range(RangeQuery(range: .all)))
    for number in UInt64(1)...3 { bench.feed(.client(ClientToken(connection: 1, number: number), .read(keyspace: "england", read))) }
    let nonces = bench.messages.compactMap { if case .readIndex(let nonce) = $0.body { nonce } else { nil } }
    try #require(nonces.count == 3)
    bench.receive(from: 3, term: 3, .readIndexReply(ReadIndexReply(nonce: nonces[1], index: LogIndex(10), quorumAge: .zero)))
    #expect(bench.reads.count == 2)
  }

  private func questions(_ bench: Bench) -> Int {
    bench.frames.reduce(0) { count, sent in
      guard let messages = sent.frame.groupMessages else { return count }
      return count + messages.count { if case .readIndex = $0.message.body { true } else { false } }
    }
  }
}
