import QuartetBase
import QuartetModel
import QuartetReplica
import QuartetRig
import QuartetSQLite
import QuartetTestSupport
import QuartetWire
import Testing

@testable import QuartetStorage

@Suite("The sequential check of a sound state")
struct TableScanTests {
  private func totals(_ header: StateHeader) -> DigestResult {
    DigestResult(setHash: header.setHash, rows: header.liveKeys, next: nil, members: [], damaged: [], error: "")
  }

  @Test("It gives the header's digest without lookups by key, during writes and compaction")
  func concurrentChanges() throws {
    var overtaken = 0
    for seed in ChosenSeeds.or(0..<60) {
      let state = try CheckedState(seed: seed)
      try state.write(30)
      let header = state.work.header
      let quietUntil = Double(state.work.below(4)) / 4
      let step = 1 + state.work.below(40)
      var fractions: [Double] = []
      let result = try CheckedState.scan(state.store.makeReader(), at: header.revision, limit: 1 + Int(seed % 3)) {
        fractions.append($0)
        guard $0 >= quietUntil, fractions.count < 600 else { return }
        if state.work.oneIn(2) { try state.write(1) }
        guard state.work.oneIn(3) else { return }
        let target = Revision(state.work.header.compacted.rawValue + UInt64(step))
        try state.apply(.compact(min(target, state.work.revision)))
        for _ in 0..<state.work.below(3) { _ = try state.store.deleteCompacted() }
      }
      #expect(result == totals(header), "seed \(seed)")
      #expect(fractions == fractions.sorted() && Set(fractions).count > 1, "seed \(seed)")
      if state.work.header.compacted > header.revision { overtaken += 1 }
    }
    guard !ChosenSeeds.exist else { return }
    #expect(overtaken > 10)
  }

  @Test("Deletions count once they are committed, even if that happens during a slice")
  func announcements() throws {
    func row(_ sweptAt: Int64) -> CompactedRow {
      let position = RowID(rawValue: sweptAt)
      return CompactedRow(key: "k", id: position, head: nil, wasInPast: true, successor: position, sweptAt: position)
    }
    let scans = TableScanRegistry()
    let number = try #require(scans.beginSlice(of: 0, at: .zero)).number
    #expect(scans.beginSlice(of: number, at: .zero) == nil)
    scans.announce([row(1), row(3)], after: RowID(rawValue: 0))
    // That transaction was rolled back.
    scans.announce([row(1)], after: RowID(rawValue: 0))
    scans.announce([row(5)], after: RowID(rawValue: 1))
    #expect(scans.deletedRows.map(\.sweptAt.rawValue) == [1, 5])

    scans.announce(Array(repeating: row(7), count: 200_000), after: RowID(rawValue: 5))
    scans.announce([], after: RowID(rawValue: 7))
    #expect(scans.deletedRows.isEmpty && !scans.endSlice(of: number, with: nil))
  }

  @Test("A scan that the node has dropped starts again, and a repeated last slice has the same answer")
  func restarts() throws {
    let state = try CheckedState(seed: 2)
    let reader = try state.store.makeReader()
    var query = DigestQuery(from: ScrubCursor.newTableScan.key)
    query.limit = 5
    let cursors = try (0..<20).map { _ in try #require(try reader.digest(query).next) }
    for cursor in [cursors[0], cursors[19], cursors[19]] {
      #expect(try reader.digest(DigestQuery(from: cursor)) == totals(state.work.header))
    }
  }

  @Test("A restored state has the same digests, and its index gives the same histories", arguments: 0..<UInt64(6))
  func restored(seed: UInt64) throws {
    let state = try CheckedState(seed: seed, extraKeys: 200)
    let setup = try StateSetup(sealsPages: true)
    let file = try RestoredStateFile(of: "wales", in: StateSetup.directory, files: setup.files)
    let original = try state.store.makeReader()
    for row in try original.changes(after: .zero, limit: .max) { try file.add(row) }
    let header = state.work.header
    let past = (max(header.compacted.rawValue, 1)...header.applied).compactMap { state.work.past[$0] }
      .map { MemoryState($0).header }
    #expect(try file.buildIndex(hashingAt: past.map(\.revision)) { _, _ in } == past.map(\.setHash))
    #expect(totals(file.header) == totals(header) && file.header.liveBytes == header.liveBytes)
    file.header = header
    try file.finish(floor: header.compacted)

    let copy = try SQLiteStateStore.open(path: "/data/restored-wales.db", files: setup.files, vfs: setup.vfs)
    let reader = try copy.makeReader()
    #expect(try CheckedState.scan(reader) == totals(header))
    #expect(try wholeDigest(reader, revision: .zero) == totals(header))
    for key in StateWorkload.keys + ["hot", "gone"] {
      let history = ReadRequest.Query.history(key, before: .zero, limit: 0)
      #expect(try reader.answer(history).value == original.answer(history).value)
    }
  }

  @Test("A restore sorts more keys than fit in its memory in temporary files, and removes them")
  func externalSort() throws {
    let setup = try StateSetup(sealsPages: true)
    let file = try RestoredStateFile(of: "wales", in: StateSetup.directory, files: setup.files)
    for number in UInt64(1)...30_000 {
      let key = Key("\(number * 7_919 % 30_011)" + String(repeating: "k", count: 850))
      let revision = Revision(number)
      try file.add(
        StateRow(revision: revision, ordinal: 0, key: key, value: Value([]), createRevision: revision, version: 1))
    }
    var fileCounts: [Int] = []
    _ = try file.buildIndex(hashingAt: []) { _, _ in fileCounts.append(setup.files.paths.count) }
    try file.finish(floor: .zero)
    #expect(file.header.liveKeys == 30_000 && fileCounts.contains { $0 > 1 })
    #expect(setup.files.paths == ["/data/restored-wales.db"])
  }

  @Test("Copying and verifying a snapshot report rising progress, and the report can stop the check")
  func snapshotProgress() throws {
    let state = try CheckedState(seed: 2, extraKeys: 6_000)
    let gauge = SnapshotGauge()
    state.store.snapshotGauge = gauge
    var copied: [Double] = []
    var snapshot: StateSnapshot?
    while snapshot == nil {
      copied += gauge.readings.values
      snapshot = try state.store.snapshotStep(to: "snapshot-1.db")
    }
    #expect(copied == copied.sorted() && copied[0] > 0 && copied.last == 0.5)

    let description = try StateSetup.description(try #require(snapshot))
    func verify(_ progress: (Double) throws(StorageError) -> Void) throws {
      try StateSnapshotVerifier.verify(
        path: "/data/snapshot-1.db", description: description, files: state.setup.files, vfs: state.setup.vfs,
        unless: SnapshotCheck(), progress: progress)
    }
    var verified: [Double] = []
    try verify { verified.append($0) }
    #expect(verified == verified.sorted() && Set(verified).count >= 5 && verified.contains { $0 > 0.6 })
    #expect(throws: StorageError.missing) { try verify { (_) throws(StorageError) in throw .missing } }
  }
}
