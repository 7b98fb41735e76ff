import QuartetBase
import QuartetClient
import QuartetJSON
import QuartetModel
import QuartetRig
import QuartetTesting
import QuartetWire
import Testing

@testable import QuartetEncounters
@testable import QuartetRetention

@Suite("Archiving and erasure leave alone what other calls and patients need")
struct SharedRowTests {
  private var archive: TestArchive
  private let patient: ResourceID
  private let other: ResourceID
  private var ward: Ward { archive.ward }

  init() async throws {
    archive = try TestArchive()
    patient = try await archive.ward.register(.england, "9434765919")
    other = try await archive.ward.register(.england, "9434765870")
  }

  private func imported(_ type: String, _ id: String, in call: ResourceID? = nil, _ members: JSONValue = [:])
    -> JSONValue
  {
    var json = AnyResource(["resourceType": .string(type), "id": .string(id)]).with(members).json
    guard let call else { return json }
    json.setMember("subject", to: .patient(patient))
    json.setMember("encounter", to: .reference("Encounter", call))
    return json
  }

  @Test("A reopened call still warns of the allergies of its duplicate, which an erasure lists")
  func duplicate() async throws {
    let call = try await ward.call(of: patient)
    let duplicate = try await ward.openCall()
    try await ward.run(RecordAllergy(Ward.allergy, of: duplicate.patient))
    try await ward.run(CancelEncounter(duplicate.encounter.id, reason: "twice", duplicateOf: call))
    try await ward.end(call)
    #expect(try await archive.run().calls == 2)
    let next = try await ward.run(ReopenEncounter(call, status: .inProgress)).encounter.id
    #expect(try await ward.perform(ward.prescribing(for: next)).codes.contains(.possibleAllergy))
    #expect(try await archive.plan(erasing: patient).similar == ["Patient/\(duplicate.patient)"])
  }

  @Test("Another system's active medicine, its request with a place, and the ids of what has left stay")
  mutating func imports() async throws {
    let call = try await ward.endedCall(of: patient)
    let resources = [
      imported("MedicationRequest", "1", in: call, ["status": "active"]), imported("Observation", "1", in: call),
      imported("Location", "1"),
      imported(
        "ServiceRequest", "1", in: call, ["status": "completed", "locationReference": [["reference": "Location/1"]]]),
    ]
    try await ward.run(StoreResources(at: .england, resources))
    archive.days = 400
    try await archive.run()
    #expect(["MedicationRequest", "ServiceRequest", "Observation"].map { ward.count("r/\($0)/") } == [1, 1, 0])
    let stranger = StoreResources(at: .england, [imported("Observation", "1", ["subject": .patient(other)])])
    #expect(try await ward.refusal(of: stranger).code == .archived)

    let copy = Ward()
    try await copy.run(StoreResources(at: .england, ward.store.record(of: patient).resources.map(\.json)))
    #expect(try await copy.store.record(of: patient).warnings == EncounterWarning.archived([call]))
  }

