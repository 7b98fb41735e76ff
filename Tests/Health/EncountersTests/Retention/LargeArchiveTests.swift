import QuartetBackup
import QuartetBase
import QuartetClient
import QuartetModel
import QuartetNetwork
import QuartetRig
import QuartetSystem
import QuartetTestSupport
import QuartetTesting
import Synchronization
import Testing

@testable import QuartetEncounters
@testable import QuartetRetention

@Suite("The nightly comparison of a large archive")
struct LargeArchiveTests {
  /// 32 million calls a year fill 88 files a night, and each nation adds some for slots and reads of lists.
  private static let filesPerDay = 100

  private let archive: TestArchive
  private let files: GeneratedFiles

  init() async throws {
    archive = try TestArchive()
    try await archive.run()
    let name = try #require(try await archive.cluster.text(RetentionJobKeys.lastFile))
    files = try GeneratedFiles(
      like: archive.storage().authenticate(archive.storage().copies(of: name)[0]), archive.files)
  }

  private func generate(days: Int) {
    for day in (1...days).reversed() {
      let names = (0..<Self.filesPerDay).map { _ in ArchiveFile.newName(at: Ward.morning.hours(-24 * Int64(day))) }
        .sorted()
      files.add(names)
      let value = Value(files.template.entry.value)
      archive.ward.keyspace(.england).damage(
        names.map { .put(key: RetentionJobKeys.inventory($0, in: .england).key, value: value, wantsPrevious: false) })
    }
  }

  private func run() async throws -> (report: ArchiveReport, opened: Set<String>) {
    let storage = try ArchiveStorage(["/a", "/b"], keys: [archive.key], secrets: archive.secrets, files: files)
    let report = try await archive.cluster.archive(into: storage, ArchiveOptions(age: ArchiveOptions.ageMin))
    return (report, files.state.withLock { exchange(&$0.opened, with: []) })
  }

  @Test("For ten years of files, a run opens only its share, and needs under 500 MB. Without --long it is 60 days")
  func share() async throws {
    generate(days: LongRun.isOn ? 3_650 : 60)
    let share = ReadBackShare(turn: try await archive.cluster.checkpoint().turn, files: files.names.count)
    let before = try Self.megabytes("VmRSS")
    let (report, opened) = try await run()
    let growth = try Self.megabytes("VmHWM") - before
    #expect(report.problems == [] && report.comparison.files == files.names.count + 1)
    #expect(opened == Set(files.names.filter(share.contains)) && opened.count < files.names.count / 45)
    // The peak is the whole process's, so it says nothing if other tests have run before.
    guard LongRun.isOn else { return }
    print("A run opened \(opened.count) of \(report.comparison.files) files, and its memory grew by \(growth) MB.")
    #expect(growth < 500)
  }

  @Test("Runs read all files in turn, notice a wrong size at once, and keep reporting what a read has found")
  func turns() async throws {
    generate(days: 3)
    let first = try await run().opened
    let cut = try #require(first.first)
    let corrupt = try #require(files.names.first { !first.contains($0) })
    files.state.withLock { $0.damagedSizes = [cut: 1, corrupt: files.template.fileBytes] }
    var opened = first
    for night in 2...6 {
      let (report, read) = try await run()
      opened.formUnion(read)
      #expect(report.problems.count == (opened.contains(corrupt) ? 2 : 1) && read.count < 150, "\(night)")
    }
    #expect(opened == Set(files.names))
  }

  private static func megabytes(_ field: String) throws -> Int {
    let line = try LocalFiles.text(of: "/proc/self/status").split(separator: "\n").first { $0.hasPrefix(field) }
    return try #require(Int(line?.filter(\.isNumber) ?? "")) / 1_024
  }
}

/// Read-only storage that lists many archive files beside the real ones, and generates each when it is opened.
private final class GeneratedFiles: Files {
  struct State {
    var days: [String: [String]] = [:]
    var opened: Set<String> = []
    /// The files that are corrupt in both directories, with the sizes that the listing shows.
    var damagedSizes: [String: Int64] = [:]
  }

  let state = Mutex(State())
  let template: ArchiveStorage.AuthenticCopy
  private let real: MemoryFiles

  init(like template: ArchiveStorage.AuthenticCopy, _ real: MemoryFiles) {
    self.template = template
    self.real = real
  }

  var names: [String] { state.withLock { Array($0.days.values.joined()) } }

  func add(_ names: [String]) { state.withLock { $0.days[ArchiveFile.day(of: names[0])] = names } }

  private func name(in path: String) -> String { String(path.dropFirst(3).prefix(43)) }

  func open(_ path: String, _ mode: FileMode, use: FileUse) throws(StorageError) -> any File {
    if try real.exists(path) { return try real.open(path, mode, use: use) }
    let file = ArchiveFile(directory: String(path.prefix(2)), name: name(in: path), generation: 1)
    let isDamaged = state.withLock { state in
      state.opened.insert(file.name)
      return state.damagedSizes[file.name] != nil
    }
    let disk = MemoryFiles(seed: 1)
    try disk.createDirectory(file.directory)
    _ = try? LabelledFile(path, disk).write(isDamaged ? [] : template.body, in: file.directory) {
      $0.raw(template.label.bytes(as: file, .development))
    }
    return try disk.open(path, mode, use: use)
  }

  func size(of path: String) throws(StorageError) -> Int64 {
    state.withLock { $0.damagedSizes[name(in: path)] } ?? template.fileBytes
  }

  func list(_ directory: String) throws(StorageError) -> [String] {
    let generated = state.withLock { state in
      guard directory.count > 2 else { return Array(state.days.keys) }
      return state.days[name(in: directory), default: []].map { "\($0.dropFirst(11)).1.archive" }
    }
    return try (generated + real.names(in: directory)).sorted()
  }

  func exists(_ path: String) throws(StorageError) -> Bool { try real.exists(path) }
  func delete(_ path: String) throws(StorageError) { throw .missing }
  func rename(_ path: String, to newPath: String) throws(StorageError) { throw .missing }
  func createDirectory(_ path: String) throws(StorageError) { throw .missing }
  func syncDirectory(_ path: String) throws(StorageError) { throw .missing }
  func freeSpace(_ path: String) throws(StorageError) -> Int64 { 0 }
  func lockDirectory(_ path: String) throws(StorageError) -> any DirectoryLock { throw .missing }
}
