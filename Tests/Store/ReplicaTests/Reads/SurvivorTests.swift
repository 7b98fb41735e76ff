import QuartetBase
import QuartetModel
import QuartetRaft
import QuartetWire
import Testing

@testable import QuartetReplica

@Suite("Stale reads of a replica that has lost its majority")
struct SurvivorTests {
  private static let hour = Interval.seconds(3_600)
  private static let written: Int64 = 1_790_000_000_000

  /// Returns a follower that has applied a write and an entry without a timestamp. It also has an uncommitted write
  /// from an hour later.
  private func follower() throws -> Bench {
    let bench = try Bench()
    bench.readsAtOnce = true
    var entries: [Entry] = []
    for date in [Self.written, 0, Self.written + Self.hour.milliseconds] {
      let header = EntryHeader(
        epoch: 1, group: Bench.group, term: Term(2), index: LogIndex(UInt64(entries.count) + 2), kind: .noop,
        logTime: .zero, wallTime: WallTime(milliseconds: date), previousHash: entries.last?.hash ?? bench.genesis.digest
      )
      entries.append(Entry(header: header, payload: []))
    }
    bench.receive(from: 3, term: 3, bench.append(entries, commit: 3))
    try #require(bench.replicas.groups[0].applied == LogIndex(3))
    return bench
  }

  /// The follower after a restart, with a clock that shows `later` after the applied write.
  private func survivor(_ later: Interval) throws -> Bench {
    let bench = try follower()
    bench.call { _, _, effects in effects.append(.state(.checkpoint(Bench.group))) }
    bench.housekeep()
    try bench.restart(isAnswered: false)
    try #require(bench.replicas.groups[0].applied == LogIndex(3))
    bench.replicas.wallTime = WallTime(milliseconds: Self.written + later.milliseconds)
    return bench
  }

  @Test("A linearizable read at an applied revision waits for a leader, whose history may be another")
  func pinnedReads() throws {
    let bench = try survivor(Self.hour)
    for revision: UInt64 in [3, 4, 0] {
      let request = ReadRequest(consistency: .linearizable, query: .rows(["key"], revision: Revision(revision)))
      bench.feed(.client(ClientToken(connection: 1, number: revision), .read(keyspace: "england", request)))
    }
    #expect(bench.replies == [])
  }

  private func ask(_ bench: Bench, maxAge: Interval, notBefore: Revision = .zero) {
    let request = ReadRequest(
      consistency: .stale(maxAge: maxAge, notBefore: notBefore), query: .range(RangeQuery(range: .all)))
    bench.feed(.client(ClientToken(connection: 1, number: 1), .read(keyspace: "england", request)))
  }

  private func read(_ bench: Bench, maxAge: Interval, notBefore: Revision = .zero) throws -> ClientReply {
    let before = bench.replies.count
    ask(bench, maxAge: maxAge, notBefore: notBefore)
    for _ in 0..<20 where bench.replies.count == before { bench.wait(.milliseconds(100)) }
    return try #require(bench.replies.dropFirst(before).first)
  }

  @Test("A recorded confirmation makes a keyspace without writes younger, if the state has reached it")
  func confirmed() throws {
    for isDurable in [true, false] {
      let bench = try follower()
      if isDurable { bench.call { _, _, effects in effects.append(.state(.checkpoint(Bench.group))) } }
      bench.replicas.wallTime = WallTime(milliseconds: Self.written + Self.hour.milliseconds * 2)
      bench.wait(.seconds(11))
      bench.replicas.groups[0].reads.freshness.confirm(LogIndex(3), asked: bench.now, applied: LogIndex(3))
      bench.wait(.seconds(2))
      try bench.restart(isAnswered: false)
      bench.replicas.wallTime = WallTime(milliseconds: Self.written + Self.hour.milliseconds * 3)
      let age = try read(bench, maxAge: Self.hour * 2).staleness?.age
      #expect(age == (isDurable ? Self.hour + .seconds(2) : nil))
    }
  }

  @Test("After a restart the age counts from the newest applied write, and is told as a least age")
  func restarted() throws {
    let bench = try survivor(Self.hour * 3)
    let staleness = try #require(try read(bench, maxAge: Self.hour * 4).staleness)
    #expect(staleness.age == Self.hour * 3 && staleness.isLeast)
    let refused = try #require(try read(bench, maxAge: Self.hour * 5 / 2).failure)
    #expect(refused.code == .tooStale && refused.message.contains("at least 10800000 ms"))
    #expect(try read(bench, maxAge: Self.hour * 4, notBefore: Revision(4)).failure?.code == .tooStale)
  }

  @Test("Just after a start a read waits for a leader; later it is answered at once, and the node becomes ready")
  func waiting() throws {
    let bench = try survivor(Self.hour)
    ask(bench, maxAge: Self.hour * 2)
    #expect(bench.replies.isEmpty)
    bench.wait(.seconds(2))
    #expect(bench.replies.count == 1 && !bench.replicas.servesReads(at: bench.now))
    ask(bench, maxAge: Self.hour * 2)
    #expect(bench.replies.count == 2)
    bench.wait(.seconds(9))
    #expect(bench.replicas.servesReads(at: bench.now))
  }

  @Test("A clock that stands before the newest write lets only reads through that allow a day")
  func clockBehind() throws {
    let bench = try survivor(Self.hour * -100_000)
    bench.wait(.seconds(5))
    #expect(try read(bench, maxAge: Self.hour).failure?.message.contains("correct the clock") == true)
    let staleness = try #require(try read(bench, maxAge: Self.hour * 24).staleness)
    #expect(staleness.age >= .seconds(5) && staleness.isLeast)
  }

  @Test("A replica that has applied nothing, or whose state is damaged, answers at no age")
  func unusable() throws {
    let blank = try Bench()
    let damaged = try survivor(Self.hour)
    damaged.call { replicas, now, effects in replicas.foundDamage(0, "a test", at: now, into: &effects) }
    for (bench, code) in [(blank, FailureCode.tooStale), (damaged, .notServing)] {
      bench.wait(.seconds(20))
      #expect(try read(bench, maxAge: Bounds.intervalMax).failure?.code == code)
      #expect(!bench.replicas.servesReads(at: bench.now))
    }
  }

  @Test("A read that waits for a leader that is gone is answered with a least age", arguments: [true, false])
  func leaderGoes(isForgotten: Bool) throws {
    let bench = try follower()
    bench.replicas.configuration.timing.trustsClock = false
    bench.call { replicas, now, _ in
      replicas.groups[0].reads.freshness.confirm(LogIndex(3), asked: now, applied: LogIndex(3))
    }
    // With a full disk the follower does not campaign, so it does not forget its leader.
    bench.feed(.disk(DiskReport(fsyncAge: .zero, isFull: !isForgotten, free: 0)))
    let staleness = try #require(try read(bench, maxAge: Self.hour).staleness)
    #expect((bench.replicas.groups[0].raft.leader == nil) == isForgotten)
    #expect(staleness.isLeast && staleness.age > .seconds(1) && staleness.age < .seconds(2))
  }
}

extension ClientReply {
  fileprivate var staleness: Staleness? { if case .read(let result) = body { result.staleness } else { nil } }
  var failure: Failure? { if case .failed(let failure) = body { failure } else { nil } }
}
