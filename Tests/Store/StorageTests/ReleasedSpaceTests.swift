import QuartetBase
import QuartetModel
import QuartetRaft
import QuartetReplica
import QuartetRig
import QuartetSQLite
import QuartetStorage
import QuartetWire
import Testing

@Suite("Space that goes back to the file system without further writes")
struct ReleasedSpaceTests {
  private static let valueBytes = 256 << 10

  /// A state in which some large values were overwritten by a small one, and then compacted.
  private struct CompactedState {
    let setup: StateSetup
    let store: SQLiteStateStore
    let header: StateHeader

    init(values: Int) throws {
      var work = StateWorkload(seed: 1)
      setup = try StateSetup(sealsPages: true)
      store = try setup.created(work.founding)
      var entries: [Entry] = []
      for bytes in Array(repeating: valueBytes, count: values) + [1] {
        let value = Value([UInt8](repeating: 7, count: bytes))
        let transaction = Transaction(success: [.put(key: Key("k"), value: value, wantsPrevious: false)])
        entries.append(try work.add(Command(envelope: Envelope(), body: .transaction(transaction))))
      }
      entries.append(try work.add(Command(envelope: Envelope(), body: .compact(work.revision))))
      _ = try Applier.apply(ApplyBatch(group: StateWorkload.group, entries: entries, resultsFrom: nil), to: store)
      _ = try store.checkpoint()
      header = store.header
    }

    var bytes: Int { ["", "-wal"].reduce(0) { $0 + (setup.files.contents(StateSetup.path + $1)?.count ?? 0) } }

    func sweep() throws { while try store.deleteCompacted() {} }
  }

  @Test("A state file and its write-ahead log shrink after a compaction")
  func state() throws {
    let state = try CompactedState(values: 28)
    try state.sweep()
    #expect(state.bytes < 5 << 20)
  }

  @Test("The free pages that a state keeps for later writes go when the disk is short of space")
  func keptPages() throws {
    let state = try CompactedState(values: 6)
    let worker = StateWorker(MemoryNodeStore(), states: [(StateWorkload.group, "state-1.db", state.store)])
    while try worker.housekeep().more {}
    #expect(state.bytes > 6 * Self.valueBytes)
    worker.releaseSpace()
    while try worker.housekeep().more {}
    #expect(state.bytes < 2 * Self.valueBytes)
  }

  @Test("A state gives back more space than the disk has left")
  func stateOnLowDisk() throws {
    let state = try CompactedState(values: 32)
    // Closing removes the write-ahead log, whose space could otherwise be reused for deleting the compacted rows.
    state.store.close()
    let store = try state.setup.open()
    try #require(state.bytes < 36 * Self.valueBytes)
    try state.setup.files.leaveFree(bytes: 3 << 20)
    store.releaseFreePages()
    while try store.deleteCompacted() {}
    #expect(state.bytes < 2 * Self.valueBytes)
  }

  @Test("A log is cut and gives back more space than the disk has left")
  func logOnLowDisk() throws {
    let disk = try SQLiteLogUnderTest(options: .init(checkpointPages: 100))
    let store = try #require(disk.store)
    try store.perform([.genesis(LogScript.genesis)])
    var script = LogScript()
    let group = LogScript.group1
    for _ in 0..<32 { try store.perform([.write([script.append(group, term: 2, count: 1, bytes: Self.valueBytes)])]) }
    try disk.files.leaveFree(bytes: 3 << 20)
    try store.perform([.cut(group, through: script.last(group).index)])
    while try store.releaseSpace() {}
    #expect(try disk.files.freeSpace("/") > 8 << 20)
  }

  @Test("Deletes keep up with a log that is cut as fast as it grows")
  func busyLog() throws {
    let disk = try SQLiteLogUnderTest(options: .init(checkpointPages: 100))
    let store = try #require(disk.store)
    try store.perform([.genesis(LogScript.genesis)])
    var script = LogScript()
    let group = LogScript.group1
    for _ in 0..<5 {
      let cut = LogOperation.cut(group, through: script.last(group).index)
      try store.perform([cut, .write([script.append(group, term: 2, count: 8, bytes: Self.valueBytes)])])
    }
    #expect(try #require(disk.files.contents(SQLiteLogUnderTest.directory + "/raft.db")).count < 18 * Self.valueBytes)
  }

  @Test("A reader only postpones the shrinking")
  func reader() throws {
    let state = try CompactedState(values: 6)
    let reader = try Connection(StateSetup.path, vfs: state.setup.vfs, mode: .readOnly)
    try reader.begin(.deferred)
    _ = try reader.pragma("freelist_count")
    state.store.releaseFreePages()
    try state.sweep()
    #expect(state.bytes > 6 * Self.valueBytes)
    reader.rollback()
    try state.sweep()
    #expect(state.bytes < 2 * Self.valueBytes)
    reader.close()
  }

  @Test("A loss of power at any call of the shrinking leaves the state whole")
  func powerLoss() throws {
    for call in 1... {
      let state = try CompactedState(values: 2)
      state.store.releaseFreePages()
      state.setup.files.cutPower(at: call)
      let isComplete = (try? state.sweep()) != nil
      state.setup.files.cutPower()
      state.store.close()
      state.setup.files.restorePower(.tears)
      try state.setup.restart()

      let opened = try state.setup.open()
      #expect(opened.header == state.header)
      let digest = try opened.makeReader().digest(DigestQuery(revision: .zero, range: .all, limit: 0, perRow: false))
      #expect(digest.setHash == state.header.setHash && digest.damaged.isEmpty && digest.error.isEmpty, "call \(call)")
      if isComplete { return }
    }
  }

  @Test("The log's file shrinks after a cut, and keeps the entries behind it")
  func log() throws {
    let disk = try SQLiteLogUnderTest(options: .init(sweepRows: 2))
    let store = try #require(disk.store)
    try store.perform([.genesis(LogScript.genesis)])
    var script = LogScript()
    let group = LogScript.group1
    try store.perform([.write([script.append(group, term: 2, count: 16, bytes: Self.valueBytes)])])
    let last = script.last(group).index
    try store.perform([.cut(group, through: last - 1)])
    try store.maintain()
    func bytes() -> Int { disk.files.contents(SQLiteLogUnderTest.directory + "/raft.db")?.count ?? 0 }
    #expect(bytes() > 12 * Self.valueBytes)

    while try store.releaseSpace() {}
    #expect(bytes() < 6 * Self.valueBytes)
    _ = try disk.losePower()
    let kept = try disk.log.makeReader().entries(group, from: last, through: last, bytesMax: .max)
    #expect(kept.map(\.mark) == [script.last(group)])
  }
}

extension MemoryFiles {
  fileprivate func leaveFree(bytes: Int64) throws { options.capacity -= try freeSpace("/") - bytes }
}
