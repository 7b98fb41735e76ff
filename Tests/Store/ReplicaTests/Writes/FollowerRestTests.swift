import QuartetBase
import QuartetModel
import QuartetRaft
import Testing
import QuartetWire

@testable import QuartetReplica

/// A follower that nobody waits for lets entries gather before it applies them.
@Suite("A follower's rest")
struct FollowerRestTests {
  private let rest = Interval.milliseconds(250)
  private let client = ClientToken(connection: 1, number: 1)

  private func follower(entries count: UInt64) throws -> Bench {
    let bench = try Bench(followerRest: rest)
    bench.receive(from: 3, term: 3, bench.append(bench.entries(through: count), commit: count))
    return bench
  }

  @Test("Entries gather until the rest ends, and the deadline says when that is")
  func endsInTime() throws {
    let bench = try follower(entries: 30)
    let end = bench.replicas.groups[0].restEnds
    #expect(bench.replicas.groups[0].applied == LogIndex(1))
    #expect(end > bench.now && end <= bench.now + rest)
    #expect(bench.replicas.deadline <= end)
    bench.wait(end - bench.now - Interval(nanoseconds: 1))
    #expect(bench.replicas.groups[0].applied == LogIndex(1))
    bench.wait(Interval(nanoseconds: 1))
    #expect(bench.replicas.groups[0].applied == LogIndex(30))
    #expect(bench.replicas.groups[0].restEnds == .never)
    #expect(bench.replicas.deadline > bench.now)
  }

  @Test("What arrives meanwhile does not put the end off")
  func isNotPutOff() throws {
    let bench = try follower(entries: 30)
    let end = bench.replicas.groups[0].restEnds
    bench.wait((end - bench.now) / 2)
    let more = Array(bench.entries(through: 40)[29...])
    bench.receive(from: 3, term: 3, bench.append(more, commit: 40))
    #expect(bench.replicas.groups[0].restEnds == end)
    bench.wait(end - bench.now)
    #expect(bench.replicas.groups[0].applied == LogIndex(40))
  }

  @Test("Replicas that got entries at the same moment apply them at different ones, all within the rest")
  func endsApart() {
    for now in [Moment(nanoseconds: 1), Moment(nanoseconds: 3_141_592_653), Moment(nanoseconds: 1 << 60)] {
      let ends = (0..<8).map { HostedGroup.endOfRest(rest, turn: $0, from: now) }
      #expect(ends.allSatisfy { $0 > now && $0 <= now + rest })
      #expect(Set(ends).count == 8)
      // The next rest is as long as it may be.
      #expect(HostedGroup.endOfRest(rest, turn: 3, from: ends[3]) == ends[3] + rest)
    }
    #expect(HostedGroup.endOfRest(.zero, turn: 3, from: Moment(nanoseconds: 5)) == Moment(nanoseconds: 5))
  }

  @Test("Enough entries end it at once")
  func endsWhenFull() throws {
    let most = try Bench().replicas.configuration.followerRestEntries
    let few = try follower(entries: most)
    #expect(few.replicas.groups[0].applied == LogIndex(1))
    let many = try follower(entries: most + 2)
    #expect(many.replicas.groups[0].applied == LogIndex(most + 2))
  }

  @Test("A read that waits for an entry ends it at once")
  func endsForAReader() throws {
    let bench = try follower(entries: 30)
    bench.readsAtOnce = true
    let query = RangeQuery(range: KeyRange(only: Key([1])), limit: 1)
    bench.feed(.client(client, .read(keyspace: "england", ReadRequest(consistency: .linearizable, query: .range(query)))))
    // It asks the leader, and has applied what it will answer from.
    #expect(bench.replicas.groups[0].applied == LogIndex(30))
  }

  @Test("Whoever the leader wants to lead next applies at once, and says when it has")
  func endsForASuccessor() throws {
    let bench = try follower(entries: 30)
    func beat(_ round: UInt64, isSuccessor: Bool) -> [UInt64] {
      bench.forgetFrames()
      let beat = Heartbeat(commit: LogIndex(30), round: Round(round), quorumAge: .zero, isSuccessor: isSuccessor)
      bench.receive(from: 3, term: 3, .heartbeat(beat))
      return bench.messages.compactMap { if case .heartbeatReply(let reply) = $0.body { reply.unapplied } else { nil } }
    }
    #expect(beat(2, isSuccessor: false) == [29])
    #expect(bench.replicas.groups[0].applied == LogIndex(1))
    #expect(beat(3, isSuccessor: true) == [29])
    #expect(bench.replicas.groups[0].applied == LogIndex(30))
    #expect(beat(4, isSuccessor: true) == [0])
  }

  @Test("A replica that knows no leader may be the next one: it has applied what it can")
  func endsWithoutALeader() throws {
    let bench = try follower(entries: 30)
    // A candidate of a later term asks for its vote, long after it last heard the leader of this one.
    bench.receive(
      from: 2, term: 4, .appendReply(AppendReply(round: Round(1), result: .matched(LogIndex(2)), fsyncAge: .zero)))
    #expect(bench.replicas.groups[0].raft.leader == nil)
    #expect(bench.replicas.groups[0].applied == LogIndex(30))
  }
}
