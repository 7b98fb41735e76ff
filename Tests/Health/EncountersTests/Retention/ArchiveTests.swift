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

@Suite("Old calls leave the cluster, and come back")
struct ArchiveTests {
  private var archive: TestArchive
  private let patient: ResourceID
  private var ward: Ward { archive.ward }

  init() async throws {
    archive = try TestArchive()
    patient = try await archive.ward.register(.england, "9434765919")
  }

  @Test("A call leaves all nations, and a recall restores every row, also under another data key")
  mutating func roundTrip() async throws {
    let call = try await ward.fullCall(of: patient)
    let before = try await archive.snapshot()
    let accesses = try await ward.store.accesses(to: patient)
    #expect(try await archive.run(isPlan: true).calls == 1)
    #expect(try await archive.snapshot() == before && archive.files.list("/a").isEmpty && ward.count("quartet-") == 0)

    #expect(try await archive.run().calls == 1)
    let left = try await ward.store.record(of: patient).resources.map(\.type)
    #expect(left == ["AllergyIntolerance", "Encounter", "Patient"])
    #expect(
      ["h/", "r/Slot/", "r/Location/", "rc/", "ix/rc", "ix/open/", "quartet/archiving/"].allSatisfy {
        ward.count($0) == 0
      })
    #expect(try await archive.faults(withNotes: true) == [])
    #expect(try await archive.cluster.verify(archive.storage(["/a"])).problems == [])
    #expect(try await archive.run().calls == 0)
    #expect(try await archive.run().examined == 0)

