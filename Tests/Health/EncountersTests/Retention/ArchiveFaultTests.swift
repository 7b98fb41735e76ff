import QuartetBackup
import QuartetBase
import QuartetClient
import QuartetJSON
import QuartetModel
import QuartetNetwork
import QuartetRig
import QuartetTesting
import Testing

@testable import QuartetEncounters
@testable import QuartetRetention

@Suite("Nothing that goes wrong during archiving loses a call")
struct ArchiveFaultTests {
  private var archive: TestArchive
  private let patient: ResourceID
  private let call: ResourceID
  private let before: Set<String>
  private var ward: Ward { archive.ward }

  init() async throws {
    archive = try TestArchive()
    patient = try await archive.ward.register(.england, "9434765919")
    call = try await archive.ward.fullCall(of: patient)
    before = try await archive.snapshot()
  }

  private func expectWhole(_ comment: Comment? = nil) async throws {
    #expect(try await archive.snapshot().symmetricDifference(before) == [], comment)
  }

  private func expectUsedNumber(_ comment: Comment) async {
    do throws(EncounterError) {
      let items = try await ward.store.prescription("ab 123", .paper)
      #expect(items.count == 1, comment)
    } catch {
      #expect(error.code == .archived, comment)
    }
  }

  @Test("A kill after any transaction leaves no fault, and a run or a recall goes on", arguments: [false, true])
  func kills(isRunAgain: Bool) async throws {
    // Run once beforehand. Only the first run writes a marker to each nation, and those extra commits would shift the
    // crash points.
    try await archive.run()
    try await archive.recall(call)
    var halfMoved = 0
    for commits in 5... {
      try await archive.compact()
      let hasRun = try await archive.killed(after: commits) { try await archive.run(compacting: false) }
      halfMoved += ward.count("quartet/archiving/")
      #expect(try await archive.faults() == [], "run, \(commits)")
      await expectUsedNumber("run, \(commits)")
      if isRunAgain {
        try await archive.run()
        #expect(ward.count("h/") + ward.count("r/Slot/") + ward.count("quartet/archiving/") == 0)
        _ = try await archive.killed(after: commits) { try await archive.recall(call) }
        #expect(try await archive.faults() == [], "recall, \(commits)")
        await expectUsedNumber("recall, \(commits)")
      }
      try await archive.recall(call)
      try await expectWhole("\(commits)")
      if hasRun { break }
    }
    #expect(halfMoved >= 3)
  }

  @Test("A run that was paused deletes nothing after another has finished its work and a recall has undone it")
  func twoJobs() async throws {
    ward.beforeDeleting("r/Task/", in: .wales) {
      try await archive.run()
      try await archive.recall(call)
    }
    let interruption = await #expect(throws: JobInterruptedError.self) { try await archive.run() }
    #expect((interruption?.cause as? EncounterError)?.code == .leaseLost)
    try await expectWhole()
  }

  @Test("A run deletes nothing once another job has begun, even if no row has changed")
  func fence() async throws {
    ward.beforeDeleting("r/") { try await RetentionJob.run(in: archive.cluster) { _ in } }
    await #expect(throws: JobInterruptedError.self) { try await archive.run() }
    try await expectWhole()
  }

  @Test("Nothing is deleted unless both new files can be read back")
  func readBack() async throws {
    var interruptions = 0
    for read in 1...20 {
      let fresh = try await Self()
      let files = fresh.archive.files
      try await fresh.archive.run(compacting: false)
      // Count the reads from the point at which the run has compared the inventory, and collects the call.
      let scotland = fresh.ward.keyspace(.scotland)
      scotland.intercept { [call = fresh.call] request in
        guard case .read(.range(let query)) = request, query.range == Keys.ofEncounter(call) else { return .normal }
        scotland.intercept(nil)
        files.fail(.read, read, of: nil, with: .io(code: 5, what: "read"))
        return .normal
      }
      do {
        try await fresh.archive.run()
        break
      } catch {
        if error is JobInterruptedError { interruptions += 1 }
        try await fresh.expectWhole()
      }
    }
    // Each file is read to compare its bytes, and again to decrypt it.
    #expect(interruptions >= 4)
  }

  @Test("A call stays if it gains or changes a part during its move", arguments: [Nation.england, .scotland])
  func lateChange(in nation: Nation) async throws {
    let booking = try #require(try await ward.store.everything(of: call).first { $0.type == "Appointment" }).id
    ward.beforeDeleting("r/", in: nation) {
      if nation == .england { try await ward.run(ward.finding(of: patient, in: call)) }
      if nation == .scotland { try await ward.run(MarkAttendance(booking, .arrived)) }
    }
    #expect(try await archive.run().kept[.recentChange]?.count == 1)
    #expect(try await before.subtracting(archive.snapshot()).filter { !$0.contains("/Appointment/\(booking) ") } == [])
    #expect(try await archive.faults() == [])
  }

