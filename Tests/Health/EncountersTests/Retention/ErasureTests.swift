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

@Suite("Erasing a patient")
struct ErasureTests {
  private let archive: TestArchive
  private let patient: ResourceID
  private let merged: ResourceID
  private let archivedCall: ResourceID
  private let neighbour: ResourceID
  private let neighboursCall: ResourceID
  private var ward: Ward { archive.ward }

  init() async throws {
    archive = try TestArchive()
    let ward = archive.ward
    patient = try await ward.register(.england, "9434765919", with: ["name": [["family": "Quillfeather"]]])
    merged = try await ward.register(.wales, with: ["name": [["family": "Quillfeather"]]])
    _ = try await ward.endedCall(of: merged)
    _ = try await ward.store.merge(MergePatients(merged, into: patient), as: ward.request())
    archivedCall = try await ward.fullCall(of: patient)
    neighbour = try await ward.register(.england, "9434765870")
    neighboursCall = try await ward.endedCall(of: neighbour)
    try await archive.run()
  }

  private func expectOnlyProof(_ report: ErasureReport) async throws {
    #expect(
      try await archive.traces(of: "Quillfeather", "9434765919", "bandstand", merged.text, archivedCall.text) == [])
    let log = try await ward.store.accesses(to: #require(ResourceID(Access.everybody)))
    #expect(log.map(\.operation).sorted() == [RetentionOperation.beginErasure, RetentionOperation.erase])
    #expect(log.map(\.request).contains(report.request))
    #expect(try await archive.traces(of: patient.text) == log.map { "rq/\($0.request.hex)" }.sorted())
    let faults = try await archive.faults(withNotes: true)
    #expect(faults == [])
    #expect(try await archive.cluster.verify(archive.storage()).problems == [])
  }

  private func expectUnfinishedErasure() async throws {
    let allergies = try await ward.store.record(of: patient, only: "AllergyIntolerance")
    #expect(allergies.warnings.map(\.code) == [.beingErased])
    #expect(try await archive.faults().contains { $0.contains("erasure has begun") })
    let rest = try await ward.store.record(of: patient).resources.map(\.type)
    #expect(allergies.resources.count == 2 || Set(rest).isSubset(of: ["AllergyIntolerance", "Patient"]), "\(rest)")
  }

  @Test("A patient who calls during an unfinished erasure is served with warnings, which no amendment removes")
  func callDuringErasure() async throws {
    let unmarked = try await ward.store.read(R4.Patient.self, patient).resource
    _ = try await archive.killed(after: 5) { try await archive.erase(patient) }
    #expect(try await archive.faults().count == 1)
    try await ward.run(ward.amending(patient, to: unmarked.with(["gender": "other"])))
    #expect(await ward.store.context.within(TestArchive.patience).erasureWarnings(aboutCall: archivedCall).count == 1)
    #expect(await ward.store.context.within(TestArchive.patience).erasureWarnings(aboutCall: neighboursCall) == [])
    let opened = try await ward.perform(
      OpenEncounter(at: Ward.service111, for: .patient(patient), R4.Encounter(.virtual)))
    #expect(opened.codes.contains(.beingErased))
    let summary = try await ward.store.safetySummary(of: opened.result.encounter.id, timeout: TestArchive.patience)
    #expect(summary.alerts == [.beingErased] && summary.gaps.contains { $0.part == .allergies })

    try await archive.cluster.abandonErasure(
      of: ResourceAddress("Patient", patient, in: .england), reason: "r", holds: archive.holds)
    #expect(try await ward.alerts(patient) == [])
    #expect(try await archive.faults() == [])
  }

  @Test("A hold and a recall cover the same person's unmerged record, which an erasure leaves alone")
  func unmergedRecord() async throws {
    let second = try await ward.run(RegisterPatient(at: .scotland, R4.Patient(number("9434765919"), isVerified: false)))
      .id
    let call = try await ward.endedCall(of: second)
    try await archive.run()
    for (held, erased) in [(patient, second), (second, patient), (merged, second)] {
      let hold = try await hold(held)
      #expect(try await archive.plan(erasing: erased).refusal?.code == .legalHold)
      #expect(try await archive.plan(erasing: neighbour).refusal == nil)
      try await archive.holds.release(hold)
    }
    let recalled = try await archive.cluster.recall(patient: patient, from: archive.storage()).calls.map(\.id)
    #expect(recalled.contains(call) && !recalled.contains(neighboursCall))
    try await archive.erase(patient, keeping: [second])
    #expect(try await ward.encounter(call).patient == second)
  }

