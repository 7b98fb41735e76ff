import QuartetBase
import QuartetModel
import QuartetRaft
import QuartetWire
import Testing

@testable import QuartetReplica

@Suite("The cluster's time")
struct ClusterClockTests {
  private static let start: Int64 = 1_767_225_600_000
  private static let hour: Int64 = 3_600_000
  private let noon = WallTime(milliseconds: Self.start)

  /// Returns a node's clock after it has received its peers' readings. The arguments are offsets from true time in
  /// milliseconds.
  private func clock(own: Int64, peers: [Int64]) -> ClusterClock {
    var clock = ClusterClock()
    for (place, offset) in peers.enumerated() {
      let reading = ClockReading(running: .zero, wall: WallTime(milliseconds: Self.start + offset))
      clock.heard(reading, from: NodeID("wales-\(place + 1)")!, WallTime(milliseconds: Self.start + own), at: .zero)
    }
    return clock
  }

  private func time(_ clock: ClusterClock, own: Int64, after stamped: WallTime = .zero) -> Int64 {
    clock.time(WallTime(milliseconds: Self.start + own), after: stamped).milliseconds - Self.start
  }

  @Test("A node goes by its own clock while that agrees with the others' median, else by the median")
  func median() {
    for (own, peers, expected) in [
      (0, [900, -900], 0), (0, [Self.hour, 0, 0, 0], 0), (Self.hour, [0, 5, 10, 0], 0), (-Self.hour, [0, 40], 0),
      // With two peers that disagree, or fewer than two peers, the node cannot tell who is right and keeps its own
      // time.
      (Self.hour, [0, Self.hour * 2], Self.hour), (Self.hour, [0], Self.hour), (Self.hour, [], Self.hour),
    ] as [(Int64, [Int64], Int64)] {
      let clock = clock(own: own, peers: peers)
      #expect(abs(time(clock, own: own) - expected) <= 40, "\(own) among \(peers)")
      #expect(clock.isWrong == (own != expected), "\(own) among \(peers)")
    }
  }

  @Test("Every node finds the one whose clock is wrong")
  func wrong() {
    #expect(clock(own: 0, peers: [0, Self.hour, 10]).wrong == [NodeID("wales-2")!])
    #expect(clock(own: Self.hour, peers: [0, 0, 0, 0]).wrong.isEmpty)
    #expect(clock(own: 0, peers: [-50, 0]).wrong.isEmpty)
  }

  @Test("A clock that is set is noticed at the next event, before anything is stamped by it")
  func setClock() {
    var clock = clock(own: 0, peers: [0, 0])
    let later = Moment(nanoseconds: 1_000_000_000)
    let fast = WallTime(milliseconds: Self.start + 1_000 + Self.hour)
    clock.follow(fast, at: later)
    #expect(clock.isWrong && clock.time(fast, after: .zero).milliseconds == Self.start + 1_000)
    clock.follow(WallTime(milliseconds: Self.start + 1_000), at: later)
    #expect(!clock.isWrong)
  }

  @Test("What arrives late does not make a clock wrong, and what was heard long ago judges nobody")
  func late() {
    var clock = clock(own: 0, peers: [0, 0])
    let later = Moment(nanoseconds: 3_000_000_000)
    let now = WallTime(milliseconds: Self.start + 3_000)
    for name in ["wales-1", "wales-2"] {
      clock.heard(ClockReading(running: .zero, wall: noon), from: NodeID(name)!, now, at: later)
    }
    #expect(!clock.isWrong && clock.wrong.isEmpty)
    clock.judge(WallTime(milliseconds: Self.start + 30_000 + Self.hour), at: Moment(nanoseconds: 30_000_000_000))
    #expect(!clock.isWrong)
  }

