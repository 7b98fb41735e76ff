import QuartetAdministration
import QuartetBase
import QuartetModel
import QuartetRights
import Testing
import QuartetWire

@testable import QuartetRaft
@testable import QuartetReplica

@Suite("Room on the disks")
struct SpaceTests {
  private static let low: UInt64 = 1_000

  private func leader() throws -> Bench {
    let bench = try Bench(lowSpaceBytes: Self.low)
    bench.elect()
    return bench
  }

  private func report(_ bench: Bench, free: UInt64) {
    bench.feed(.disk(DiskReport(fsyncAge: .zero, isFull: false, free: free)))
  }

  private func hear(_ bench: Bench, from number: UInt64, isLow: Bool, free: UInt64 = 5) {
    let clocks = ClockReading(running: bench.now, wall: bench.replicas.wallTime)
    bench.feed(.received(LinkID(number), .timedSpace(SpaceReport(free: free, isLow: isLow), clocks)))
  }

  /// The code of the refusal; nil when the command went into the log.
  private func propose(_ bench: Bench, _ body: CommandBody, by caller: Caller? = nil) -> FailureCode? {
    let before = bench.replies.count
    let command = Command(envelope: Envelope(), body: body)
    bench.feed(.client(ClientToken(connection: 1, number: 1), .propose(keyspace: "england", command: command.bytes), caller))
    guard bench.replies.count > before, case .failed(let failure) = bench.replies[before].body else { return nil }
    #expect(failure.outcome == .notApplied)
    return failure.code
  }

  private func propose(_ bench: Bench, _ operations: QuartetModel.Operation...) -> FailureCode? {
    propose(bench, .transaction(Transaction(success: operations)))
  }

  private let put = QuartetModel.Operation.put(key: Key("k"), value: Value([1]), wantsPrevious: false)
  private let delete = QuartetModel.Operation.delete(KeyRange(only: Key("k")), wantsPrevious: false)

  @Test("One node of three that is low refuses nothing, be it the leader or a follower")
  func minority() throws {
    for own in [true, false] {
      let bench = try leader()
      if own { report(bench, free: Self.low - 1) } else { hear(bench, from: 2, isLow: true) }
      #expect(propose(bench, put) == nil)
    }
  }

  @Test("A voter that is down does not count as having room")
  func deadVoter() throws {
    let bench = try leader()
    let reply = AppendReply(round: Round(1), result: .matched(LogIndex(2)), fsyncAge: .zero)
    for _ in 0..<25 {
      let round = bench.replicas.groups[0].raft.lead.rounds.newest
      bench.receive(from: 2, term: 2, .appendReply(AppendReply(round: round, result: reply.result, fsyncAge: .zero)))
      bench.wait(.milliseconds(100))
    }
    #expect(propose(bench, put) == nil)
    hear(bench, from: 2, isLow: true)
    #expect(propose(bench, put) == .noSpace && propose(bench, delete) == nil)
    #expect(bench.replicas.groupDetails(at: bench.now)[0].writeRefusal.contains("scotland-1; no answer from wales-1"))
    bench.receive(from: 3, term: 2, .appendReply(reply))
    #expect(propose(bench, put) == nil)
  }

  @Test("When a majority is low new data is refused, and what makes room is not")
  func majority() throws {
    let bench = try leader()
    hear(bench, from: 2, isLow: true)
    hear(bench, from: 3, isLow: true)
    #expect(propose(bench, put) == .noSpace)
    // Also where the data would come only if a comparison fails.
    let maybe = Transaction(success: [delete], failure: [put])
    #expect(propose(bench, .transaction(maybe)) == .noSpace)
    #expect(propose(bench, delete) == nil)
    #expect(propose(bench, .compact(Revision(1))) == nil)
    #expect(propose(bench, .openSession(timeToLive: .seconds(60))) == nil)
    hear(bench, from: 3, isLow: false)
    #expect(propose(bench, put) == nil)
  }

