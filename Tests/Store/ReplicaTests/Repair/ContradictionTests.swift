import QuartetBase
import QuartetModel
import QuartetRaft
import QuartetRig
import QuartetStorage
import QuartetWire
import Testing

@testable import QuartetReplica

/// Replica 1 holds three acknowledged writes, entries 8 to 10, when replica 2 comes to lead without them.
@Suite("Committed entries that the leader's history lacks")
struct ContradictionTests {
  /// Builds a log. Entries 2 to 7 are common to all histories. Each later entry is a distinct put, unless it is in
  /// `quiet`.
  private func history(
    _ bench: Bench, through last: UInt64, term: UInt64, _ value: UInt8, quiet: Range<UInt64> = 0..<0
  ) -> [Entry] {
    var entries = bench.entries(through: 7)
    for index in 8...last {
      let (byte, isQuiet) = (UInt8(truncatingIfNeeded: index), quiet.contains(index))
      let put = Operation.put(key: Key([byte]), value: Value([value, byte]), wantsPrevious: false)
      let command = Command(envelope: Envelope(), body: .transaction(Transaction(success: [put])))
      let header = EntryHeader(
        epoch: 1, group: Bench.group, term: Term(term), index: LogIndex(index), kind: isQuiet ? .noop : .command,
        logTime: .zero, wallTime: .zero, previousHash: entries[entries.count - 1].hash)
      entries.append(Entry(header: header, payload: isQuiet ? [] : command.bytes))
    }
    return entries
  }

  private func holder(lowSpaceBytes: UInt64 = 0) throws -> (bench: Bench, own: [Entry], leaders: [Entry]) {
    let bench = try Bench(lowSpaceBytes: lowSpaceBytes)
    let own = history(bench, through: 10, term: 2, 1)
    bench.receive(from: 3, term: 3, bench.append(own, commit: 10))
    try #require(bench.replicas.groups[0].applied == LogIndex(10))
    return (bench, own, history(bench, through: 20, term: 4, 2))
  }

  /// Makes replica 2, as leader, send its conflicting entry at index 8.
  private func contradict(_ bench: Bench, _ leaders: [Entry]) {
    let request = AppendRequest(
      previous: EntryID(index: LogIndex(7), term: Term(2)), previousHash: leaders[5].hash, entries: [leaders[6]],
      commit: LogIndex(8), round: Round(1))
    bench.receive(from: 2, term: 4, .append(request))
  }

  private func give(_ bench: Bench, _ entries: [Entry], transfer: UInt64 = 7) throws {
    let snapshot = try bench.snapshot(of: entries)
    bench.receive(from: 2, transfer: transfer, .offer(snapshot.description))
    bench.receive(from: 2, transfer: transfer, .chunk(offset: 0, bytes: snapshot.bytes))
    // Wait, because the replica makes its own state durable before it installs the snapshot.
    bench.wait(.milliseconds(150))
  }

  private func expectKept(_ bench: Bench, _ own: [Entry]) throws {
    let aside = try #require(bench.replicas.setAside.first)
    #expect(bench.replicas.setAside.count == 1)
    #expect("\(aside)" == "3 acknowledged entries of 'england' (8 to 10, 3 keys)")
    #expect(try bench.store.log.entries(of: aside) == Array(own[6...]))
    let rows = try bench.store.openAside(aside).changes(after: Revision(7), limit: 100)
    #expect(rows.map(\.value?.bytes) == [[1, 8], [1, 9], [1, 10]])
  }

  @Test("They are set aside before the leader's snapshot takes their place, and the replica serves again")
  func setAside() throws {
    let (bench, own, leaders) = try holder()
    contradict(bench, leaders)
    #expect(bench.replicas.notServing(at: bench.now).contains("it holds 3 acknowledged entries"))
    bench.forgetFrames()
    bench.wait(.milliseconds(150))
    #expect(bench.snapshotFrames.map(\.body) == [.wanted(atLeast: LogIndex(11))])
    try give(bench, leaders)
    #expect(bench.replicas.groups[0].applied == LogIndex(20))
    #expect(bench.replicas.groups[0].causes.quarantine == nil)
    try expectKept(bench, own)
    try bench.restart()
    #expect(bench.replicas.groups[0].applied == LogIndex(20))
    try expectKept(bench, own)
  }

  /// No append may reveal the conflict: the leader's log may start after it, or the replica may have restarted since.
  @Test("They are found by their rows where no append tells of them")
  func foundByRows() throws {
    let (bench, own, leaders) = try holder()
    try give(bench, leaders)
    #expect(bench.replicas.groups[0].applied == LogIndex(20))
    try expectKept(bench, own)
  }

