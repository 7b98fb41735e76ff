import QuartetBase
import QuartetModel
import QuartetRaft
import QuartetTestSupport
import QuartetWire
import Testing

@testable import QuartetReplica

@Suite("Costly transactions at a leader")
struct CostlyTransactionTests {
  /// A leader that counts two keys at most, and whose reads wait until the test lets them run.
  private final class Leader {
    let bench: Bench
    private var term: UInt64 = 2
    private var lastNumber: UInt64 = 0

    init(level: UInt16 = Versions.featureLevel) throws {
      bench = try Bench(level: level)
      bench.replicas.configuration.countedKeysMax = 2
      bench.elect()
      commit()
    }

    /// A leader that has applied a large write in no time, and so lets the most work into its log.
    static func fast() throws -> Leader {
      let leader = try Leader()
      leader.send(CostlyTransactionTests.large, on: 99)
      leader.commit()
      leader.bench.replies.removeAll()
      return leader
    }

    var group: HostedGroup { bench.replicas.groups[0] }

    func commit() {
      let reply = AppendReply(round: group.raft.newestRound, result: .matched(group.raft.lastIndex), fsyncAge: .zero)
      for number in UInt64(2)...3 { bench.receive(from: number, term: term, .appendReply(reply)) }
    }

    /// Another replica leads for a term, and then this one again.
    func loseAndRegainLeadership() {
      bench.receive(from: 2, term: term + 1, .heartbeat(Heartbeat(commit: .genesis, round: Round(1), quorumAge: .zero)))
      term += 2
      bench.elect(in: term)
    }

    @discardableResult
    func send(_ body: CommandBody, request: Identifier = .zero, on connection: UInt64 = 1, timeLeft: Interval? = nil)
      -> UInt64
    {
      lastNumber += 1
      let command = Command(
        envelope: Envelope(request: request, keepFor: request.isZero ? .zero : .seconds(3_600)), body: body)
      bench.feed(
        .client(
          ClientToken(connection: connection, number: lastNumber),
          .propose(keyspace: "england", command: command.bytes),
          timeLeft: timeLeft))
      return lastNumber
    }

    func result(of number: UInt64) throws -> CommandResult? {
      guard case .applied(let bytes, _)? = bench.replies.first(where: { $0.number == number })?.body else { return nil }
      return try CommandResult(bytes: bytes)
    }

    /// What feature level 4 makes of the log, by request id, with the state at its end.
    func wholeEvaluation() throws -> (results: [Identifier: CommandResult], state: MemoryState) {
      var header = StateHeader(founding: bench.genesis.groups[0], of: bench.genesis)
      header.featureLevel = 4
      let state = MemoryState(header: header)
      var results: [Identifier: CommandResult] = [:]
      for case .write(let writes) in bench.logged {
        for entry in writes.flatMap(\.persist.entries) where entry.kind == .command {
          let (command, _, _) = try Command.reading(entry.payload)
          let evaluation = try state.execute(
            command, index: entry.index.rawValue, term: entry.term.rawValue, logTime: entry.header.logTime,
            entryHash: entry.hash)
          results[command.envelope.request] = results[command.envelope.request] ?? evaluation.result
        }
      }
      return (results, state)
    }
  }

  private static let all = Operation.range(RangeQuery(range: .all))
  private static func put(_ number: Int) -> Operation { .put(key: Key("k\(number)"), value: "v", wantsPrevious: true) }

  @Test("Every answer is exact through repeats and changes of leader, or says that compaction has taken it")
  func seeded() throws {
    var (exact, repeated, notKept) = (0, 0, 0)
    for seed in ChosenSeeds.or(0..<30) {
      var random = SplitMix64(seed: seed)
      let leader = try Leader()
      var sent: [(number: UInt64, request: Identifier, body: CommandBody, isRepeat: Bool)] = []
      var compactions: [(answersBefore: Int, revision: Revision)] = []
      for _ in 0..<120 {
        let connection = UInt64(1 + random.below(3))
        switch random.below(12) {
        case 0...3:
          let (key, past) = (
            random.below(8), Revision(max(2, leader.group.revision.rawValue - UInt64(random.below(2))))
          )
          var steps = [Self.all, Self.put(key), .range(RangeQuery(range: .all, limit: 2, reverse: true))]
          if random.oneIn(4) {
            steps.insert(.delete(KeyRange(start: Key("k\(key + 1)"), end: nil), wantsPrevious: true), at: 2)
          }
          if random.oneIn(4) { steps.append(.range(RangeQuery(range: .all, revision: past))) }
          let (request, body) = (random.identifier(), CommandBody.transaction(Transaction(success: steps)))
          sent.append((leader.send(body, request: request, on: connection), request, body, false))
        case 4, 5:
          guard let earlier = sent.suffix(12).randomElement(using: &random) else { continue }
          sent.append(
            (leader.send(earlier.body, request: earlier.request, on: connection), earlier.request, earlier.body, true))
        case 6 where random.oneIn(3):
          compactions.append((leader.bench.replies.count, leader.group.revision))
          leader.send(.compact(leader.group.revision))
        case 7 where random.oneIn(4): leader.loseAndRegainLeadership()
        case 8, 9: leader.bench.finishRead()
        default: leader.commit()
        }
      }
      for _ in sent { (_, _) = (leader.commit(), leader.bench.finishRead()) }

      let expected = try leader.wholeEvaluation().results
      for (number, request, _, isRepeat) in sent {
        let place = try #require(leader.bench.replies.firstIndex { $0.number == number }, "seed \(seed): no answer")
        guard let result = try leader.result(of: number) else { continue }
        if case .appliedBefore(let revision, _) = result {
          // A transaction reads the revision before its own, or an earlier one that it names.
          let named =
            sent.first { $0.request == request }.flatMap { $0.body.namedRevision } ?? Revision(revision.rawValue - 1)
          #expect(compactions.contains { $0.answersBefore <= place && $0.revision > named }, "seed \(seed)")
          notKept += 1
        } else {
          try #require(result == expected[request], "seed \(seed), request \(number)")
          (exact, repeated) = (exact + 1, repeated + (isRepeat ? 1 : 0))
        }
      }
      #expect(leader.group.completions.pending.isEmpty && leader.group.scheduler.isIdle)
    }
    guard !ChosenSeeds.exist else { return }
    #expect(exact > 300 && repeated > 50 && notKept > 10, "\(exact), \(repeated), \(notKept)")
  }

