import QuartetBase
import QuartetModel
import QuartetRaft
import Testing
import QuartetWire

@testable import QuartetReplica

@Suite("Whoever takes in a snapshot can go on from it")
struct SnapshotHoldTests {
  private func acknowledge(_ bench: Bench, from number: UInt64, _ match: LogIndex? = nil) {
    let match = match ?? bench.replicas.groups[0].raft.lastIndex
    bench.receive(
      from: number, term: 2, .appendReply(AppendReply(round: Round(1), result: .matched(match), fsyncAge: .zero)))
  }

  /// Commits with replica 3 alone, and lets the log be cut if it may.
  private func write(_ bench: Bench, _ count: Int) {
    for number in 0..<count {
      let command = Command(
        envelope: Envelope(),
        body: .transaction(
          Transaction(success: [.put(key: Key([1]), value: Value([UInt8(number % 251)]), wantsPrevious: false)])))
      bench.feed(
        .client(ClientToken(connection: 1, number: 1), .propose(keyspace: "england", command: command.bytes)))
    }
    acknowledge(bench, from: 3)
    for _ in 0..<4 { bench.wait(.milliseconds(110)) }
  }

  private func leader() throws -> Bench {
    let bench = try Bench(lowSpaceBytes: 1_000)
    bench.replicas.configuration.retainedEntries = 64
    bench.replicas.configuration.snapshotPatience = .seconds(3)
    bench.elect()
    acknowledge(bench, from: 3)
    return bench
  }

  @Test("The log stays from the beginning of the copy until the follower has caught up")
  func heldUntilCaughtUp() throws {
    let bench = try leader()
    write(bench, 300)
    let first = { bench.replicas.groups[0].raft.firstIndex }
    #expect(first() > LogIndex(200))
    let begun = bench.replicas.groups[0].applied
    bench.call { replicas, now, effects in replicas.snapshotNeeded(0, ReplicaID(2), at: now, into: &effects) }
    // The file is being written.
    write(bench, 300)
    #expect(first() <= begun + 1)
    for _ in 0..<1_000 where bench.replicas.groups[0].sending?.description == nil { bench.housekeep() }
    let sending = try #require(bench.replicas.groups[0].sending)
    let index = try #require(sending.index)
    bench.receive(from: 2, transfer: sending.peers[0].transfer, .installed(index))
    #expect(bench.replicas.groups[0].sending == nil)
    write(bench, 300)
    #expect(first() <= index + 1)
    // It gets on, but not as far as others that were away for a while.
    acknowledge(bench, from: 2, index + 100)
    write(bench, 10)
    #expect(first() <= index + 101)
    acknowledge(bench, from: 2)
    write(bench, 100)
    #expect(first() > index + 200)
  }

  @Test("A follower that takes nothing of a snapshot does not hold the log, though it is asked again and again")
  func takesNothing() throws {
    let bench = try leader()
    write(bench, 300)
    let first = bench.replicas.groups[0].raft.firstIndex
    for _ in 0..<6 {
      bench.call { replicas, now, effects in replicas.snapshotNeeded(0, ReplicaID(2), at: now, into: &effects) }
      for _ in 0..<1_000 where bench.replicas.groups[0].sending?.description == nil { bench.housekeep() }
      for _ in 0..<8 { write(bench, 100) }
    }
    #expect(bench.replicas.groups[0].raft.firstIndex > first + 2_000)
  }