  @Test("Nothing is deleted if a nation is silent, the storage is full, a directory is empty or the key is another")
  func refusals() async throws {
    try await archive.run(compacting: false)
    try await archive.compact()
    ward.silence(.scotland)
    await #expect(throws: (any Error).self) { try await archive.run(compacting: false) }
    ward.keyspace(.scotland).intercept(nil)

    archive.files.fillUp(atWrite: 2)
    await #expect(throws: JobInterruptedError.self) { try await archive.run() }
    archive.files.makeRoom()

    try archive.files.createDirectory("/unmounted")
    let otherKey = try ArchiveStorage(["/a", "/b"], keys: [PrivateKey()], secrets: .development, files: archive.files)
    for storage in [try archive.storage(["/a", "/unmounted"]), otherKey] {
      await #expect(throws: ArchiveError.self) {
        try await archive.cluster.archive(into: storage, ArchiveOptions(age: ArchiveOptions.ageMin))
      }
    }
    try await expectWhole()
  }

  @Test("A corrupt, swapped or missing file is reported, and the other copy serves")
  func badFiles() async throws {
    try await archive.run()
    let path = try await archive.copies(of: call)[0].path
    func expectLoss() async throws {
      #expect(try await archive.cluster.verify(archive.storage(["/a"])).problems.contains { $0.contains("\(call)") })
      #expect(try await archive.cluster.recall(encounter: call, from: archive.storage(["/a"])).problems.count == 1)
    }
    _ = archive.files.flipBit(4_000, of: path)
    try await expectLoss()
    try archive.files.delete(path)
    try await expectLoss()
    let folder = parentDirectory(of: path)
    try archive.files.rename("\(folder)/\(archive.files.list(folder)[0])", to: path)
    try await expectLoss()
    try await archive.recall(call)
    try await expectWhole()
  }

  @Test("A run copies a file that one directory has lost")
  func lostCopy() async throws {
    try await archive.run()
    _ = try await ward.endedCall(of: patient)
    try await archive.run()
    let path = try await archive.copies(of: call)[0].path
    try archive.files.delete(path)
    #expect(try await archive.run().comparison.repairs == ["'\(path)' is missing"])
    #expect(try await archive.cluster.verify(archive.storage(["/a"])).problems == [])
  }

  @Test("A run reports a file whose only copy is corrupt, but none that an interrupted run has cut off")
  func lostFile() async throws {
    try await archive.run()
    _ = try await ward.endedCall(of: patient)
    try await archive.run()
    let paths = try await archive.copies(of: call).map(\.path)
    try archive.files.delete(paths[0])
    _ = archive.files.flipBit(4_000, of: paths[1])
    let leftover = ArchiveFile(
      directory: "/a", name: try await ArchiveFile.newName(at: archive.cluster.now()), generation: 1)
    try archive.files.open(leftover.path, .create).close()
    #expect(try await archive.run().problems.map { $0.contains(paths[1]) } == [true])
  }

  @Test("A run reports a move whose marker is corrupt, and a recall repairs it")
  func corruptMarker() async throws {
    try await archive.run()
    ward.keyspace(.england).damage([.put(key: Keys.archiving(call), value: Value([1]), wantsPrevious: false)])
    #expect(try await archive.run().problems.map { $0.contains("\(call)") } == [true])
    try await archive.recall(call)
    try await expectWhole()
  }

  @Test("An import stops if it cannot read what is archived", arguments: ["quartet/archived/", "r/Encounter/"])
  func uncheckedImport(prefix: String) async throws {
    try await archive.run()
    ward.keyspace(.england).intercept { call in
      guard case .read(.rows(let keys, _)) = call else { return .normal }
      return keys.contains { $0.bytes.starts(with: prefix.utf8) } ? .refused : .normal
    }
    let finding: JSONValue = ["resourceType": "Observation", "id": "1", "encounter": .reference("Encounter", call)]
    #expect(try await ward.refusal(of: StoreResources(at: .england, [finding])).code == .unavailable)
  }

  @Test("If only the call's own nation goes back to before the move, verification says how to get the rest")
  mutating func nationsApart() async throws {
    let earlier = archive.backup(of: [.england])
    try await archive.run()
    let file = try await archive.copies(of: call)[0].name
    archive.restore(earlier)
    #expect(
      try await archive.cluster.verify(archive.storage(["/a"])).problems.map { $0.hasSuffix("--file \(file)") } == [
        true
      ])
    _ = try await archive.cluster.recall(encounter: call, file: file, from: archive.storage())
    try await expectWhole()
  }
}
