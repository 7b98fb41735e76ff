import Glibc
import QuartetBackup
import QuartetBase
import QuartetModel
import QuartetReplica
import QuartetRestore
import QuartetRig
import QuartetStorage
import QuartetSystem
import QuartetTestSupport
import Synchronization
import Testing

@testable import QuartetNetwork

@Suite("Repositories as they really are")
struct RealStorageTests {
  private let bench: Bench
  private let node: Bench.Node

  init() throws {
    bench = try Bench()
    node = try Bench.Node("wales-1", bench)
  }

  private func save(_ keys: String...) throws {
    for key in keys {
      try bench.write(.put(key), on: node)
      node.backUp()
    }
  }

  @Test("The newest data is restored, although older storage has a series with a higher number")
  func newStorage() throws {
    try save("a")
    node.backUp(.wanted)
    let old = try bench.replaceStorage()
    node.writer = nil
    try save("b")
    try bench.copy(old)
    #expect(try bench.restore().report.revision == node.revision && bench.verify().faults.isEmpty)
  }

  @Test("Two series of one name in one directory each keep their moments")
  func namesakes() throws {
    try save("a", "b")
    let time = RestoreJob.RequestedRecoveryPoint.time(WallTime(milliseconds: bench.time))
    try save("c")
    let old = try bench.replaceStorage()
    try bench.write(.delete("a"), on: node)
    try bench.write(.compact(node.revision), on: node)
    try node.sweep()
    node.writer = nil
    try save("d")
    try bench.copy(old)
    #expect(try bench.open().series["wales"]?.map(\.name.number) == [1, 1] && bench.verify().faults.isEmpty)
    #expect(try bench.restore(time).report.revision == Revision(3) && bench.restore().report.revision == node.revision)
  }

