import QuartetBase
import QuartetModel
import QuartetRaft
import Testing
import QuartetWire

@testable import QuartetReplica

/// Who is heard and answered though something speaks against it, and who is not.
@Suite("Those who are removed or disowned")
struct OutcastTests {
  private let beat = Message.Body.heartbeat(Heartbeat(commit: .zero, round: Round(1), quorumAge: .zero))

  private func answers(_ bench: Bench, to node: NodeID) -> Int {
    bench.frames.count { frame in
      guard frame.node == node, let list = frame.frame.groupMessages else { return false }
      return list.contains { if case .heartbeatReply = $0.message.body { true } else { false } }
    }
  }

  @Test("A leader whom an uncommitted change removes is answered")
  func answersTheRemoved() throws {
    let bench = try Bench()
    let without3 = Configuration(members: [
      Bench.member(1, bench.replicas.store), Bench.member(2, Bench.storeID(2)),
    ])
    bench.receive(from: 2, term: 2, bench.append([bench.change(to: without3)], commit: 1))
    #expect(bench.replicas.groups[0].addresses.node(of: ReplicaID(3)) == nil)
    bench.receive(from: 3, term: 3, beat)
    #expect(answers(bench, to: Bench.nodes[2]) == 1)
    #expect(bench.replicas.groups[0].raft.leader == ReplicaID(3))
  }

  @Test("A member is let in until the change that removes it is committed")
  func admitsUntilCommitted() throws {
    let bench = try Bench()
    let without3 = Configuration(members: [
      Bench.member(1, bench.replicas.store), Bench.member(2, Bench.storeID(2)),
    ])
    bench.receive(from: 2, term: 2, bench.append([bench.change(to: without3)], commit: 1))
    bench.feed(.linkClosed(LinkID(3)))
    bench.greet(3)
    #expect(bench.replicas.links.node(of: LinkID(3)) == Bench.nodes[2])
    bench.receive(from: 2, term: 2, .heartbeat(Heartbeat(commit: LogIndex(2), round: Round(2), quorumAge: .zero)))
    bench.feed(.linkClosed(LinkID(3)))
    bench.greet(3)
    #expect(bench.replicas.links.node(of: LinkID(3)) == nil)
    #expect(bench.notes.last == .peerRefused(Bench.nodes[2], .notAMember))
  }

  @Test("A process beside which another one has its store hears nobody and says nothing, also when it is taken back")
  func disownedIsSilent() throws {
    let bench = try Bench()
    bench.receive(from: 2, term: 2, beat)
    #expect(answers(bench, to: Bench.nodes[1]) == 1)
    bench.feed(.refused(node: Bench.nodes[2], .doubled))
    bench.forgetFrames()
    bench.receive(from: 2, term: 2, beat)
    bench.call { replicas, now, effects in
      let hello = replicas.links.links[0].hello
      replicas.handle(.welcomed(LinkID(9), hello), at: now, into: &effects)
    }
    bench.receive(from: 3, term: 3, .vote(VoteRequest(last: EntryID(index: LogIndex(9), term: Term(2)), isTransfer: true)))
    bench.wait(.seconds(5))
    #expect(bench.frames.allSatisfy { $0.frame.spaceReport != nil })
    #expect(bench.replicas.groups[0].raft.term == Term(2))
    bench.feed(
      .client(
        ClientToken(connection: 1, number: 1),
        .read(
          keyspace: "england",
          ReadRequest(consistency: .linearizable, query: .range(RangeQuery(range: .all, limit: 1))))))
    guard case .failed(let failure)? = bench.replies.last?.body else {
      Issue.record("it was answered")
      return
    }
    #expect(failure.code == .notServing && failure.message.contains("refused by wales-1"))
  }

  @Test("A store that is told that it lacks what it acknowledged asks the others, and takes part when it has been caught up")
  func shrunkIsCaughtUp() throws {
    let bench = try Bench()
    bench.receive(from: 2, term: 2, beat)
    let start = bench.replicas.hello(to: Bench.nodes[1]).bootCount
    bench.feed(
      .refused(node: Bench.nodes[2], .logShrank(group: Bench.group, acknowledged: LogIndex(5), last: LogIndex(1))))
    #expect(bench.replicas.groups[0].raft.hardState.suspended)
    #expect(bench.replicas.hello(to: Bench.nodes[1]).bootCount > start, "what it promised before is told apart")
    #expect(bench.replicas.notServing(at: bench.now).contains("waits for scotland-1, wales-1"))
    for number in UInt64(2)...3 { bench.greet(number) }
    // Who found it out may be gone for good: nobody waits for its welcome.
    bench.forgetFrames()
    bench.receive(from: 2, term: 2, beat)
    #expect(answers(bench, to: Bench.nodes[1]) == 0)
    let standing = Standing(
      last: EntryID(index: LogIndex(5), term: Term(2)), told: nil, isRejoining: false, configurations: [])
    for number in UInt64(2)...3 { bench.receive(from: number, term: 2, .standing(standing)) }
    bench.receive(from: 2, term: 2, bench.append(bench.entries(through: 4), commit: 4))
    #expect(bench.replicas.groups[0].raft.isCatchingUp)
    bench.receive(from: 2, term: 2, bench.append(bench.entries(through: 5), commit: 5))
    #expect(!bench.replicas.groups[0].raft.isCatchingUp && !bench.replicas.groups[0].raft.hardState.suspended)
    #expect(bench.replicas.notServing(at: bench.now) == "")
  }