  @Test("A leader leaves an answer open, whatever level the cluster began at", arguments: [UInt16(1), 4, 5])
  func level(_ level: UInt16) throws {
    let leader = try Leader(level: level)
    leader.send(.transaction(Transaction(success: (0..<3).map(Self.put))))
    let number = leader.send(.transaction(Transaction(success: [Self.all])))
    leader.commit()
    #expect(try leader.result(of: number) == nil)
    leader.bench.finishRead()
    guard case .transaction(let result)? = try leader.result(of: number), case .range(let page) = result.responses[0]
    else { throw StorageError.missing }
    #expect(page.count == 3)
  }

  @Test("Ranges that earlier steps split into thousands of empty parts are left open too")
  func splitRanges() throws {
    let leader = try Leader()
    leader.bench.replicas.configuration.countedKeysMax = Limits.countedKeysMax
    let count = Operation.range(RangeQuery(range: .all, countOnly: true))
    let request = Identifier(high: 1, low: 1)
    let steps = (100..<164).map(Self.put) + Array(repeating: count, count: 64)
    let number = leader.send(.transaction(Transaction(success: steps)), request: request)
    leader.commit()
    #expect(try leader.result(of: number) == nil)
    while !leader.bench.reads.isEmpty { leader.bench.finishRead() }
    #expect(try leader.result(of: number) == leader.wholeEvaluation().results[request])
  }

  @Test("The history of an open answer is kept through a compaction, and no longer")
  func keptHistory() throws {
    let leader = try Leader()
    leader.send(.transaction(Transaction(success: (0..<3).map(Self.put))))
    leader.send(.transaction(Transaction(success: [Self.all])))
    leader.commit()
    let open = leader.group.revision
    leader.send(.compact(open))
    leader.commit()
    leader.bench.wait(.milliseconds(100))
    #expect(leader.group.completions.historyKeptAfter == Revision(open.rawValue - 1))
    leader.bench.finishRead()
    leader.bench.wait(.milliseconds(100))
    #expect(leader.group.completions.historyKeptAfter == open)
  }

  private static let large = CommandBody.transaction(
    Transaction(success: [.put(key: "k", value: Value([UInt8](repeating: 7, count: 900_000)), wantsPrevious: false)]))
  private static let delete = CommandBody.transaction(
    Transaction(success: [.delete(KeyRange(prefix: "none/"), wantsPrevious: false)]))
  private static let plain = CommandBody.transaction(Transaction(success: [put(1)]))

  @Test("Another caller's write and a renewal pass a caller's waiting writes, which keep their order")
  func order() throws {
    let leader = try Leader.fast()
    let before = leader.group.raft.lastIndex
    let own = (0..<20).map { leader.send($0 % 4 == 3 ? Self.plain : Self.delete) }
    #expect(leader.group.raft.lastIndex == before + 2)
    let passing = [leader.send(Self.plain, on: 2), leader.send(.transaction(Transaction(.renew(LeaseID(1)))))]
    leader.commit()
    #expect(leader.bench.replies.map(\.number) == own.prefix(2) + passing)
    for _ in own { leader.commit() }
    #expect(leader.bench.replies.map(\.number).filter { !passing.contains($0) } == own)
  }

  @Test("Writes that may be costly but are cheap share the log, and neither busy callers nor equal ones starve them")
  func cheapRanges() throws {
    for (others, body) in [(2, Self.delete), (40, Self.plain)] {
      let leader = try Leader.fast()
      var (callers, answers, seen) = ([UInt64: UInt64](), [UInt64: Int](), 0)
      func send(_ caller: UInt64) { callers[leader.send(caller == 0 ? Self.delete : body, on: caller)] = caller }
      for caller in (0...UInt64(others)).reversed() {
        for _ in 0..<(caller == 0 && others > 2 ? 0 : 8) { send(caller) }
      }
      for round in 0..<40 {
        if round == 10, others > 2 { send(0) }
        leader.commit()
        leader.bench.wait(.milliseconds(20))
        let replies = leader.bench.replies[seen...]
        seen = replies.endIndex
        for reply in replies {
          let caller = try #require(callers[reply.number])
          if reply.failure == nil { answers[caller, default: 0] += 1 }
          send(caller)
        }
      }
      #expect(answers[0, default: 0] >= (others > 2 ? 15 : 150), "\(answers)")
    }
  }