  private func sendSnapshot(_ bench: Bench) throws -> (transfer: UInt64, index: LogIndex) {
    bench.call { replicas, now, effects in replicas.snapshotNeeded(0, ReplicaID(2), at: now, into: &effects) }
    for _ in 0..<1_000 where bench.replicas.groups[0].sending?.description == nil { bench.housekeep() }
    let sending = try #require(bench.replicas.groups[0].sending)
    return (sending.peers[0].transfer, try #require(sending.index))
  }

  @Test("The log stays for a follower that lacks few entries but many bytes")
  func heldByBytes() throws {
    let bench = try leader()
    bench.replicas.configuration.retainedEntries = 1_000_000
    bench.replicas.configuration.retainedBytes = 20_000
    let (transfer, index) = try sendSnapshot(bench)
    write(bench, 500)
    bench.receive(from: 2, transfer: transfer, .installed(index))
    acknowledge(bench, from: 2, index)
    write(bench, 500)
    #expect(bench.replicas.groups[0].raft.firstIndex <= index + 1)
  }

  @Test("A leader without room for the log stops the transfer, and says so until the follower has caught up")
  func noRoomForLog() throws {
    let bench = try leader()
    let (_, index) = try sendSnapshot(bench)
    bench.feed(.disk(DiskReport(fsyncAge: .zero, isFull: false, free: 999)))
    write(bench, 10)
    #expect(bench.replicas.groups[0].sending != nil && bench.replicas.abandonedCatchUps.isEmpty)
    write(bench, 300)
    #expect(bench.replicas.groups[0].sending == nil && bench.replicas.groups[0].raft.firstIndex > index + 200)
    bench.replicas.configuration.retainedEntries = 1_000_000
    write(bench, 10)
    #expect(bench.replicas.abandonedCatchUps.map(\.node) == [Bench.nodes[1]])
    acknowledge(bench, from: 2)
    write(bench, 1)
    #expect(bench.replicas.abandonedCatchUps.isEmpty)
  }

  @Test("The log stays for a follower that ignored one snapshot and accepts the next, however long that took to copy")
  func heldOnRetry() throws {
    let bench = try leader()
    bench.receive(from: 2, transfer: try sendSnapshot(bench).transfer, .failed)
    bench.call { replicas, now, effects in replicas.snapshotNeeded(0, ReplicaID(2), at: now, into: &effects) }
    for _ in 0..<10 { write(bench, 10) }
    for _ in 0..<1_000 where bench.replicas.groups[0].sending?.description == nil { bench.housekeep() }
    let sending = try #require(bench.replicas.groups[0].sending)
    let index = try #require(sending.index)
    bench.receive(from: 2, transfer: sending.peers[0].transfer, .received(offset: 1))
    bench.receive(from: 2, transfer: sending.peers[0].transfer, .installed(index))
    write(bench, 300)
    #expect(bench.replicas.groups[0].raft.firstIndex <= index + 1)
  }

  @Test("Cutting the log on a low disk does not stop a copy, which carries the writes along")
  func lowDiskDuringCopy() throws {
    let bench = try leader()
    bench.call { replicas, now, effects in replicas.snapshotNeeded(0, ReplicaID(2), at: now, into: &effects) }
    bench.feed(.disk(DiskReport(fsyncAge: .zero, isFull: false, free: 999)))
    write(bench, 300)
    for _ in 0..<1_000 where bench.replicas.groups[0].sending?.description == nil { bench.housekeep() }
    write(bench, 1)
    let sending = try #require(bench.replicas.groups[0].sending)
    bench.receive(from: 2, transfer: sending.peers[0].transfer, .installed(try #require(sending.index)))
    write(bench, 1)
    #expect(bench.replicas.groups[0].raft.firstIndex > LogIndex(200) && bench.replicas.abandonedCatchUps.isEmpty)
  }

  enum Ending: CaseIterable { case caughtUp, silence, failures, command }

  @Test("Leadership returns to its nation only when the snapshot's receiver needs nothing more", arguments: Ending.allCases)
  func leadershipStays(ending: Ending) throws {
    let bench = try Bench(nations: [.wales, .wales, .england])
    bench.replicas.configuration.retainedEntries = 64
    bench.replicas.configuration.snapshotPatience = .seconds(3)
    bench.elect()
    write(bench, 300)
    let (transfer, index) = try sendSnapshot(bench)
    write(bench, 300)
    func moves(within seconds: Int, eachTick: (UInt64) -> Void = { _ in }) -> Bool {
      (0..<UInt64(seconds * 10)).contains { tick in
        eachTick(tick)
        acknowledge(bench, from: 3)
        bench.wait(.milliseconds(100))
        return bench.replicas.groups[0].raft.transferTarget == ReplicaID(3)
      }
    }
    let bytes = try #require(bench.replicas.groups[0].sending?.description?.bytes)
    #expect(!moves(within: 15) { _ in bench.receive(from: 2, transfer: transfer, .received(offset: bytes)) })
    #expect(bench.replicas.groupStatus(at: bench.now)[0].notHome.hasSuffix("has caught up from its snapshot"))
    switch ending {
    case .caughtUp:
      bench.receive(from: 2, transfer: transfer, .installed(index))
      #expect(!moves(within: 5) { acknowledge(bench, from: 2, index + $0) })
      acknowledge(bench, from: 2)
    case .silence: break
    case .failures:
      var current = transfer
      for _ in 0..<3 {
        bench.receive(from: 2, transfer: current, .failed)
        current = try sendSnapshot(bench).transfer
        bench.receive(from: 2, transfer: current, .received(offset: 1))
      }
    case .command:
      bench.feed(.client(ClientToken(connection: 1, number: 2), .transfer(keyspace: "england", to: Bench.nodes[2].name)))
    }
    #expect(moves(within: ending == .silence ? 8 : 1))
  }

  @Test("Sender and receiver report the phase of a snapshot, and the time left")
  func progress() throws {
    func status(_ bench: Bench, _ file: String?, _ done: Double) -> [String] {
      var report = DiskReport(fsyncAge: .zero, isFull: false)
      report.snapshotProgress[file ?? ""] = done
      bench.feed(.disk(report))
      bench.wait(.seconds(1))
      return bench.replicas.snapshotStatus.map { "\($0.phase) \($0.progress.text)" }
    }
    let sender = try leader()
    sender.call { replicas, now, effects in replicas.snapshotNeeded(0, ReplicaID(2), at: now, into: &effects) }
    #expect(status(sender, sender.replicas.groups[0].sending?.name, 0.25) == ["preparing 25 %"])

    let receiver = try Bench()
    let (description, bytes) = try receiver.snapshot(of: receiver.entries(through: 20))
    receiver.receive(from: 2, transfer: 7, .offer(description))
    receiver.receive(from: 2, transfer: 7, .chunk(offset: 0, bytes: Array(bytes.prefix((bytes.count + 1) / 2))))
    #expect(status(receiver, nil, 0) == ["receiving 50 %"])
    receiver.replicas.groups[0].receiving?.phase = .verifying
    let file = receiver.replicas.groups[0].receiving?.name
    #expect(status(receiver, file, 0.5) == ["verifying 50 %"])
    #expect(status(receiver, file, 0.625) == ["verifying 62 %, about 3.0s left"])
    receiver.receive(from: 2, transfer: 7, .failed)
    #expect(status(receiver, file, 0.625) == [])
  }

  @Test("Many bytes are cut like many entries")
  func heavy() throws {
    let bench = try leader()
    bench.replicas.configuration.retainedEntries = 1_000_000
    for _ in 0..<4 { write(bench, 500) }
    #expect(bench.replicas.groups[0].raft.firstIndex == LogIndex(2))
    bench.replicas.configuration.retainedBytes = 100_000
    for _ in 0..<4 { write(bench, 100) }
    let first = bench.replicas.groups[0].raft.firstIndex
    #expect(first > LogIndex(1_000) && first < LogIndex(2_300))
  }

  @Test("A follower that is not heard of any more does not hold the log")
  func silentFollower() throws {
    let bench = try leader()
    bench.call { replicas, now, effects in replicas.snapshotNeeded(0, ReplicaID(2), at: now, into: &effects) }
    for _ in 0..<1_000 where bench.replicas.groups[0].sending?.description == nil { bench.housekeep() }
    for _ in 0..<10 {
      write(bench, 100)
      #expect(bench.replicas.groups[0].raft.role == .leader)
    }
    #expect(bench.replicas.groups[0].raft.firstIndex < LogIndex(64))
    for _ in 0..<10 { write(bench, 10) }
    #expect(bench.replicas.groups[0].raft.firstIndex > LogIndex(900))
  }

  /// All of the file is here, and cannot be put in force yet.
  private func installing() throws -> (bench: Bench, description: SnapshotDescription) {
    let bench = try Bench()
    let (description, bytes) = try bench.snapshot(of: bench.entries(through: 20))
    bench.tellsLog = false
    bench.receive(from: 2, transfer: 7, .offer(description))
    bench.receive(from: 2, transfer: 7, .chunk(offset: 0, bytes: bytes))
    try #require(bench.replicas.groups[0].isInstalling)
    bench.forgetFrames()
    return (bench, description)
  }

  @Test("While a file is looked at and put in force, its sender hears about once a second that it is there")
  func reassured() throws {
    let (bench, description) = try installing()
    for _ in 0..<50 { bench.wait(.milliseconds(100)) }
    let told = bench.snapshotFrames.map(\.body)
    #expect(told == Array(repeating: .received(offset: description.bytes), count: 5))
  }

  @Test("Whoever offers another file meanwhile learns what becomes of the one that is there")
  func offeredMeanwhile() throws {
    let (bench, description) = try installing()
    bench.receive(from: 3, transfer: 8, .offer(description))
    #expect(bench.snapshotFrames.map(\.body) == [.received(offset: description.bytes)])
    bench.tellLog()
    let last = try #require(bench.snapshotFrames.last)
    #expect(last.body == .installed(LogIndex(20)))
    #expect(last.to == ReplicaID(3) && last.transfer == 8)
  }
}