  @Test("An administrator writes on low disks, but leaves the last quarter to deletes", arguments: [false, true])
  func administrator(hasGrants: Bool) throws {
    let bench = try leader()
    let onCall = try #require(Principal("health/person/on-call"))
    let administrator = Caller(onCall, hasAdministratorsCertificate: true)
    let service = Caller(try #require(Principal("s2/service/booking")))
    if hasGrants {
      let grants = [(onCall, "administrator"), (service.principal, "booking")].map { name, role in
        ControlCopy.Row(key: ControlKey.grant(name.description).key, value: Array(#"{"roles":["\#(role)"]}"#.utf8))
      }
      try bench.replicas.control.adopt(ControlCopy(revision: Revision(5), rows: grants), at: bench.now)
    }
    let slot = Key("r/Slot/1")
    let write = CommandBody.transaction(Transaction(success: [.put(key: slot, value: Value([1]), wantsPrevious: false)]))

    for number in UInt64(2)...3 { hear(bench, from: number, isLow: true, free: Self.low / 4) }
    #expect(propose(bench, write, by: administrator) == nil)
    for other in [service, Caller(onCall, via: Principal("s3/node/wales-1"))] {
      #expect(propose(bench, write, by: other) == (hasGrants ? .noSpace : .unauthorised))
    }

    for number in UInt64(2)...3 { hear(bench, from: number, isLow: true, free: Self.low / 4 - 1) }
    #expect(propose(bench, write, by: administrator) == .noSpace)
    #expect(propose(bench, .transaction(Transaction(success: [delete])), by: administrator) == nil)
    #expect(propose(bench, .compact(Revision(1)), by: administrator) == nil)
  }

  @Test("A node tells its peers at once when it reaches the last quarter")
  func nearlyFull() throws {
    let bench = try leader()
    report(bench, free: Self.low / 4)
    bench.forgetFrames()
    report(bench, free: Self.low / 4 - 1)
    #expect(bench.frames.contains { $0.frame.spaceReport?.free == Self.low / 4 - 1 })
  }

  @Test("A compaction cuts the log only on a disk that is low, and only through its revision")
  func compactionCutsLog() throws {
    let bench = try leader()
    func commit() throws -> LogIndex {
      let last = try #require(bench.replicas.lastIndex(of: Bench.group))
      let reply = AppendReply(round: Round(1), result: .matched(last), fsyncAge: .zero)
      for _ in 0..<4 {
        bench.receive(from: 3, term: 2, .appendReply(reply))
        bench.wait(.milliseconds(110))
      }
      return last
    }
    let large = Value([UInt8](repeating: 7, count: 600_000))
    var compacted = LogIndex.zero
    // A caller's second large write waits for its first.
    for _ in 0..<2 {
      #expect(propose(bench, .put(key: Key("k"), value: large, wantsPrevious: false)) == nil)
      compacted = try commit()
    }
    #expect(propose(bench, .compact(bench.replicas.groups[0].revision)) == nil)
    _ = try commit()
    #expect(bench.replicas.groups[0].raft.firstIndex == LogIndex(2))

    report(bench, free: Self.low - 1)
    _ = try commit()
    #expect(bench.replicas.groups[0].raft.firstIndex == compacted + 1)
  }

  @Test("When the disks of a majority are full every write is refused at once, deletes too, and a disk is full whose writes find no room")
  func full() throws {
    let bench = try leader()
    for number in UInt64(2)...3 { hear(bench, from: number, isLow: true, free: 0) }
    #expect(propose(bench, put) == .noSpace && propose(bench, delete) == .noSpace)
    #expect(bench.replicas.groupDetails(at: bench.now)[0].writeRefusal.contains("full (scotland-1, wales-1)"))
    hear(bench, from: 3, isLow: true)
    #expect(propose(bench, put) == .noSpace && propose(bench, delete) == nil)
    bench.forgetFrames()
    bench.feed(.disk(DiskReport(fsyncAge: .zero, isFull: true, free: 1 << 30)))
    #expect(bench.frames.contains { $0.frame.spaceReport == SpaceReport(free: 0, isLow: true) })
  }

  @Test("A status says why new data is refused, and how many requests are remembered")
  func status() throws {
    let bench = try leader()
    func detail() -> NodeStatus.GroupDetail { bench.replicas.groupDetails(at: bench.now)[0] }
    #expect(detail().writeRefusal == "")
    #expect(detail().remembered == 0)
    hear(bench, from: 2, isLow: true)
    #expect(detail().writeRefusal == "")
    hear(bench, from: 3, isLow: true)
    #expect(detail().writeRefusal.contains("low on disk space (scotland-1, wales-1)"))
    let envelope = Envelope(request: Identifier(high: 1, low: 1), keepFor: .seconds(60))
    let command = Command(envelope: envelope, body: .transaction(Transaction(success: [delete])))
    bench.feed(.client(ClientToken(connection: 1, number: 9), .propose(keyspace: "england", command: command.bytes)))
    let last = try #require(bench.replicas.lastIndex(of: Bench.group))
    let reply = AppendReply(round: Round(1), result: .matched(last), fsyncAge: .zero)
    for number in UInt64(2)...3 { bench.receive(from: number, term: 2, .appendReply(reply)) }
    #expect(detail().remembered == 1)
    // Until it has heard a leader again it cannot say that writes are taken.
    try bench.restart()
    #expect(detail().writeRefusal == "no leader is known")
  }

  @Test("A node tells its peers at once when it becomes low, and comes back only an eighth above the mark")
  func hysteresis() throws {
    let bench = try leader()
    hear(bench, from: 2, isLow: true)
    func told() -> [Bool] {
      defer { bench.forgetFrames() }
      return bench.frames.compactMap { $0.frame.spaceReport?.isLow }
    }
    _ = told()
    report(bench, free: Self.low)
    #expect(propose(bench, put) == nil)
    report(bench, free: Self.low - 1)
    #expect(told().contains(true))
    #expect(propose(bench, put) == .noSpace)
    report(bench, free: Self.low + Self.low / 8 - 1)
    #expect(propose(bench, put) == .noSpace)
    report(bench, free: Self.low + Self.low / 8)
    #expect(propose(bench, put) == nil)
  }

  @Test("A node that has not measured its disk yet is not low")
  func unknown() throws {
    let bench = try leader()
    hear(bench, from: 2, isLow: true)
    bench.feed(.disk(DiskReport(fsyncAge: .zero, isFull: false)))
    #expect(propose(bench, put) == nil)
  }

  private func report(_ bench: Bench, free: UInt64, stateBytes: UInt64) {
    let files = [bench.replicas.groups[0].stateFile: stateBytes]
    bench.feed(.disk(DiskReport(fsyncAge: .zero, isFull: false, free: free, files: files)))
  }

  @Test("A leader begins a snapshot only when it fits on its own disk and on the receiver's")
  func snapshotMustFit() throws {
    let bench = try leader()
    func begins(own: UInt64, receiver: UInt64) -> Bool {
      report(bench, free: own, stateBytes: 8_000)
      hear(bench, from: 2, isLow: false, free: receiver)
      bench.call { $0.snapshotNeeded(0, ReplicaID(2), at: $1, into: &$2) }
      return bench.replicas.groups[0].sending != nil
    }
    #expect(!begins(own: 7_999, receiver: 8_000))
    #expect(!begins(own: 8_000, receiver: 7_999))
    #expect(bench.replicas.groups[0].holds.isEmpty)
    #expect(begins(own: 8_000, receiver: 8_000))
    // A second receiver shares the copy.
    #expect(bench.replicas.snapshotShortage(0, for: ReplicaID(3)) == nil)
  }

  @Test("A snapshot that cannot be written is reported with its receiver, until nobody needs it")
  func failedSnapshot() throws {
    let bench = try leader()
    bench.call { $0.snapshotNeeded(0, ReplicaID(2), at: $1, into: &$2) }
    bench.feed(.stateDone(.exportFailed(bench.replicas.groups[0].group, .full(what: "no room"))))
    #expect(bench.replicas.snapshotFailures.map(\.error) == [.full(what: "no room")])
    #expect(bench.replicas.stalledNodes == ["scotland-1"])
    bench.wait(.seconds(1))
    #expect(bench.replicas.snapshotFailures.isEmpty && bench.replicas.stalledNodes.isEmpty)
  }

  @Test("Any node warns before its disk is too small for a snapshot")
  func snapshotWarning() throws {
    let bench = try Bench()
    report(bench, free: 10_000, stateBytes: 8_000)
    #expect(bench.replicas.snapshotShortages.isEmpty)
    report(bench, free: 9_999, stateBytes: 8_000)
    #expect(bench.replicas.snapshotShortages.map(\.needed) == [8_000])
  }
}