  @Test("They are found before the start of the log, also beyond entries that changed nothing")
  func beforeTheLog() throws {
    let bench = try Bench()
    try give(bench, history(bench, through: 2_100, term: 2, 1, quiet: 11..<2_100))
    try #require(bench.replicas.groups[0].raft.firstIndex == LogIndex(2_101))
    try give(bench, history(bench, through: 2_110, term: 4, 2, quiet: 11..<2_100), transfer: 8)
    #expect(
      bench.replicas.setAside.map(\.description) == ["2093 acknowledged entries of 'england' (8 to 2100, 4 keys)"])
  }

  @Test("The log learns where the uncommitted tail begins, so that it can keep it")
  func uncommittedTail() throws {
    let (bench, _, leaders) = try holder()
    bench.receive(from: 3, term: 3, bench.append(Array(history(bench, through: 12, term: 2, 1)[9...]), commit: 10))
    try give(bench, leaders)
    #expect(bench.logged.contains { if case .install(_, _, _, LogIndex(10)) = $0 { true } else { false } })
  }

  @Test("A snapshot for a replica that only lags sets nothing aside")
  func lagging() throws {
    let (bench, _, _) = try holder()
    try give(bench, history(bench, through: 20, term: 2, 1))
    #expect(bench.replicas.groups[0].applied == LogIndex(20))
    #expect(bench.replicas.setAside == [])
    #expect(!bench.logged.contains { if case .setAside = $0 { true } else { false } })
  }

  @Test("Where two histories are set aside already the replica stays as it is and says so, until one is settled")
  func twoAlready() throws {
    let (bench, own, leaders) = try holder()
    let earlier = [LogIndex(3), LogIndex(5)].map {
      SetAside(
        group: Bench.group, keyspace: "england", from: $0, through: $0, keys: 1, base: 0, stateFile: "gone", at: .zero)
    }
    for aside in earlier { try bench.store.keep(aside) }
    try give(bench, leaders)
    #expect(bench.replicas.groups[0].applied == LogIndex(10))
    #expect(try bench.storedIndexes(from: 2, through: 10) == Array(2...10))
    bench.wait(.milliseconds(150))
    #expect(bench.replicas.notServing(at: bench.now).contains("quartet aside"))
    // The replica must neither request nor accept a snapshot that it could not install.
    bench.forgetFrames()
    try give(bench, leaders, transfer: 8)
    bench.wait(.seconds(2))
    #expect(bench.snapshotFrames == [])

    for aside in earlier { bench.store.discard(aside) }
    bench.wait(.seconds(10))
    try give(bench, leaders, transfer: 9)
    #expect(bench.replicas.groups[0].applied == LogIndex(20))
    try expectKept(bench, own)
  }

  @Test("Without room for both states the replica stays as it is, says so, and goes on once there is room")
  func noRoom() throws {
    let (bench, own, leaders) = try holder(lowSpaceBytes: 1_000)
    contradict(bench, leaders)
    let bytes = try bench.snapshot(of: leaders).description.bytes
    bench.feed(.disk(DiskReport(fsyncAge: .zero, isFull: false, free: bytes + 999)))
    try give(bench, leaders)
    bench.wait(.milliseconds(150))
    #expect(bench.replicas.groups[0].applied == LogIndex(10))
    #expect(bench.replicas.notServing(at: bench.now).contains("no room"))
    bench.feed(.disk(DiskReport(fsyncAge: .zero, isFull: false, free: bytes + 10_000)))
    try give(bench, leaders, transfer: 8)
    #expect(bench.replicas.groups[0].applied == LogIndex(20))
    try expectKept(bench, own)
  }

  /// A follower normally acknowledges anything below its commit index, because committed logs agree. Here they do not.
  @Test("Nothing that the contradicting leader sends is acknowledged, and a leader that has the entries ends it")
  func disproved() throws {
    let (bench, own, leaders) = try holder()
    contradict(bench, leaders)
    bench.forgetFrames()
    let request = AppendRequest(
      previous: EntryID(index: LogIndex(2), term: Term(2)), previousHash: leaders[0].hash, entries: [leaders[1]],
      commit: LogIndex(3), round: Round(2))
    bench.receive(from: 2, term: 4, .append(request))
    #expect(!bench.messages.contains { if case .appendReply = $0.body { true } else { false } })

    let longer = history(bench, through: 12, term: 2, 1)
    try #require(longer.starts(with: own))
    bench.receive(from: 3, term: 5, bench.append(Array(longer[9...]), commit: 12))
    bench.wait(.milliseconds(150))
    #expect(bench.replicas.groups[0].causes.quarantine == nil)
    #expect(bench.replicas.groups[0].applied == LogIndex(12))
    #expect(bench.replicas.setAside == [])
  }

  @Test("A leader whose log is shorter than what a follower gives up brings it there, so that its snapshot will do")
  func quietLeader() throws {
    let bench = try Bench()
    bench.elect()
    let last = bench.replicas.groups[0].raft.lastIndex
    for number in UInt64(2)...3 {
      bench.receive(
        from: number, term: 2, .appendReply(AppendReply(round: Round(1), result: .matched(last), fsyncAge: .zero)))
    }
    bench.receive(from: 2, transfer: 0, .wanted(atLeast: last + 5))
    #expect(bench.replicas.groups[0].raft.lastIndex == last + 5)
  }
}
