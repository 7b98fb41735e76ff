import QuartetBase
import QuartetClient
import QuartetFHIR
import QuartetJSON
import QuartetModel
import QuartetTesting
import Testing

@testable import QuartetEncounters

@Suite("What is stored is valid FHIR, and nothing of it is lost or invented")
struct StoredContentTests {
  private let ward = Ward()

  private func perform<Work: EncounterOperation>(_ work: Work) async throws -> Performed<Work.Result> {
    try await ward.store.perform(work, as: ward.request())
  }

  @Test("A position without a longitude moves to an extension, and the address stays")
  func position() async throws {
    var place = R4.Location("by the bandstand")
    place.json.setMember("position", to: ["latitude": 53])
    let call = try await ward.openCall().encounter.id
    let done = try await perform(RequestAmbulance(for: call, from: Ward.ambulance, priority(.england, "C2"), at: place))
    let stored = try await ward.store.read(R4.Location.self, try #require(done.result.made["location"]).id).resource
    #expect(stored.json["position"] == nil && stored.text == "by the bandstand")
    #expect(stored.json["extension"]?[0]?["valueString"] == #"{"position":{"latitude":53}}"#)
    #expect(done.warnings.count { $0.code == .replaced && $0.message.contains("'Location.position'") } == 1)
    let again = try await perform(
      RequestAmbulance(for: call, from: Ward.ambulance, priority(.england, "C2"), at: place))
    #expect(again.result.made["location"] == nil, "the same address is no change")
  }

  @Test("Missing statuses are filled in without a warning")
  func statuses() {
    for (type, status) in [("QuestionnaireResponse", "in-progress"), ("CarePlan", "unknown")] {
      let content = StoredContent(["resourceType": .string(type), "subject": ["reference": "Patient/a"]])
      #expect(content.json["status"]?.string == status && content.warnings == [])
    }
  }

  @Test("A malformed time of death still records the death, and a date of birth with a time warns")
  func patient() async throws {
    var patient = R4.Patient(unknown: nil)
    patient.json.setMember("deceasedDateTime", to: "3/1/2026")
    patient.json.setMember("birthDate", to: "1985-07-11T23:00:00Z")
    let done = try await perform(RegisterPatient(at: .england, patient))
    let stored = try await ward.store.read(R4.Patient.self, done.result.id).resource
    #expect(stored.alerts.contains(.deceased) && stored.json["birthDate"] == "1985-07-12")
    #expect(done.warnings.map(\.code) == [.replaced, .replaced, .replaced])
  }

  @Test("A placeholder for the time of death records no death", arguments: ["", "N/A", "0000-00-00"])
  func noDeath(time: String) async throws {
    var patient = R4.Patient(unknown: nil)
    patient.json.setMember("deceasedDateTime", to: .string(time))
    let done = try await perform(TakeCall(at: Ward.service111, about: patient, R4.Encounter(.virtual)))
    #expect(try await ward.store.read(R4.Patient.self, done.result.patient).resource.alerts == [])
    #expect(done.warnings.contains { $0.code == .incomplete } == !time.isEmpty)
    #expect(!done.warnings.contains { $0.code == .deceased })
  }

  @Test("A former number whose end is malformed does not become the current one")
  func formerNumber() {
    let former: JSONValue = ["system": "https://example.org/id", "value": "1", "period": ["end": "1/2/2020"]]
    let content = StoredContent(["resourceType": "Patient", "identifier": [former]])
    #expect(content.json["identifier"] == nil && content.warnings.map(\.code) == [.replaced])
  }

  @Test("An allergy that names its patient in the wrong field stays in the record")
  func wrongField() async throws {
    let patient = try await ward.run(RegisterPatient(at: .england, R4.Patient(unknown: nil))).id
    let allergy: JSONValue = [
      "resourceType": "AllergyIntolerance", "id": "a", "code": ["text": "latex"],
      "subject": ["reference": .string("Patient/\(patient)")],
    ]
    // The second request finds the repaired form stored, and must not take it for a different resource.
    for _ in 1...2 { #expect(try await ward.run(StoreResources(at: .england, [allergy])).resources[0].version == 1) }
    #expect(try await ward.store.record(of: patient, only: "AllergyIntolerance").resources.count == 1)
  }

  @Test("What an earlier release stored is noted by the checker, exported as valid, and repaired by its next change")
  func earlierRelease() async throws {
    let call = try await ward.openCall().encounter.id
    var old = try await ward.encounter(call).json
    old.setMember("localNotes", to: "seen twice")
    var head = try #require(ward.keyspace(.england).rows.first { $0.key == Keys.head("Encounter", call) }?.value)
    var parsed = try #require(ResourceHead(head.bytes))
    parsed.chain = ResourceHead.chain(after: .zero, version: 1, body: old.serialized())
    head = Value(parsed.bytes)
    ward.keyspace(.england).damage([
      .put(key: Keys.body("Encounter", call), value: Value(old.serialized()), wantsPrevious: false),
      .put(key: Keys.head("Encounter", call), value: head, wantsPrevious: false),
    ])
    let report = try await ward.store.check()
    #expect(report.isClean && report.faults.map(\.about) == [["Encounter/\(call)"]])
    #expect(try await ShiftDesks(ward).exportedAndImported().ward.encounter(call).json.text().contains("seen twice"))

    #expect(try await perform(AmendEncounter(call, note: "rang again")).warnings.map(\.code) == [.replaced])
    #expect(try await perform(AmendEncounter(call, note: "and again")).warnings == [])
    #expect(try await ward.store.check().faults == [])
  }
}