  @Test("A patient's access log keeps the entries of a call that was linked away", arguments: [false, true])
  func formerPatient(isArchived: Bool) async throws {
    let call = try await ward.endedCall(of: other)
    try await ward.noteRead(of: .encounter(call, near: .england))
    try await ward.run(LinkPatient(patient, to: call, reason: "wrong record"))
    try await ward.deliverMessages()
    let log = try await ward.store.accesses(to: other).map(\.request)
    if isArchived { #expect(try await archive.run().calls == 1) }
    try await archive.erase(patient)
    #expect(try await ward.store.accesses(to: other).map(\.request) == log)
    #expect(try await archive.faults() == [])
  }

  @Test(
    "An erasure takes attachments, but no group and no address that another patient's call has",
    arguments: [false, true])
  func sharedResources(isArchived: Bool) async throws {
    let next = try await ward.run(ReopenEncounter(ward.fullCall(of: patient))).encounter.id
    try await ward.run(LinkPatient(other, to: next, reason: "the neighbour"))
    let resources = [
      imported("Group", "1", ["member": [["entity": .patient(patient)], ["entity": .patient(other)]]]),
      imported("Binary", "1"),
      imported(
        "DocumentReference", "1", ["subject": .patient(patient), "content": [["attachment": ["url": "Binary/1"]]]]),
    ]
    try await ward.run(StoreResources(at: .england, resources))
    if isArchived { #expect(try await archive.run().calls == 1) }
    #expect(try await archive.plan(erasing: patient).shared.first?.description == "Group/1")
    try await archive.erase(patient)
    #expect(["Group", "Binary", "DocumentReference"].map { ward.count("r/\($0)/") } == [1, 0, 0])
    #expect(try await ward.store.everything(of: next).map(\.type).contains("Location"))
    #expect(try await archive.faults() == [])
  }

  @Test(
    "An erasure leaves the letter and the address that another patient's resources use, and names what refers to it",
    arguments: [false, true])
  func usedByOthers(isVisitArchived: Bool) async throws {
    let call = try await ward.fullCall(of: patient)
    try await ward.run(ward.finding(of: patient, in: call), at: Ward.morning.hours(240))
    let place = try #require(try await ward.store.everything(of: call).first { $0.type == "Location" }).id
    let letter: JSONValue = [["attachment": ["url": "Binary/1"]]]
    let visit: JSONValue = [
      "status": "finished", "subject": .patient(other), "location": [["location": .reference("Location", place)]],
    ]
    try await ward.run(
      StoreResources(
        at: .england,
        [
          imported("Binary", "1"),
          imported("DocumentReference", "1", ["subject": .patient(patient), "content": letter]),
        ]))
    let others = [
      imported("DocumentReference", "2", ["subject": .patient(other), "content": letter]),
      imported("Encounter", "2", visit),
      imported("Observation", "2", ["subject": .patient(other), "performer": [.patient(patient)]]),
    ]
    try await ward.run(StoreResources(at: .wales, others))
    if isVisitArchived { #expect(try await archive.run().calls == 1) }
    let plan = try await archive.plan(erasing: patient)
    #expect(plan.shared.map(\.description) == ["Binary/1", "Location/\(place)"])
    #expect(plan.referrers.map(\.description) == ["Observation/2"])
    try await archive.erase(patient)
    #expect(["r/Binary/1", "r/Location/\(place)", "r/DocumentReference/1"].map(ward.count) == [1, 1, 0])
    #expect(try await archive.faults() == [])
  }

  @Test(
    "The plan follows archived rows to an imported home, which stays, and to an attachment, which goes",
    arguments: [false, true])
  func archivedLinks(isFileFoundLate: Bool) async throws {
    let visit: JSONValue = [
      "status": "finished", "subject": .patient(patient), "location": [["location": ["reference": "Location/home"]]],
    ]
    let resources = [
      imported("Location", "home"), imported("Encounter", "1", visit), imported("Binary", "photo"),
      imported(
        "Communication", "1", in: ResourceID("1"), ["payload": [["contentAttachment": ["url": "Binary/photo"]]]]),
    ]
    try await ward.run(StoreResources(at: .england, resources))
    #expect(try await archive.run().calls == 1)
    let plan = try await archive.plan(erasing: patient)
    #expect(plan.archivedResources.map(\.description) == ["Communication/1", "Encounter/1"])
    #expect(plan.shared.map(\.description) == ["Location/home"])
    if isFileFoundLate {
      _ = try await ward.endedCall(of: other)
      try await archive.run()
      let paths = try await archive.copies(of: #require(ResourceID("1", at: .england))).map(\.path)
      for path in paths { try archive.files.rename(path, to: path.replacing(".archive", with: ".away")) }
      #expect(try await archive.erase(patient).problems.count == 1)
      for path in paths { try archive.files.rename(path.replacing(".archive", with: ".away"), to: path) }
    }
    try await archive.erase(patient)
    #expect(["r/Location/home", "r/Binary/"].map(ward.count) == [1, 0])
  }

  @Test("An archived request that resent the patient does not bring them back after an erasure")
  func repeatAfterErasure() async throws {
    let visit = imported("Encounter", "1", ["status": "finished", "subject": ["reference": "Patient/1"]])
    let known = [imported("Patient", "1"), visit]
    try await ward.run(StoreResources(at: .england, known))
    let resend = StoreResources(
      at: .england, known + [imported("Observation", "1", ["encounter": ["reference": "Encounter/1"]])])
    let request = Identifier.random()
    try await ward.perform(resend, id: request)
    #expect(try await archive.run().calls == 1)
    try await archive.erase(#require(ResourceID("1", at: .england)))
    await #expect(throws: EncounterError.archivedRequest) { try await ward.perform(resend, id: request) }
  }

  @Test("A revert takes every step for an operation, and a restore lists only the erasure")
  func traces() async throws {
    let call = try await ward.fullCall(of: patient)
    try await archive.run()
    try await archive.recall(call)
    try await archive.erase(patient)
    var undone: [String?] = []
    for nation in Nation.allCases {
      let query = ChangeQuery(after: try await archive.cluster.history(of: nation).compacted)
      let page = try await ward.keyspace(nation).changes(query, options: ReadOptions()).page
      for (_, rows) in Dictionary(grouping: page.rows, by: \.revision).sorted(by: { $0.key < $1.key })
      where rows.contains(where: { RowCipher.covers($0.key) }) {
        let trace = try #require(LibraryWriteKind(rows))
        #expect((trace == .beside) == rows.contains { $0.key == Keys.archiveHorizon })
        if let operation = UndoneOperation(rows, in: nation) { undone.append(operation.erased ?? operation.name) }
      }
    }
    #expect(undone == [RetentionOperation.beginErasure, "Patient/\(patient)"])
    try await archive.run()
    #expect(ward.count("quartet-retention/steps/") == 0)
  }
}