  @Test("A quiet moment of the old storage is restored, although the new storage is compacted")
  func quietMoment() throws {
    try save("a")
    let time = WallTime(milliseconds: bench.time + 5_000)
    bench.time += 600_000
    let old = try bench.replaceStorage()
    try bench.write(.delete("a"), on: node)
    try bench.write(.compact(node.revision), on: node)
    try node.sweep()
    try save("b")
    try bench.copy(old)

    let report = try bench.restore(.time(time)).report
    #expect(
      report.revision == Revision(2) && report.warnings.contains { $0.contains("is known to be complete only until") })
    #expect(bench.refusal(.time(WallTime(milliseconds: time.milliseconds + 300_000)))?.code == .notThere)
  }

  @Test("A keyspace of which only folders or empty files are left is not restored as empty", arguments: [false, true])
  func nothingLeft(hasEmptyFiles: Bool) throws {
    try save("a")
    for path in bench.disk.paths {
      if hasEmptyFiles { try bench.disk.open(path, .readWrite).truncate(to: 0) } else { try bench.disk.delete(path) }
    }
    #expect(bench.refusal()?.description.contains("wales cannot be restored at all") == true)
  }

  @Test("A huge revision in a file's name does not move the new cluster beyond what backups can hold")
  func forgedName() throws {
    try save("a")
    let folder = parentDirectory(of: String(bench.rowFiles[0].dropFirst(Bench.repository.count)))
    try bench.copy([folder + "/0000099.5-999999999999999.rows": [UInt8](repeating: 1, count: 24) + "QUARTETB".utf8])
    #expect(bench.refusal()?.description.contains("--at wales:2") == true)
    #expect(try bench.restore(.revision(Revision(2))).report.goesOnAfter.rawValue < 1 << 34)
  }

  @Test("Pruning leaves the series that each writer goes on with, also in an idle keyspace")
  func pruningInUse() throws {
    let second = try Bench.Node("wales-2", bench)
    try bench.write(.put("a"), on: node, second)
    for _ in 0..<3 { for writer in [node, second] { writer.backUp(.wanted) } }
    try bench.open().recordProof(of: [try bench.restore().report], at: WallTime(milliseconds: bench.time))
    let plan = try BackupPruner(try bench.open(), keep: .zero, at: WallTime(milliseconds: bench.time + 1_000))
    #expect(plan.series.map(\.name.description) == ["wales-1.0.0001", "wales-1.0.0002", "wales-2.0.0001"])
  }

  enum Loss: CaseIterable { case wiped, wipedWhileStopped, olderCopy, firstFile, firstFileEmptied, lastFileEmptied }

  @Test(
    "A writer notices lost files, also after a restart, and tells of it until a full copy is asked for",
    arguments: Loss.allCases)
  func loss(_ loss: Loss) throws {
    try save("a")
    let older = bench.snapshot
    try save("b")
    node.restart()
    node.backUp()
    #expect(node.writer?.memory.lossNoticed == nil)

    switch loss {
    case .wiped, .wipedWhileStopped, .olderCopy: try bench.replaceStorage()
    case .firstFile: try bench.disk.delete(bench.rowFiles[0])
    case .firstFileEmptied: try bench.disk.open(bench.rowFiles[0], .readWrite).truncate(to: 0)
    case .lastFileEmptied: try bench.disk.open(bench.rowFiles[1], .readWrite).truncate(to: 0)
    }
    if loss == .olderCopy { try bench.copy(older) }
    if loss == .wipedWhileStopped { node.restart() }
    node.backUp()
    #expect(try bench.restore().report.revision == node.revision)

    node.restart()
    node.backUp()
    #expect(node.writer?.memory.lossNoticed != nil)
    node.backUp(.wanted)
    #expect(node.writer?.memory.lossNoticed == nil)
  }

  @Test("Storage that lists its files but cannot read them has lost nothing", arguments: [false, true])
  func outage(restarts: Bool) throws {
    let node = try Bench.Node("wales-1", bench)
    try bench.write(.put("before"), on: node)
    node.backUp()
    bench.mount.state.withLock { $0.failingFiles = [""] }
    if restarts { node.restart() }
    try bench.write(.put("during"), on: node)
    node.backUp()
    #expect(node.problem.contains("cannot be read") && bench.rowFiles.count == 1)

    bench.mount.state.withLock { $0.failingFiles = [] }
    node.backUp()
    #expect(node.problem.isEmpty && node.writer?.memory.lossNoticed == nil && bench.rowFiles.count == 2)

    // If a file stays unreadable, a new full backup lets the writer continue.
    let last = try #require(bench.rowFiles.last?.split(separator: "/").last)
    bench.mount.state.withLock { $0.failingFiles = [String(last)] }
    node.backUp()
    #expect(node.problem.contains("--base"))
    try bench.write(.put("after"), on: node)
    node.backUp(.wanted)
    #expect(try node.problem.isEmpty && bench.restore().report.revision == node.revision)
  }

  @Test("A file that the storage has not kept does not count", arguments: Mount.WriteFault.allCases)
  func notKept(_ fault: Mount.WriteFault) throws {
    try save("a")
    let saved = node.revision
    bench.mount.state.withLock { $0.writeFault = fault }
    try save("b")
    #expect(node.progress.revision == saved && node.progress.copied == saved)
    #expect(node.problem.contains(fault == .silent ? "was different when read back" : "No space left"))
    #expect(try bench.restore().report.seen == node.revision)

    bench.mount.state.withLock { $0.writeFault = nil }
    node.backUp()
    #expect(try bench.restore().report.revision == node.revision && node.writer?.memory.lossNoticed == nil)
  }

  @Test("A fast clock neither makes a backup look later than it is, nor hides the loss of its last file")
  func fastClock() throws {
    node.clockError = 7_200_000
    try save("a")
    let asOf = try #require(try bench.open().series["wales"]?[0].asOf)
    #expect(asOf.milliseconds <= bench.time)

    node.clockError = 0
    try save("b")
    try bench.disk.delete(bench.rowFiles[1])
    #expect(bench.refusal()?.code == .gap)
  }

  @Test("A fast clock does not keep a keyspace without rows from being restored to a time")
  func fastClockWithoutRows() throws {
    node.clockError = 7_200_000
    node.backUp()
    #expect(try bench.restore(.time(WallTime(milliseconds: bench.time))).report.revision == node.revision)
  }

  @Test("A proof that a fast clock has dated does not let pruning go on")
  func proofFromTheFuture() throws {
    let day: Int64 = 86_400_000
    try save("a")
    try bench.open().recordProof(of: [try bench.restore().report], at: WallTime(milliseconds: bench.time + 30 * day))
    try save("b")
    for later in [0, 30 * day] {
      let plan = try BackupPruner(try bench.open(), keep: .zero, at: WallTime(milliseconds: bench.time + later))
      #expect(plan.unproven == ["wales"])
    }
  }

  @Test("The folders and files of file servers are passed over")
  func foreign() throws {
    try save("a")
    let file = String(bench.rowFiles[0].dropFirst(Bench.repository.count))
    let folder = parentDirectory(of: file)
    let cluster = "/" + Bench.cluster.hex
    let foreign = [
      parentDirectory(of: folder) + "/@eaDir/x.rows", folder + "/._0000000.0-2.rows",
      cluster + "/marks/@eaDir/1/x.mark",
      "/lost+found/x",
    ]
    try bench.copy(Dictionary(uniqueKeysWithValues: foreign.map { ($0, [1]) }))
    bench.mount.state.withLock { $0.unreadable = ["@eaDir", "lost+found"] }

    node.restart()
    try save("b")
    let verdict = try bench.verify()
    #expect(node.problem.isEmpty && verdict.faults.isEmpty && verdict.notes.isEmpty)
    #expect(try bench.restore().report.warnings.isEmpty)
  }

  @Test("A series that cannot be read is named, and another writer's is used")
  func unreadable() throws {
    let second = try Bench.Node("wales-2", bench)
    try bench.write(.put("a"), on: node, second)
    for writer in [node, second] { writer.backUp() }
    bench.mount.state.withLock { $0.unreadable = ["wales-1.0.0001"] }
    #expect(try bench.restore().report.source == "wales-2")
    #expect(
      try bench.open().unreadWarnings.count == 1 && bench.verify().faults[0].description.contains("wales-1.0.0001"))

    try save("b")
    bench.mount.state.withLock { $0.unreadable = [] }
    node.backUp()
    bench.mount.state.withLock { $0.unreadable = ["wales-1.0.0001"] }
    #expect(bench.refusal()?.description.contains("wales-1.0.0001' cannot be read: Permission denied") == true)
  }

  @Test("A path above or inside a repository gets a hint, and a repository inside another is named")
  func wrongPath() throws {
    try save("a")
    try bench.copy(bench.snapshot, to: "/mnt/backup/quartet")
    for path in ["/mnt", "/mnt/backup/quartet/\(Bench.cluster.hex)/wales"] {
      let error = #expect(throws: ArchiveError.self) { try BackupRepository.all(in: path, files: bench.disk) }
      #expect(error?.description.contains("Did you mean '/mnt/backup/quartet'?") == true)
    }
    try bench.copy(bench.snapshot, to: Bench.repository + "/old")
    #expect(try bench.open().unreadWarnings.first?.contains("/repository/old' holds backups too") == true)

    let renamed = "\(Bench.repository)/\(Bench.cluster.hex) (1)"
    let files = bench.snapshot.filter { $0.key.hasPrefix("/\(Bench.cluster.hex)/") }
    try bench.copy(Dictionary(uniqueKeysWithValues: files.map { (String($0.dropFirst(33)), $1) }), to: renamed)
    #expect(try bench.open().nested.contains(renamed))
    #expect(try BackupRepository.all(in: renamed, files: bench.disk).map(\.cluster) == [Bench.cluster])
  }

  @Test("A restore goes into the root of an empty volume, but not beside other files")
  func emptyVolume() throws {
    let target = bench.newPath()
    for name in ["lost+found", ".snapshot"] { try LocalFiles.makeDirectory("\(target)/\(name)") }
    _ = try WorkDirectory(for: target)
    #expect(try LocalFiles.names(in: target) == [".snapshot", "lost+found"])
    try LocalFiles.replace(target + "/undone.csv", with: [])
    #expect(throws: ArchiveError.self) { try WorkDirectory(for: target) }
  }

  @Test(
    "Folders and files are open to those who may use the repository",
    arguments: [(0o700, 0o700, 0o600), (0o755, 0o750, 0o640), (0o2770, 0o2770, 0o640), (0o1777, 0o1777, 0o644)])
  func modes(repository: Int, folder: Int, file: Int) throws {
    let root = bench.newPath()
    try LocalFiles.makeDirectory(root)
    chmod(root, mode_t(repository))
    try LabelledFile(root + "/a/b/c.mark", PosixFiles()).write(in: root) { _ in }

    let modes = ["/a", "/a/b", "/a/b/c.mark"].map { path in
      var status = stat()
      stat(root + path, &status)
      return Int(status.st_mode & 0o7777)
    }
    #expect(modes == [folder, folder, file])
  }

  @Test("A pipe in a file's place does not hold up a restore")
  func pipe() throws {
    let path = bench.newPath()
    try #require(mkfifo(path, 0o600) == 0)
    #expect(throws: ArchiveError.self) { try RowFile(LabelledFile(path, PosixFiles())) }
  }

  @Test("Only AES-256-GCM with a nonce of 12 bytes reaches OpenSSL")
  func cipher() throws {
    let folder = ProjectFiles.folder() + "/Golden"
    let key = try PrivateKey(try SmallFileContents(folder + "/test.key"))
    // This file was encrypted for the test key with `openssl cms -encrypt -aes-128-gcm`, a cipher that must be
    // rejected.
    #expect(key.decrypt(try LocalFiles.contents(of: folder + "/other-cipher.der")) == nil)

    let sound = try EncryptionRecipients(paths: [bench.directory.path + "/backup.pem"]).encrypt([1, 2, 3])
    #expect(bench.key.decrypt(sound) == [1, 2, 3])
    let nonceLength = try #require(sound.firstRange(of: [0x01, 0x2E, 0x30, 0x11, 0x04, 0x0C])).upperBound - 1
    var forged = sound
    forged[nonceLength] = 15
    #expect(!CMSCipherCheck.hasExpectedCipher(forged))
    #expect(!sound.indices.contains { CMSCipherCheck.hasExpectedCipher(Array(sound[..<$0])) })
  }

  @Test("A SQLite that is too old for backups is named")
  func oldLibrary() throws {
    let error = #expect(throws: ArchiveError.self) { try RowFile.checkLibrary(version: 3_034_001) }
    #expect(error?.description.contains("SQLite 3.36.0 or later") == true)
    try RowFile.checkLibrary(version: 3_036_000)
  }

  @Test("After a change of the backup key, the new key alone restores the end")
  func newKey() throws {
    let second = try Bench.Node("wales-2", bench)
    try bench.write(.put("a"), on: node, second)
    for writer in [node, second] { writer.backUp() }
    let pair = try EncryptionRecipients.makePair()
    try LocalFiles.replace(bench.directory.path + "/backup.pem", with: pair.certificate.pem)
    node.backUp(.wanted)
    #expect(try bench.restore { $0.keys = [pair.key] }.report.source == "wales-1")
  }
}
