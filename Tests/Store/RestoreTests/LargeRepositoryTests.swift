import Glibc
import QuartetBase
import QuartetModel
import QuartetNetwork
import QuartetRestore
import QuartetStorage
import QuartetTestSupport
import Synchronization
import Testing

@testable import QuartetBackup

@Suite struct LargeRepositoryTests {
  private static let stepsPerDay = 8_640
  private static let isLong = LongRun.isOn
  private static let nations = Array(RestoreJob.keyspaces.dropLast())

  /// Every nation changes in each ten seconds. The writers restart weekly, and begin new series after 30 days.
  @Test("For 35 days of two writers, a plan opens at most 3,000 files. Without --long it is 80 minutes")
  func plan() throws {
    let steps = Self.isLong ? 35 * Self.stepsPerDay - 1 : 479
    let bench = try Bench()
    let generator = try Generator(bench, steps: steps)
    for writer in ["wales-1.0", "england-1.0"] { try generator.write(as: writer) }

    var restoring = RestoreJob()
    (restoring.keys, restoring.isPlan) = ([bench.key], true)
    restoring.points = Dictionary(uniqueKeysWithValues: Self.nations.map { ($0, .end) })
    let begun = Clock.now()
    restoring.repositories = try BackupRepository.all(in: Bench.repository, files: generator.storage)
    let reports = try restoring.run(in: bench.newPath()).reports.dropLast()

    let (files, opened, listed) = generator.storage.counts
    print("A plan opened \(opened) of \(files) files and listed \(listed) folders, in \(Clock.now() - begun).")
    #expect(reports.map(\.revision) == Self.nations.map { _ in Revision(UInt64(steps)) })
    #expect(files > 10 * steps && opened <= (Self.isLong ? 3_000 : 500))
  }

  /// Encrypting millions of files would take hours. So only the last files of each series have a body, and the plan
  /// fails if it reads any other.
  private struct Generator {
    let storage = CountingStorage()
    private let steps: Int
    private let recipients: EncryptionRecipients
    private let export: RowExport
    private let renewal = 30 * stepsPerDay

    init(_ bench: Bench, steps: Int) throws {
      self.steps = steps
      recipients = try EncryptionRecipients(paths: [bench.directory.path + "/backup.pem"])
      let node = try Bench.Node("wales-1", level: 4, bench)
      try bench.write(.put("k"), on: node)
      export = try node.reader.export(after: .zero)
      storage.createDirectory(Bench.repository)
    }

    func write(as writer: String) throws {
      let directory = "\(Bench.repository)/\(Bench.cluster.hex)"
      var indexes: [String: LabelIndex.Writer] = [:]
      for step in 1...steps {
        let series = SeriesName(writer: writer, number: step > renewal ? 2 : 1)
        let number = step > renewal ? step - renewal - 1 : step - 1
        let isRestart = step % (7 * stepsPerDay - 81) == 0
        if isRestart { indexes = [:] }

        var mark = BackupProgressMarker(written: time(of: step), entries: [])
        for nation in nations {
          let folder = "\(directory)/\(nation)/\(series)"
          let written = try write(step, as: number, of: nation, in: folder)
          indexes[folder, default: LabelIndex.Writer()].add(written, in: Bench.repository)
          mark.entries.append(
            .init(keyspace: nation, series: series, revision: Revision(UInt64(step)), asOf: mark.written))
        }
        let written = try mark.write(in: "\(directory)/marks/\(writer)", of: Bench.repository, storage)
        indexes["marks", default: LabelIndex.Writer()].add(written, in: Bench.repository)
      }
    }

    private func time(of step: Int) -> WallTime { WallTime(milliseconds: 1_700_000_000_000 + Int64(step) * 10_000) }

    private func row(_ step: Int) -> StateRow {
      var row = export.batch.rows[0]
      row.revision = Revision(UInt64(step))
      row.stamp = Stamp(time: time(of: step), writer: ProvenWriter(name: ""))
      return row
    }

