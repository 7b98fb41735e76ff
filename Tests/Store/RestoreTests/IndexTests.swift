import QuartetBase
import QuartetModel
import QuartetRestore
import QuartetRig
import QuartetStorage
import Synchronization
import Testing

@testable import QuartetBackup

@Suite("Indexes save opening files, and change no answer")
struct IndexTests {
  private let bench: Bench

  init() throws { bench = try Bench() }

  /// Writes 43 backup files for each writer: enough for two indexes of 20 files, and three that are not indexed.
  @discardableResult
  private func write(writers: Int = 1, level: UInt16 = 4) throws -> Bench.Node {
    let nodes = try (1...writers).map { try Bench.Node("wales-\($0)", level: level, bench) }
    for step in 0..<43 {
      bench.time += 1_000
      for node in nodes { try node.apply(Command(envelope: Envelope(), body: .put("k\(step)"))) }
      for node in nodes { node.backUp() }
    }
    return nodes[0]
  }

  private var indexes: [String] { bench.disk.paths.filter { $0.hasSuffix(".index") } }

  private func plan(_ point: RestoreJob.RequestedRecoveryPoint = .end) throws -> RestoreJob.KeyspaceOutcome {
    var restoring = RestoreJob()
    (restoring.keys, restoring.points, restoring.isPlan) = ([bench.key], ["wales": point], true)
    restoring.repositories = [try bench.open()]
    return try #require(try restoring.run(in: bench.newPath()).reports.first { $0.keyspace == "wales" })
  }

  private func filesOpened(by work: () throws -> Void) rethrows -> Int {
    bench.mount.state.withLock { $0.opened = 0 }
    try work()
    return bench.mount.state.withLock { $0.opened }
  }

  @Test("They let a command open few files, whatever the level of the state", arguments: 3...4)
  func level(level: UInt16) throws {
    let node = try write(level: level)
    #expect(indexes.count == 4)
    #expect(try filesOpened { _ = try bench.open() } == 10)
    #expect(try bench.verify().faults.isEmpty && bench.restore().state.header.setHash == node.store.header.setHash)
  }

  @Test("A damaged or missing index only costs time")
  func lostIndex() throws {
    let node = try write()
    let indexes = indexes.filter { $0.hasSuffix(".rows.index") }
    #expect(bench.disk.flipBit(200, of: indexes[0]))
    try bench.disk.delete(indexes[1])
    let verdict = try bench.verify()
    #expect(verdict.faults.isEmpty && verdict.notes.count == 1 && verdict.notes[0].contains(indexes[0]))
    #expect(try bench.restore().state.header.setHash == node.store.header.setHash)
  }

  @Test("They hide no damage", arguments: RepositoryTests.Damage.allCases, [1, 2])
  func damage(_ damage: RepositoryTests.Damage, writers: Int) throws {
    let node = try write(writers: writers)
    let path = bench.rowFiles[bench.rowFiles.count - 30]
    switch damage {
    case .flipped: #expect(bench.disk.flipBit(800, of: path))
    case .missing: try bench.disk.delete(path)
    case .cut: try bench.disk.open(path, .readWrite).truncate(to: 100)
    }
    #expect(try bench.verify().faults.contains { $0.code == .gap })

    // Planning a restore to this revision needs the corrupt file.
    let point = RestoreJob.RequestedRecoveryPoint.revision(Revision(15))
    if writers == 2 {
      #expect(try bench.restore().state.header.setHash == node.store.header.setHash)
      #expect(try plan(point).undoneRevisions == 29)
      let time = try #require(try plan(point).time)
      #expect(try plan(.time(WallTime(milliseconds: time.milliseconds - 1))).revision == Revision(14))
    } else {
      #expect(bench.refusal()?.description.contains("--at wales:14") == true)
      #expect(throws: ArchiveError.self) { try plan(point) }
    }
  }

  @Test("A file that is not the one in its index is not used")
  func replacedFile() throws {
    try write()
    let (path, other) = (bench.rowFiles[5], bench.rowFiles[6])
    try bench.copy([String(path.dropFirst(Bench.repository.count)): try #require(bench.disk.contents(other))])
    #expect(try bench.verify().faults.contains { $0.description.contains("an index file does not match") })
    #expect(bench.refusal()?.code == .gap)
  }

  enum Forgery: CaseIterable { case unreadable, earlier, otherSeries, compacted }

  @Test("An added index takes nothing away", arguments: Forgery.allCases)
  func forged(_ forgery: Forgery) throws {
    let node = try write()
    var index = LabelIndex.Writer()
    for path in bench.rowFiles.suffix(20) {
      let file = LabelledFile(path, bench.disk)
      var label = try RowFile(forgery == .earlier ? LabelledFile(bench.rowFiles[0], bench.disk) : file).label
      if forgery == .otherSeries { label.began = .zero }
      if forgery == .compacted { label.swept = RowID(lastOf: Revision(1_000)) }
      var description = ByteWriter()
      description.u16(forgery == .unreadable ? 99 : 2)
      label.write(to: &description)
      description.u64(0)
      let summary = LabelledFile.Summary(description: description.bytes, fileBytes: 1_000)
      index.add(LabelledFile.FileWriteResult(file: file, summary: summary), in: Bench.repository)
    }
    #expect(indexes.count == 5)
    #expect(try bench.restore().state.header.setHash == node.store.header.setHash)
  }

  @Test("A copy that has caught a file in the middle of its write is sound")
  func fileUnderWay() throws {
    let node = try write()
    var copy = bench.snapshot
    try bench.write(.put("later"), on: node)
    node.backUp()
    let last = try #require(bench.rowFiles.last)
    copy[String(last.dropFirst(Bench.repository.count))] = Array(try #require(bench.disk.contents(last)).prefix(100))
    try bench.replaceStorage()
    try bench.copy(copy)
    let verdict = try bench.verify()
    #expect(verdict.faults.isEmpty && verdict.notes.contains { $0.contains(last) })
    #expect(try bench.restore().report.revision == Revision(44))
  }

  @Test("Object storage is not taken for a folder", arguments: ["s3://bucket/quartet", "remote:bucket"])
  func objectStorage(path: String) {
    let error = #expect(throws: ArchiveError.self) { try BackupRepository.all(in: path) }
    #expect(error?.description.contains("rclone") == true)
  }
}
