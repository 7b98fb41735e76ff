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
    let bench = try Bench()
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