  @Test("It does not run backwards, and one entry with a date of the far future does not stop it")
  func monotonic() {
    let clock = clock(own: 0, peers: [0, 0])
    #expect(time(clock, own: 0, after: WallTime(milliseconds: Self.start + 700)) == 700)
    #expect(time(clock, own: 0, after: WallTime(milliseconds: Self.start - 700)) == 0)
    #expect(time(clock, own: 0, after: WallTime(milliseconds: Self.start + Self.hour)) == 0)
    #expect(time(clock, own: 0, after: WallTime(milliseconds: .max)) == 0)
    #expect(time(clock, own: 0, after: WallTime(milliseconds: .min)) == 0)
  }

  /// Delivers the clock readings that peers send every few seconds.
  private func tellClocks(_ bench: Bench, of numbers: [UInt64], ahead: Int64 = 0) {
    for number in numbers {
      let reading = ClockReading(running: bench.now, wall: WallTime(milliseconds: Self.start + ahead))
      bench.feed(.received(LinkID(number), .timedSpace(SpaceReport(free: 1 << 30, isLow: false), reading)))
    }
  }

  @Test("A leader whose clock is an hour fast stamps and answers by the others', says so, and hands over")
  func leader() throws {
    let bench = try Bench()
    bench.elect()
    bench.replicas.wallTime = WallTime(milliseconds: Self.start + Self.hour)
    tellClocks(bench, of: [2, 3])
    let put = Operation.put(key: Key("k"), value: Value([1]), wantsPrevious: false)
    let command = Command(envelope: Envelope(), body: .transaction(Transaction(success: [put])))
    bench.feed(.client(ClientToken(connection: 1, number: 1), .propose(keyspace: "england", command: command.bytes)))
    for number in UInt64(2)...3 {
      let reply = AppendReply(round: Round(1), result: .matched(LogIndex(3)), fsyncAge: .zero)
      bench.receive(from: number, term: 2, .appendReply(reply))
    }
    #expect(bench.replies.last?.header.time == noon)
    #expect(bench.replicas.groups[0].raft.lastWallTime == noon)
    #expect(bench.replicas.clockLack == .milliseconds(-Self.hour))
    bench.wait(.milliseconds(200))
    #expect(bench.replicas.clockHandOver != nil)
    #expect(bench.replicas.groups[0].raft.transferTarget != nil)
  }

  @Test("Transfers because of a clock get rarer, and wait for a snapshot that is being sent", arguments: [false, true])
  func pauses(sendsSnapshot: Bool) throws {
    let bench = try Bench()
    bench.elect()
    bench.replicas.wallTime = WallTime(milliseconds: Self.start + Self.hour)
    if sendsSnapshot {
      bench.replicas.groups[0].sending = SnapshotSending(name: "snapshot", description: nil, peers: [], from: .zero)
    }
    var transfers: [Moment] = []
    for _ in 0..<800 {
      tellClocks(bench, of: [2, 3])
      let last = bench.replicas.groups[0].raft.lastIndex
      let reply = AppendReply(round: Round(1), result: .matched(last), fsyncAge: .zero)
      for number in UInt64(2)...3 { bench.receive(from: number, term: 2, .appendReply(reply)) }
      bench.wait(.milliseconds(100))
      if let at = bench.replicas.clockHandOver?.at, at != transfers.last { transfers.append(at) }
    }
    #expect(bench.replicas.groups[0].raft.role == .leader)
    let pauses = zip(transfers, transfers.dropFirst()).map { ($1 - $0).milliseconds / 1_000 }
    #expect(sendsSnapshot ? transfers.isEmpty : pauses == [10, 20, 40], "\(pauses)")
  }

  @Test("Nobody hands over to a node whose clock is wrong")
  func successor() throws {
    let bench = try Bench()
    bench.elect()
    bench.replicas.wallTime = noon
    tellClocks(bench, of: [2])
    tellClocks(bench, of: [3], ahead: Self.hour)
    bench.wait(.milliseconds(200))
    #expect(bench.replicas.clockLack == nil && bench.replicas.clockHandOver == nil)
    #expect(bench.replicas.groups[0].raft.wrongClocks == [ReplicaID(3)])
  }
}