    archive.secrets = try .numbered(1, clear: true)
    _ = try await ward.desk(archive.secrets).context.allowingEachRead(TestArchive.patience).encrypt() { _ in }
    #expect(try await archive.cluster.recall(patient: patient, from: archive.storage()).calls.map(\.id) == [call])
    #expect(try await archive.snapshot().symmetricDifference(before) == [])
    #expect(try await ward.desk(archive.secrets).accesses(to: patient) == accesses)
    #expect(try await archive.faults(withNotes: true) == [])
    #expect(try await archive.run(compacting: false).calls == 0)
  }

  @Test("A search of the whole access log lists a recalled entry once")
  func recalledEntries() async throws {
    func log() async throws -> [String] {
      try await ward.store.context.allowingEachRead(TestArchive.patience).accesses(
        matching: AccessQuery(), after: nil, limit: 999
      )
      .accesses.map(\.request.hex).sorted()
    }
    let call = try await ward.fullCall(of: patient)
    let before = try await log()
    try await archive.run()
    try await archive.recall(call)
    #expect(try await log() == before)
  }

  @Test("Calls stay while they are young, uncompacted or unfinished, and leave once that has passed")
  mutating func keptCalls() async throws {
    let prescribed = try await ward.call(of: patient)
    try await ward.run(ward.prescribing(for: prescribed))
    try await ward.end(prescribed)
    let booked = try await ward.call(of: patient)
    let times = [SlotTimes(Ward.morning.hours(2_400), Ward.morning.hours(2_401))]
    let slots = try await ward.run(PublishSlots(at: .wales, of: .new(R4.Schedule(dosService: "1", "Clinic")), times))
    try await ward.run(BookAppointment(slots.resources[1].id, for: booked))
    try await ward.end(booked)
    let linked = try await ward.call(of: patient)
    try await ward.run(BookAppointment(ward.slot(), for: linked))
    try await ward.perform(LinkPatient(ward.register(), to: linked, reason: "wrong"), role: "call-handling")
    try await ward.end(linked)
    let late = try await ward.endedCall(of: patient)
    try await ward.run(ward.finding(of: patient, in: late), at: Ward.morning.hours(240))
    _ = try await ward.endedCall(of: patient)
    try await ward.run(CloseEncounter(ward.call(of: patient), outcome: Ward.triage, message: .send(to: ["A83008"])))
    _ = try await ward.call(of: patient)

    #expect(try await archive.run(compacting: false).calls == 0)
    archive.days = 34
    #expect(try await archive.run().calls == 0)
    archive.days = 40
    let report = try await archive.run()
    #expect(report.calls == 1)
    #expect(
      Set(report.kept.keys) == [
        .work(.call), .work(.item), .work(.booking), .work(.message), .otherPatient, .recentChange,
      ])
    try await archive.run()
    let again = try await archive.run()
    #expect(again.examined == 0 && again.kept.mapValues(\.count) == report.kept.mapValues(\.count))
    try await ward.deliverMessages()
    try await ward.run(FinishLink(of: linked))
    archive.days = 101
    #expect(try await archive.run().calls == 3)
    archive.days = 366
    #expect(try await archive.run().calls == 2)
    #expect(try await archive.faults() == [])
  }

  @Test("A problem list stays, and so does the address of a call that goes on")
  func whatCareNeeds() async throws {
    let call = try await ward.fullCall(of: patient)
    for category in ["problem-list-item", "encounter-diagnosis"] {
      try await ward.run(
        ward.finding("Condition", of: patient, in: call, with: ["category": [.concept("urn:c", category)]]))
    }
    let next = try await ward.run(ReopenEncounter(call)).encounter.id
    #expect(try await archive.run().calls == 1)
    #expect(try await ward.store.everything(of: next).map(\.type).contains("Location"))
    let conditions = try await ward.store.record(of: patient, only: "Condition").resources
    #expect(conditions.map { $0.json["category"]?[0]?.codes } == [["problem-list-item"]])
  }

  @Test("Past free slots and old reads of lists leave by age")
  func byAge() async throws {
    let times = [1, 2, 2_400].map { SlotTimes(Ward.morning.hours($0), Ward.morning.hours($0 + 1)) }
    try await ward.run(PublishSlots(at: .england, of: .new(R4.Schedule(dosService: "1", "Clinic")), times))
    try await ward.noteRead(of: .everybody(.england))
    let report = try await archive.run()
    #expect(report.slots == 2 && report.listReads == 1 && ward.count("r/Slot/") == 1)
    #expect(try await archive.traces(of: "something").count == 2)
    #expect(try await archive.faults(withNotes: true) == [])
  }

  @Test("Every answer that lacks archived parts says so")
  func incompleteAnswers() async throws {
    let call = try await ward.fullCall(of: patient)
    let task = try #require(try await ward.store.everything(of: call).first { $0.type == "Task" }).id
    let store = ward.store
    #expect(try await store.archiveWarnings(in: Nation.allCases) == [])
    try await archive.run()

    let answers = [
      try await store.record(of: patient).warnings,
      try await store.record(of: patient, only: "MedicationRequest").warnings,
      try await store.context.within(TestArchive.patience).parts("Task", of: call, limit: 9).warnings,
      try await store.context.allowingEachRead(TestArchive.patience).accesses(
        matching: AccessQuery(patient: patient), after: nil, limit: 9
      ).warnings,
    ]
    for warnings in answers { #expect(warnings == EncounterWarning.archived([call])) }
    #expect(try await store.record(of: patient, only: "AllergyIntolerance").warnings == [])
    #expect(try await store.archiveWarnings(in: [.scotland], since: Ward.morning).count == 1)
    #expect(try await store.archiveWarnings(in: [.scotland], since: Ward.now) == [])
    #expect(try await store.accesses(to: patient).first?.operation == "archive")
    for serial in ["ab 123", "AB-123"] {
      await #expect(throws: EncounterError.archived(["Encounter/\(call)"])) {
        try await store.prescription(serial, .paper)
      }
    }
    await #expect(throws: EncounterError.archived(["Encounter/\(call)"])) {
      try await store.read(R4.Encounter.self, call, version: 2)
    }
    #expect(
      await #expect(throws: EncounterError.self) { try await ward.task(task) }?.message.contains("archived") == true)
  }

  @Test("A stub takes no operation and no import, but it can be reopened, and allergies recorded and ended")
  func operationsOnStubs() async throws {
    let call = try await ward.fullCall(of: patient)
    let parts = try await ward.store.everything(of: call)
    try await archive.run()
    let refused: [any EncounterOperation] = [
      MarkEnteredInError(call, reason: "wrong"), LinkPatient(try await ward.register(), to: call, reason: "wrong"),
      FinishLink(of: call), ward.prescribing(for: call), ward.finding(of: patient, in: call),
      BookAppointment(try await ward.slot(), for: call),
      StoreResources(at: .england, [parts[0].json], replaces: true),
      StoreResources(at: .england, parts.filter { $0.type == "Observation" }.map(\.json)),
    ]
    for operation in refused {
      #expect(try await ward.refusal(of: operation).code == .archived, "\(type(of: operation))")
    }

    try await ward.run(
      EndAllergy(#require(parts.first { $0.type == "AllergyIntolerance" }).id, as: .resolved, reason: "tested"))
    try await ward.run(RecordAllergy(Ward.allergy, of: patient, in: call))
    #expect(try await ward.store.record(of: patient, only: "AllergyIntolerance").resources.count == 2)
    let reopened = try await ward.perform(ReopenEncounter(call))
    #expect(reopened.codes.contains(.archived))
    let again = IssuePrescription(for: reopened.result.encounter.id, number: "AB123", .paper, [Ward.item], to: "FA001")
    #expect(try await ward.refusal(of: again).code == .duplicate)
    let forged = R4.Encounter(.virtual).with(["meta": try #require(try await ward.encounter(call).json["meta"])])
    #expect(
      try await ward.refusal(of: OpenEncounter(at: Ward.service111, for: .patient(patient), forged)).code == .invalid)
  }

  @Test("A call that found its patient is not taken again when its repeat finds nobody")
  func repeatedCall() async throws {
    let details = Demographics(given: "Ada", family: "Quillfeather", birthDate: "1961-04-23", gender: "female")
    let described = R4.Patient(number("9434765870"), isVerified: true, details)
    let known = try await ward.run(RegisterPatient(at: .england, described)).id
    let taking = TakeCall(at: Ward.service111, about: described, R4.Encounter(.virtual))
    var request = ward.request()
    let opened = try await ward.store.perform(taking, as: request).result
    try await ward.end(opened.encounter.id)
    #expect(try await archive.run().calls == 1 && opened.patient == known)
    for findsNobody in [false, true] {
      request.isMinimal = findsNobody
      await #expect(throws: EncounterError.archivedRequest) { try await ward.store.perform(taking, as: request) }
    }
  }

  @Test("A recall accepts what an earlier release has stored again, and names what differs")
  func storedAgain() async throws {
    let call = try await ward.endedCall(of: patient)
    var findings: [JSONValue] = []
    for _ in 1...2 { findings.append(try await ward.body(ward.run(ward.finding(of: patient, in: call)).resources[0])) }
    try await archive.run()
    findings[1].setMember("status", to: "amended")
    try await ward.run(UncheckedImport(work: StoreResources(at: .england, findings)))
    #expect(try await archive.recall(call).differing.map(\.id.text) == [findings[1]["id"]?.string])
    #expect(try await ward.encounter(call).archiveFile == nil)
    #expect(try await archive.faults() == [])
  }
}

/// An import as 0.4.0 does it.
private struct UncheckedImport: EncounterOperation {
  static let name = StoreResources.name
  static let traits: OperationTraits<Self> = OperationTraits(creates: [], readsAllergies: false, lifts: nil)
  let work: StoreResources
  var home: Nation? { work.home }

  func decide(_ view: inout DecisionView) throws(DecisionStop) -> Written { try work.decide(&view) }
}