  @Test("A process from an older copy takes a later start than its peers know, each time another one, and hears no old refusals")
  func olderCopyBeginsAgain() throws {
    let bench = try Bench()
    try bench.restart(isAnswered: false)
    bench.feed(.refused(node: Bench.nodes[1], .olderBoot(seen: 40)))
    #expect(!bench.replicas.isForsworn && bench.replicas.hello(to: Bench.nodes[1]).bootCount == 41)
    bench.feed(.refused(node: Bench.nodes[2], .olderBoot(seen: 40)))
    #expect(bench.replicas.hello(to: Bench.nodes[1]).bootCount == 41)
    bench.greet(2)
    bench.greet(3)
    bench.answerQuestions()
    #expect(!bench.replicas.groups[0].raft.isCatchingUp)
    bench.feed(.refused(node: Bench.nodes[2], .olderBoot(seen: 40)))
    #expect(!bench.replicas.isForsworn)
    try bench.restart(isAnswered: false)
    let second = bench.replicas.hello(to: Bench.nodes[1]).bootCount
    try bench.restart()
    #expect(second > 41 && bench.replicas.hello(to: Bench.nodes[1]).bootCount > second)
    // One that has promised something does as if it had started.
    bench.feed(.refused(node: Bench.nodes[2], .olderBoot(seen: 90)))
    #expect(bench.replicas.hello(to: Bench.nodes[1]).bootCount == 91 && bench.replicas.groups[0].raft.isRejoining)
  }

  @Test("While links of a process that is gone may still be open, one on its store waits; after that it is silent for good")
  func doubledWaits() throws {
    let bench = try Bench()
    try bench.restart(isAnswered: false)
    bench.feed(.refused(node: Bench.nodes[1], .doubled))
    bench.wait(.seconds(6))
    // What was heard long before is about another time.
    for _ in 0..<3 {
      bench.feed(.refused(node: Bench.nodes[1], .doubled))
      #expect(!bench.replicas.isForsworn)
      bench.wait(.seconds(1))
    }
    bench.wait(.seconds(4))
    bench.feed(.refused(node: Bench.nodes[1], .doubled))
    #expect(bench.replicas.isForsworn)
  }

  @Test("When a process takes a later start, what still comes over its earlier links is not heard")
  func laterStartOfOneProcess() throws {
    let bench = try Bench()
    var later = try #require(bench.replicas.links.hello(of: Bench.nodes[1]))
    later.bootCount += 1
    bench.feed(.greeted(LinkID(20), later))
    #expect(bench.replicas.links.node(of: LinkID(2)) == nil)
    #expect(bench.replicas.links.node(of: LinkID(20)) == Bench.nodes[1])
  }

  @Test("A copy that lacks entries is told that its original is there; once that is gone, that it lacks them")
  func copyBesideItsOriginal() throws {
    let bench = try Bench()
    bench.replicas.ledger.acknowledged(Bench.storeID(2), Bench.group, LogIndex(5))
    var copy = try #require(bench.replicas.links.hello(of: Bench.nodes[1]))
    copy.nonce = Identifier(high: 2, low: 9)
    bench.feed(.greeted(LinkID(20), copy))
    #expect(bench.notes.last == .peerRefused(Bench.nodes[1], .doubled))
    bench.feed(.linkClosed(LinkID(2)))
    bench.feed(.greeted(LinkID(21), copy))
    let loss = PeerRefusal.logShrank(group: Bench.group, acknowledged: LogIndex(5), last: LogIndex(1))
    #expect(bench.notes.last == .peerRefused(Bench.nodes[1], loss))
  }

  @Test("A leader that is removed tells the callers of writes that were not safe yet that it will never know")
  func removedTells() throws {
    let bench = try Bench()
    bench.elect()
    func acknowledge(through index: UInt64) {
      for number in UInt64(2)...3 {
        bench.receive(
          from: number, term: 2,
          .appendReply(AppendReply(round: Round(1), result: .matched(LogIndex(index)), fsyncAge: .zero)))
      }
    }
    func put(_ number: UInt64) {
      let put = Operation.put(key: Key("k\(number)"), value: Value([1]), wantsPrevious: false)
      let command = Command(envelope: Envelope(), body: .transaction(Transaction(success: [put])))
      bench.feed(
        .client(ClientToken(connection: 1, number: number), .propose(keyspace: "england", command: command.bytes)))
    }
    acknowledge(through: 2)
    put(1)
    let others = Configuration(members: [Bench.member(2, Bench.storeID(2)), Bench.member(3, Bench.storeID(3))])
    bench.feed(.changeMembership(Bench.group, others))
    put(2)
    #expect(bench.replies.isEmpty)
    acknowledge(through: 4)
    #expect(bench.replicas.groups[0].raft.role == .follower)
    #expect(bench.replies.map(\.number).sorted() == [1, 2])
    for reply in bench.replies {
      switch reply.body {
      case .applied: #expect(reply.number == 1)
      case .failed(let failure):
        #expect(reply.number == 2 && failure.outcome == .unknown && failure.code == .unavailable)
      default: Issue.record("\(reply.number) was answered with something else")
      }
    }
  }
}
