import QuartetBase
import QuartetJSON
import Testing

@testable import QuartetEncounters

@Suite("A stated time is stored as given, or refused")
struct StatedTimeTests {
  private let ward = Ward()

  private func fromPaper(_ work: some EncounterOperation, at time: Instant) async -> EncounterError? {
    var request = ward.request(at: time)
    request.isFromPaper = true
    do { try await ward.store.perform(work, as: request) } catch { return error }
    return nil
  }

  @Test("A step may be twelve hours before what it acts on, and an end never")
  func earlySteps() async throws {
    let (call, task) = try await ward.openIncident()
    let item = try await ward.run(ward.prescribing(for: call)).resources[0].id
    let steps: [any EncounterOperation] = [
      AmendEncounter(call, note: "from paper"), ClaimTask(task, holder: "desk"), RecordDispense(item, by: "FA001"),
    ]
    for step in steps {
      #expect(await fromPaper(step, at: Ward.morning.hours(-13))?.path == "request.at")
      #expect(await fromPaper(step, at: Ward.morning.hours(-11)) == nil)
    }
    let ending = CancelEncounter(try await ward.openCall().encounter.id, reason: "hung up")
    #expect(await fromPaper(ending, at: Ward.morning.minutes(-5))?.path == "request.at")
    #expect(await fromPaper(ending, at: Ward.morning) == nil)
  }

  @Test(
    "An impossible birth or death is refused, or kept only as text where nothing may fail",
    arguments: [
      ("birthDate", ["birthDate": "2099"]), ("deceasedDateTime", ["deceasedDateTime": "2099-12-31"]),
      ("deceasedDateTime", ["deceasedDateTime": "0001-01-01T00:00:00Z"]),
      ("deceasedDateTime", ["birthDate": "1985-07-12", "deceasedDateTime": "1970-01-01T00:00:00Z"]),
    ] as [(String, JSONValue)])
  func impossibleDates(field: String, details: JSONValue) async throws {
    let patient = R4.Patient(unknown: nil).with(details)
    let known = try await ward.register()
    let strict: [any EncounterOperation] = [
      RegisterPatient(at: .england, patient),
      OpenEncounter(at: Ward.service111, for: .new(patient), R4.Encounter(.virtual)),
    ]
    for work in strict { #expect(try await ward.refusal(of: work).path == "Patient.\(field)") }
    #expect(try await ward.refusal(of: AmendPatient(known, to: patient), expecting: 1).path == "Patient.\(field)")

    let taken = try await ward.perform(TakeCall(at: Ward.service111, about: patient, R4.Encounter(.virtual)))
    let importing = StoreResources(at: .england, [patient.with(["id": "p"]).json])
    let imported = try await ward.perform(importing)
    #expect(taken.codes.contains(.replaced) && imported.codes == [.replaced])
    for id in [taken.result.patient, imported.result.resources[0].id] {
      let stored = try await ward.store.read(R4.Patient.self, id).resource
      #expect(stored.json[field] == nil && stored.alerts.isEmpty && stored.json.text().contains(field))
    }
    #expect(try await ward.run(importing).resources[0].version == 1)
  }

  @Test(
    "An item can be dispensed until the end of its last day",
    arguments: [
      ("2025-08-31", nil, "2026-02-28"), ("2025-12-20", "CD2", "2026-01-17"), ("2025-12-20", "CD5", "2026-06-20"),
    ])
  func validity(written: String, schedule: String?, last: String) async throws {
    var item = Ward.item.with(["authoredOn": .string(written)])
    if let schedule {
      let parts: JSONValue = [["url": "schedule", "valueCoding": ["code": .string(schedule)]]]
      item.json.setExtension("https://fhir.nhs.uk/StructureDefinition/Extension-DM-ControlledDrug", "extension", parts)
    }
    let issued = try await ward.run(ward.prescribing(item, for: ward.openCall().encounter.id)).resources[0]
    let stored = try #require(R4.MedicationRequest(json: try await ward.body(issued)))
    let end = instant(last + "T23:59:59Z")
    #expect(stored.json["authoredOn"]?.string == written && stored.validityWarning(at: end, about: "") == nil)
    #expect(stored.validityWarning(at: end.minutes(1), about: "")?.code == .notValid)
  }

  @Test(
    "A repair reads an evident modifier, and otherwise moves what it modifies",
    arguments: [("Old", ["old", nil]), ("former", [nil])] as [(String, [String?])])
  func modifiers(use: String, expected: [String?]) {
    let names: JSONValue = [["use": .string(use), "family": "Former"], ["family": "Present"]]
    let stored = StoredContent(R4.Patient(unknown: nil).with(["name": names]).json).json
    #expect(stored.elements("name").map { $0["use"]?.string } == expected && stored.text().contains("Former"))

    let order = StoredContent(Ward.item.with(["status": "active", "doNotPerform": use == "Old" ? "true" : "yes"]).json)
      .json
    #expect(order["doNotPerform"] == true || order["status"] == "unknown")
  }
}
