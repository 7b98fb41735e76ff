import QuartetBase
import QuartetRaft
import QuartetWire
import Testing

@testable import QuartetReplica

/// Tests a process that resumes from a VM snapshot that includes its memory.
@Suite("Processes that are put back with their memory")
struct PutBackTests {
  /// A peer welcomes the node on a new link.
  /// - Parameter running: the reading of the peer's monotonic clock.
  private func welcome(_ bench: Bench, _ number: UInt64, running: Interval, process: UInt64 = 1, wall: Interval = .zero)
  {
    let hello = PeerHello(
      versions: Versions.protocolRange, featureLevel: Versions.featureLevel, cluster: bench.genesis.cluster, epoch: 1,
      node: Bench.nodes[Int(number) - 1], store: Bench.storeID(number), bootCount: process,
      nonce: Identifier(high: number, low: process), electionMin: .milliseconds(300), callee: Bench.nodes[0],
      logs: [PeerHello.LogEnd(group: Bench.group, last: EntryID(index: LogIndex(1), term: Term(1)))])
    let date = WallTime(milliseconds: 1_790_000_000_000 + wall.milliseconds)
    let reading = ClockReading(running: .zero + running, wall: date)
    bench.feed(.welcomed(LinkID(10 + number), hello, PeerClock(reading, greeted: bench.now)))
  }

  private func start(_ bench: Bench) -> UInt64 { bench.replicas.hello(to: Bench.nodes[1]).bootCount }

  @Test("It begins again as a later start, and a vote that it had yet to write is not given")
  func beginsAgain() throws {
    let bench = try Bench()
    welcome(bench, 2, running: .seconds(100))
    welcome(bench, 3, running: .seconds(500))
    bench.tellsLog = false
    let last = EntryID(index: LogIndex(9), term: Term(4))
    bench.receive(from: 3, term: 5, .vote(VoteRequest(last: last, isTransfer: true)))
    let before = start(bench)
    bench.call { replicas, now, _ in
      replicas.groups[0].reads.freshness.confirm(LogIndex(1), asked: now, applied: LogIndex(1))
    }
    let age = { bench.replicas.groups[0].reads.freshness.basis(applied: LogIndex(1)) }
    #expect(age() != nil)
    bench.forgetFrames()
    bench.wait(.seconds(1))
    welcome(bench, 2, running: .seconds(3_700))
    #expect(start(bench) == before)
    welcome(bench, 3, running: .seconds(8_000))
    #expect(start(bench) == before + 1)
    #expect(bench.notes.contains(.putBack))
    #expect(age() == nil, "its clock has lost time since")
    #expect(bench.replicas.groups[0].raft.isRejoining && !bench.replicas.groups[0].raft.hardState.suspended)
    bench.tellsLog = true
    bench.tellLog()
    for number in UInt64(2)...3 { bench.greet(number) }
    #expect(!bench.messages.contains { if case .voteReply(let reply) = $0.body { reply.granted } else { false } })
    // Clock readings from before the rejoin must not trigger another one.
    welcome(bench, 3, running: .seconds(9_000))
    #expect(start(bench) == before + 1)
    bench.answerQuestions()
    #expect(!bench.replicas.groups[0].raft.isRejoining)
  }

  @Test(
    "A link that breaks, a peer that starts again and a clock that is a little wrong are no reason",
    arguments: [
      (Interval.seconds(3_600), UInt64(1), Interval.seconds(3_600)), (.milliseconds(3_600_900), 1, .zero),
      (.seconds(5), 2, .seconds(3_630)), (.seconds(5), 2, .seconds(-86_400)),
    ])
  func goesOn(passed: Interval, process: UInt64, wall: Interval) throws {
    let bench = try Bench()
    welcome(bench, 2, running: .seconds(100))
    let before = start(bench)
    bench.wait(.seconds(3_600))
    welcome(bench, 2, running: .seconds(100) + passed, process: process, wall: wall)
    #expect(start(bench) == before)
  }

  @Test(
    "A leader finds out without clocks when a peer has an entry of its term that it lacks",
    arguments: [(UInt64(2), UInt64(1), true), (2, 0, false), (1, 1, false)])
  func forgottenEntry(term: UInt64, ahead: UInt64, isPutBack: Bool) throws {
    let bench = try Bench()
    bench.elect()
    var hello = try #require(bench.replicas.links.hello(of: Bench.nodes[1]))
    hello.logs[0].last = EntryID(index: bench.replicas.groups[0].raft.lastIndex + ahead, term: Term(term))
    bench.feed(.welcomed(LinkID(12), hello))
    #expect(bench.notes.contains(.putBack) == isPutBack)
    #expect((bench.replicas.groups[0].raft.role == .leader) != isPutBack)
  }

  @Test("A peer that has started since cannot say that nothing was lost")
  func coarse() throws {
    let bench = try Bench()
    welcome(bench, 2, running: .seconds(100))
    welcome(bench, 3, running: .seconds(500))
    let before = start(bench)
    bench.wait(.seconds(1))
    welcome(bench, 2, running: .seconds(103))
    welcome(bench, 3, running: .seconds(1), process: 2, wall: .seconds(3))
    #expect(start(bench) == before && bench.replicas.peerClocks.isInDoubt)
    bench.wait(.seconds(1))
    #expect(start(bench) == before + 1)
  }

  @Test("Of a peer that has started since, the date tells")
  func byDate() throws {
    let bench = try Bench()
    welcome(bench, 2, running: .seconds(100))
    let before = start(bench)
    bench.wait(.seconds(1))
    welcome(bench, 2, running: .seconds(1), process: 2, wall: .seconds(600))
    #expect(bench.replicas.peerClocks.isInDoubt && start(bench) == before)
    bench.wait(.seconds(1))
    #expect(start(bench) == before + 1, "nobody else says otherwise")
  }

  @Test("While one peer's clock is ahead nothing is promised; another peer's word ends the doubt")
  func oneWrongClock() throws {
    let bench = try Bench()
    welcome(bench, 2, running: .seconds(100))
    welcome(bench, 3, running: .seconds(500))
    let before = start(bench)
    bench.wait(.milliseconds(500))
    welcome(bench, 2, running: .seconds(3_700))
    let vote = Message.Body.vote(VoteRequest(last: EntryID(index: LogIndex(9), term: Term(4)), isTransfer: true))
    for number in UInt64(2)...3 { bench.greet(number) }
    bench.forgetFrames()
    bench.receive(from: 3, term: 5, vote)
    #expect(!bench.messages.contains { if case .voteReply = $0.body { true } else { false } })
    welcome(bench, 3, running: .milliseconds(500_500))
    bench.receive(from: 3, term: 5, vote)
    #expect(bench.messages.contains { if case .voteReply(let reply) = $0.body { reply.granted } else { false } })
    bench.wait(.seconds(2))
    #expect(start(bench) == before)
  }
}