  @Test("Callers get equal work, whatever the sizes of their writes")
  func equalWork() throws {
    let leader = try Leader.fast()
    let third = CommandBody.transaction(
      Transaction(success: [.put(key: "k", value: Value([UInt8](repeating: 7, count: 300_000)), wantsPrevious: false)]))
    // These fill the log, so that all the others wait.
    for _ in 0..<3 { leader.send(Self.delete, on: 3) }
    let large = (0..<20).map { _ in leader.send(Self.large) }
    let small = (0..<60).map { _ in leader.send(third, on: 2) }
    for _ in 0..<20 { leader.commit() }
    let firstHalf = leader.bench.replies.map(\.number).prefix(43)
    #expect((8...12).contains(firstHalf.count(where: large.contains)) && firstHalf.contains(small[20]))
  }

  @Test("A write that would wait too long is refused at once or at half its time, and is never proposed")
  func refusedEarly() throws {
    let leader = try Leader.fast()
    let before = leader.group.raft.lastIndex
    let waiting = (0..<40).map { _ in leader.send(Self.large, timeLeft: .seconds(60)) }
    let hasty = leader.send(Self.large, on: 2, timeLeft: .milliseconds(300))
    leader.bench.wait(.milliseconds(200))
    let (late, patient) = (
      leader.send(Self.plain, timeLeft: .milliseconds(300)), leader.send(Self.plain, timeLeft: .seconds(60))
    )
    #expect(leader.bench.replies.map(\.number) == [hasty, late])
    #expect(leader.bench.replies.allSatisfy { $0.failure?.code == .overloaded && $0.failure?.outcome == .notApplied })
    for _ in waiting { leader.commit() }
    #expect(try leader.result(of: patient) != nil && leader.group.raft.lastIndex == before + 41)
  }

  @Test("One caller's waiting writes take at most half of the queue's memory")
  func memory() throws {
    let leader = try Leader.fast()
    for _ in 0..<70 { leader.send(Self.large) }
    let refused = leader.bench.replies.count
    #expect((10...25).contains(refused))
    leader.send(Self.large, on: 2)
    #expect(leader.bench.replies.count == refused)
  }

  @Test("Costly writes wait for a follower that lags, and plain ones do not")
  func slowFollower() throws {
    let leader = try Leader()
    leader.bench.replicas.configuration.proposalsWaiting = 1_024
    func hear(unapplied: UInt64) {
      let reply = HeartbeatReply(round: leader.group.raft.newestRound, fsyncAge: .zero, unapplied: unapplied)
      leader.bench.receive(from: 3, term: 2, .heartbeatReply(reply))
      leader.bench.wait(.milliseconds(100))
    }
    for _ in 0..<10 {
      leader.send(Self.large, timeLeft: .seconds(60))
      leader.commit()
    }
    hear(unapplied: 100)
    let (costly, plain) = (leader.send(Self.large, on: 2), leader.send(Self.plain, on: 3))
    for _ in 0..<3 { leader.commit() }
    #expect(try leader.result(of: costly) == nil && leader.result(of: plain) != nil)
    hear(unapplied: 0)
    for _ in 0..<3 { leader.commit() }
    #expect(try leader.result(of: costly) != nil)
  }

  @Test("No transaction that returns rows starts while its connection has too many answers to read")
  func congested() throws {
    let leader = try Leader()
    leader.bench.replicas.congestedConnections = [1]
    let (returning, silent) = (leader.send(Self.plain), leader.send(Self.large))
    #expect(leader.bench.replies.map(\.number) == [returning] && leader.bench.replies[0].failure?.code == .overloaded)
    leader.commit()
    #expect(try leader.result(of: silent) != nil)
  }

  @Test("A slow entry names its caller, whatever kind of work made it slow")
  func slowEntry() throws {
    let leader = try Leader()
    leader.send(Self.large)
    leader.commit()
    leader.send(.transaction(Transaction(success: [.range(RangeQuery(range: KeyRange(only: "k")))])), on: 9)
    leader.send(Self.plain, on: 8)
    leader.send(Self.large, on: 7)
    leader.bench.applyTime = .milliseconds(150)
    leader.commit()
    let slow = leader.bench.notes.compactMap { if case .slowRequest(let request) = $0 { request } else { nil } }
    #expect(slow.map(\.requester) == [.connection(9), .connection(7)])
  }
}

extension CommandBody {
  fileprivate var namedRevision: Revision? {
    guard case .transaction(let transaction) = self, case .range(let query)? = transaction.success.last else {
      return nil
    }
    return query.revision > .zero ? query.revision : nil
  }
}