    private func write(_ step: Int, as number: Int, of nation: String, in folder: String) throws
      -> LabelledFile.FileWriteResult
    {
      // A full backup also contains the last row of the previous series.
      let first = number == 0 ? max(1, step - 1) : step
      var export = export
      export.batch = RowBatch(after: Revision(number == 0 ? 0 : UInt64(step - 1)), through: Revision(UInt64(step)))
      export.batch.rows = (first...step).map(row)
      export.end = RowExport.RowFingerprint(row(step))
      export.header.applied = UInt64(step)

      var label = RowFileMetadata(cluster: Bench.cluster, keyspace: nation, export)
      (label.written, label.hasCaughtUp, label.recipients) = (time(of: step), true, recipients.keyHashes)
      let path = SeriesName.path(ofFile: number, after: label.after, through: label.through)
      let file = LabelledFile("\(folder)/\(path)", storage)

      let week = 7 * stepsPerDay - 81
      let isNearEnd = [renewal, steps, (step / week + 1) * week].contains { (-1...20).contains($0 - step) }
      guard isNearEnd else { return try file.write([0], in: Bench.repository) { label.write(to: &$0) } }
      return try RowFile.write(export.batch, label, to: file, in: Bench.repository, for: recipients)
    }
  }
}

/// Write-once storage in memory that is quick enough for millions of files.
private final class CountingStorage: Files {
  private struct State {
    var files: [String: [UInt8]] = [:]
    var folders: [String: [String]] = ["/": []]
    var opened = 0
    var listed = 0
  }

  private let state = Mutex(State())

  /// The counts of files, of those opened for reading since the last write, and of folders listed.
  var counts: (Int, Int, Int) { state.withLock { ($0.files.count, $0.opened, $0.listed) } }

  func open(_ path: String, _ mode: FileMode, use: FileUse) throws(StorageError) -> any File {
    guard mode == .readOnly else { return StoredFile(path: path, bytes: [], storage: self) }
    let bytes = state.withLock { state in
      state.opened += 1
      return state.files[path]
    }
    guard let bytes else { throw .missing }
    return StoredFile(path: path, bytes: bytes, storage: self)
  }

  fileprivate func store(_ bytes: [UInt8], at path: String) {
    enter(path)
    state.withLock { state in
      state.files[path] = bytes
      // Start at -1, so that the writer's own read-back of the file is not counted.
      state.opened = -1
    }
  }

  private func enter(_ path: String) {
    let parent = parentDirectory(of: path)
    let name = String(decoding: path.utf8.dropFirst(parent == "/" ? 1 : parent.utf8.count + 1), as: UTF8.self)
    state.withLock { $0.folders[parent, default: []].append(name) }
  }

  func list(_ directory: String) throws(StorageError) -> [String] {
    guard let names = state.withLock({ $0.folders[directory] }) else { throw .missing }
    state.withLock { $0.listed += 1 }
    return names.sorted()
  }

  func createDirectory(_ path: String) {
    guard !exists(path) else { return }
    createDirectory(parentDirectory(of: path))
    enter(path)
    state.withLock { $0.folders[path] = [] }
  }

  func exists(_ path: String) -> Bool { state.withLock { $0.folders[path] != nil || $0.files[path] != nil } }
  func syncDirectory(_ path: String) {}
  func freeSpace(_ path: String) -> Int64 { .max }
  func delete(_ path: String) throws(StorageError) { throw .io(code: EPERM, what: "delete") }
  func rename(_ path: String, to newPath: String) throws(StorageError) { throw .io(code: EPERM, what: "rename") }
  func lockDirectory(_ path: String) throws(StorageError) -> any DirectoryLock { throw .io(code: EPERM, what: "lock") }
}

private final class StoredFile: File {
  private let path: String
  private let bytes: [UInt8]
  private let storage: CountingStorage

  init(path: String, bytes: [UInt8], storage: CountingStorage) {
    self.path = path
    self.bytes = bytes
    self.storage = storage
  }

  func read(at offset: Int64, into buffer: UnsafeMutableRawBufferPointer) -> Int {
    let part = bytes.dropFirst(Int(offset)).prefix(buffer.count)
    part.withUnsafeBytes { buffer.copyMemory(from: $0) }
    return part.count
  }

  func write(_ bytes: UnsafeRawBufferPointer, at offset: Int64) { storage.store(Array(bytes), at: path) }
  func truncate(to size: Int64) throws(StorageError) { throw .io(code: EPERM, what: "truncate") }
  func size() -> Int64 { Int64(bytes.count) }
  func sync() {}
  func close() {}
}
