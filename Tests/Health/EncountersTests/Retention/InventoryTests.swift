import QuartetBackup
import QuartetBase
import QuartetClient
import QuartetModel
import QuartetNetwork
import QuartetRig
import QuartetTestSupport
import QuartetTesting
import Testing

@testable import QuartetEncounters
@testable import QuartetRetention

@Suite("Each run compares the archive with the cluster's inventory")
struct InventoryTests {
  private var archive: TestArchive
  private let patient: ResourceID
  private let call: ResourceID
  private var ward: Ward { archive.ward }

  init() async throws {
    archive = try TestArchive()
    patient = try await archive.ward.register(.england, "9434765919")
    call = try await archive.ward.fullCall(of: patient)
    try await archive.run(compacting: false)
    archive.days += 1
  }

  private func lastRun() async throws -> String? { try await archive.cluster.text(RetentionJobKeys.lastRun) }

  private func lostFile(_ name: String) async throws -> LostFile {
    try await archive.cluster.lostFile(name, in: archive.storage(), holds: archive.holds)
  }

  @Test("A lost file fails every run until it is acknowledged, and is listed again if it turns up")
  mutating func acknowledgement() async throws {
    try await archive.run()
    let copies = try await archive.copies(of: call)
    let bytes = archive.files.contents(copies[0].path)
    let success = try await lastRun()
    for copy in copies {
      await #expect(throws: EncounterError.self) { try await lostFile(copy.name) }
      try archive.files.delete(copy.path)
    }
    archive.days += 1
    for _ in 1...2 { #expect(try await archive.run().problems.map { $0.contains(copies[0].name) } == [true]) }
    #expect(try await lastRun() == success)

    let marker = Value(ArchiveMove(file: copies[0].name, names: []).bytes)
    ward.keyspace(.england).damage([.put(key: Keys.archiving(call), value: marker, wantsPrevious: false)])
    let lost = try await lostFile(copies[0].path)
    #expect(lost.calls.map(\.id) == [call])
    try await archive.cluster.acknowledge(lost, reason: "incident 7")
    #expect(try await archive.run().comparison.acknowledged == 1)
    #expect(try await lastRun() != success)
    let verified = try await archive.cluster.verify(archive.storage(["/a"]))
    #expect(verified.problems == [] && verified.acknowledged.map { $0.hasSuffix("incident 7") } == [true])

    #expect(try await archive.erase(patient).problems == [])
    try archive.overwrite(copies[0].path, with: bytes)
    #expect(try await archive.run().problems.map { $0.contains("who was erased") } == [true])
    #expect(archive.files.contents(copies[1].path) == nil)
  }

  @Test("A run reports the files whose key it lacks")
  func droppedKey() async throws {
    try await archive.compact()
    let new = try PrivateKey()
    for keys in [[new, archive.key], [new]] {
      let storage = try ArchiveStorage(["/a", "/b"], keys: keys, secrets: archive.secrets, files: archive.files)
      let report = try await archive.cluster.archive(into: storage, ArchiveOptions(age: ArchiveOptions.ageMin))
      #expect(report.problems.count == 2 - keys.count)
    }
  }

  @Test("An erasure does not delete the last copy of a call whose own erasure was undone")
  mutating func undoneErasure() async throws {
    let other = try await ward.register()
    _ = try await ward.endedCall(of: other)
    try await archive.run()
    let path = try await archive.copies(of: call)[0].path
    let (bytes, backup) = (archive.files.contents(path), archive.backup())
    try await archive.erase(patient)
    archive.restore(backup, isRevert: true)
    try archive.overwrite(path, with: bytes)
    await #expect(throws: JobInterruptedError.self) { try await archive.erase(other) }
    #expect(archive.files.contents(path) == bytes)
  }

  @Test("An erasure names copies that are not in their place")
  func strayCopies() async throws {
    try await archive.run()
    try archive.files.createDirectory("/b/a/2027-01-01")
    for path in [try await archive.copies(of: call)[0].path + ".bak", "/a/README"] {
      try archive.overwrite(path, with: [1])
    }
    #expect(try await archive.erase(patient).problems.count == 2)
  }

  @Test("A file that no stub names is missed too")
  func listReads() async throws {
    try await archive.run()
    let before = archive.files.paths
    try await ward.noteRead(of: .everybody(.wales))
    try await archive.run()
    let paths = archive.files.paths.filter { !before.contains($0) }
    _ = try await ward.endedCall(of: patient)
    try await archive.run()
    for path in paths { try archive.files.delete(path) }
    #expect(try await archive.run().problems.count == 1)
    #expect(try await archive.problems(in: "/a").count == 1)
  }

  @Test("The files of 0.5.0 are adopted, and one that was lost before is reported", arguments: [false, true])
  func adoption(isLost: Bool) async throws {
    try await archive.run()
    _ = try await ward.endedCall(of: patient)
    try await archive.run()
    let newRows = [Keys.archiveInventory, KeyRange(only: RetentionJobKeys.checkpoint(of: .england).key)]
    for keyspace in ward.keyspaces { keyspace.damage(newRows.map { .delete($0, wantsPrevious: false) }) }
    for copy in try await archive.copies(of: call) where isLost { try archive.files.delete(copy.path) }
    for adopted in [isLost ? 2 : 3, 0] {
      let report = try await archive.run()
      #expect(report.comparison.adopted == adopted && report.problems.count == (isLost ? 1 : 0))
    }
  }

  @Test("A plan repairs nothing, and a run fails if the storage refuses the repair")
  func refusedRepair() async throws {
    try await archive.run()
    let path = try await archive.copies(of: call)[0].path
    try archive.overwrite(path, with: [1])
    #expect(try await archive.run(isPlan: true).comparison.repairs.count == 1 && archive.files.contents(path) == [1])
    archive.files.fillUp(atWrite: 1)
    #expect(try await archive.run().problems.map { $0.contains(path) } == [true])
    archive.files.makeRoom()
    #expect(try await archive.run().problems == [])
    #expect(try await archive.problems(in: "/a") == [])
  }

  @Test("A call is not archived again while a restore or revert has left it incomplete", arguments: [false, true])
  mutating func nationsApart(isRevert: Bool) async throws {
    let whole = try await archive.snapshot()
    let backup = archive.backup(of: [.england])
    try await archive.run()
    let file = try await archive.copies(of: call)[0].name
    archive.days += 3
    try await archive.run()
    archive.restore(backup, isRevert: isRevert)
    try await expectRepair(from: file, to: whole)
  }

  @Test("A revert of one nation to the middle of a run is noticed too")
  mutating func revertWithinRun() async throws {
    let whole = try await archive.snapshot()
    let (backups, sink) = AsyncStream<[Nation: [KeyValue]]>.makeStream()
    ward.beforeDeleting("r/") { [archive] in sink.yield(archive.backup(of: [.england])) }
    try await archive.run()
    sink.finish()
    let file = try await archive.copies(of: call)[0].name
    for await backup in backups { archive.restore(backup, isRevert: true) }
    try await expectRepair(from: file, to: whole)
  }

  @Test("A restore that undoes an old file's recall in only one nation is noticed too")
  mutating func recallApart() async throws {
    let whole = try await archive.snapshot()
    try await archive.run()
    let file = try await archive.copies(of: call)[0].name
    archive.days += 3
    try await archive.run()
    let backup = archive.backup(of: [.wales])
    try await archive.recall(call)
    archive.restore(backup)
    try await expectRepair(from: file, to: whole)
  }

  private func expectRepair(from file: String, to whole: Set<String>) async throws {
    for _ in 1...2 {
      let report = try await archive.run()
      #expect(report.calls == 0 && report.problems.map { $0.hasSuffix("--file \(file)") } == [true])
    }
    _ = try await archive.cluster.recall(file: file, from: archive.storage())
    #expect(try await archive.snapshot().symmetricDifference(whole) == [])
    #expect(try await archive.run().problems == [])
  }
}