  @Test("A hold covers a record that the held patient's searches show, even if that record's searches do not lead back")
  func oneWayRelation() async throws {
    let duplicate = try await ward.openCall()
    try await ward.run(CancelEncounter(duplicate.encounter.id, reason: "twice", duplicateOf: ward.call(of: patient)))
    _ = try await hold(patient)
    #expect(try await archive.plan(erasing: duplicate.patient).refusal?.code == .legalHold)
  }

  private func hold(_ id: ResourceID) async throws -> LegalHold {
    let hold = LegalHold(
      ResourceAddress("Patient", id, in: try #require(id.home)), reason: "inquest", user: "", time: Ward.now)
    try await archive.holds.place(hold)
    return hold
  }

  @Test("Neither a run nor the next erasure copies from a generation that holds an erased person")
  func outdatedSource() async throws {
    let old = try await archive.copies(of: archivedCall)[1].path
    let bytes = archive.files.contents(old)
    _ = try await ward.endedCall(of: ward.register())
    try await archive.run()
    try await archive.erase(patient)
    for copy in try await archive.copies(of: neighboursCall) { try archive.files.delete(copy.path) }
    try archive.overwrite(old, with: bytes)
    let paths = archive.files.paths
    #expect(try await archive.run().problems.count == 2)
    #expect(try await archive.erase(neighbour).problems.count == 1)
    #expect(archive.files.paths == paths)
  }

  @Test("Only the proof is left, also of files that no stub names, and other people keep everything")
  func everything() async throws {
    try await archive.recall(archivedCall)
    let reopening = ReopenEncounter(archivedCall, status: .inProgress)
    let request = Identifier.random()
    let next = try await ward.perform(reopening, id: request).result.encounter.id
    try await ward.end(next)
    try await archive.run()
    _ = try await ward.fullCall(of: patient, serial: "77")
    let source = SourceID(source: "hospital", type: "Patient", id: "55")
    try await ward.run(StoreResources(at: .england, [], links: [SourceLink(source, to: patient)]))

    let name = try await archive.copies(of: neighboursCall)[0].name
    try archive.overwrite(ArchiveFile(directory: "/a", name: name, generation: Int(UInt32.max)).path, with: [])

    let report = try await archive.erase(patient)
    #expect(report.files == 2 && report.problems == [])
    try await expectOnlyProof(report)
    let proof = try await ward.store.context.allowingEachRead(TestArchive.patience).access(report.request)
    #expect(proof?.subjects == ["Patient/\(patient)"] && proof?.purpose == "review 17")
    await #expect(throws: EncounterError.self) { try await archive.recall(archivedCall) }
    await #expect(throws: EncounterError.archivedRequest) {
      try await ward.perform(reopening, id: request)
    }
    #expect(try await archive.recall(neighboursCall).calls.count == 1)
    _ = try await ward.register(.england, "9434765919")
    #expect(try await archive.faults(withNotes: true) == [])
  }

  @Test("An erasure that is killed after each transaction still comes to its end")
  func kills() async throws {
    _ = try await ward.fullCall(of: patient, serial: "77")
    // Each run needs four transactions to take over from the previous job, so killing it after five allows one step of
    // progress.
    var rounds = 0
    while try await !archive.cluster.isErased(ResourceAddress("Patient", patient, in: .england)), rounds < 60 {
      if rounds > 0 { try await expectUnfinishedErasure() }
      _ = try await archive.killed(after: 5) { try await archive.erase(patient) }
      rounds += 1
    }
    #expect((5..<60).contains(rounds))
    #expect(try await archive.traces(of: "Quillfeather", "bandstand", merged.text, archivedCall.text) == [])
    #expect(try await archive.faults(withNotes: true) == [])
  }

  @Test("Holds, open work, silence, a missing archive and a record that was merged away all refuse it")
  func refusals() async throws {
    func refusal(_ id: ResourceID) async -> EncounterError.Code? {
      await #expect(throws: EncounterError.self) { try await archive.erase(id) }?.code
    }
    let before = try await archive.snapshot()
    let plan = try await archive.plan(erasing: patient)
    #expect(await refusal(merged) == .conflict)
    await #expect(throws: EncounterError.self) {
      try await archive.cluster.erase(plan, reason: "r", from: archive.storage([]), holds: archive.holds)
    }
    for keyspace in [archive.system, ward.keyspace(.northernIreland)] {
      keyspace.intercept { _ in .refused }
      await #expect(throws: (any Error).self) { try await archive.erase(patient) }
      keyspace.intercept(nil)
    }
    let hold = try await hold(merged)
    #expect(await refusal(patient) == .legalHold)
    await #expect(throws: JobInterruptedError.self) {
      try await archive.cluster.erase(plan, reason: "r", from: archive.storage(), holds: archive.holds)
    }
    try await archive.holds.release(hold)
    #expect(try await archive.snapshot() == before)

    let call = try await ward.call(of: patient)
    #expect(await refusal(patient) == .conflict)
    try await ward.end(call)
    await #expect(throws: JobInterruptedError.self, "the plan did not show this call") {
      try await archive.cluster.erase(plan, reason: "r", from: archive.storage(), holds: archive.holds)
    }
    try await expectOnlyProof(archive.erase(patient))
  }

  @Test("A similar record is only listed, and a call that was linked away keeps its log", arguments: [false, true])
  func otherPeople(isArchived: Bool) async throws {
    let twin = try await ward.run(RegisterPatient(at: .scotland, R4.Patient(number("9434765919"), isVerified: false)))
      .id
    let call = try await ward.call(of: patient)
    try await ward.run(LinkPatient(neighbour, to: call, reason: "wrong record"))
    try await ward.end(call)
    let log = try await ward.store.accesses(to: neighbour).map(\.request)
    if isArchived { try await archive.run() }
    let plan = try await archive.plan(erasing: patient)
    #expect(plan.similar == ["Patient/\(twin)"] && plan.refusal?.about == plan.similar)
    try await archive.erase(patient, keeping: [twin])
    try await archive.recall(call)
    #expect(try await ward.store.accesses(to: neighbour).map(\.request) == log)
    #expect(try await ward.alerts(twin) == [] && ward.count("ix/au/pat/\(patient)") == 0)
    #expect(try await archive.faults() == [])
  }

  @Test("A file that was missing is erased later, also if it has only a merged record's call")
  func missingFile() async throws {
    let late = try await ward.register()
    let call = try await ward.endedCall(of: late)
    try await archive.run()
    try await ward.run(MergePatients(late, into: patient))
    _ = try await ward.endedCall(of: neighbour)
    try await archive.run()
    let paths = try await archive.copies(of: call).map(\.path)
    for path in paths { try archive.files.rename(path, to: path.replacing(".archive", with: ".away")) }
    #expect(try await archive.erase(patient).problems.count == 1)
    for path in paths { try archive.files.rename(path.replacing(".archive", with: ".away"), to: path) }
    #expect(try await archive.erase(patient).problems == [])
    #expect(try await archive.traces(of: late.text, call.text) == [])
  }

  @Test("An old copy of a file brings nobody back, is reported, and is erased again")
  func oldCopy() async throws {
    let path = try await archive.copies(of: archivedCall)[1].path
    let bytes = try #require(archive.files.contents(path))
    try await archive.erase(patient)
    try archive.files.open(path, .create).write(bytes, at: 0)
    await #expect(throws: EncounterError.self) {
      try await archive.cluster.recall(patient: patient, from: archive.storage())
    }
    #expect(try await archive.cluster.verify(archive.storage()).problems.count == 2)
    try await archive.erase(patient)
    #expect(try await archive.traces(of: "Quillfeather") == [])
  }
}
