import QuartetBase
import QuartetJSON
import QuartetModel
import QuartetTesting
import Testing

@testable import QuartetEncounters

@Suite("A request stores all its rows, or is refused")
struct LargeRequestTests {
  private let ward = Ward()

  private func observation(_ number: Int, of patient: ResourceID, in encounter: ResourceID? = nil) -> JSONValue {
    var json: JSONValue = [
      "resourceType": "Observation", "id": .string("reading-\(number)"), "status": "final",
      "code": ["text": "a reading"], "subject": .reference(R4.Patient.type, patient),
    ]
    json.setMember("encounter", to: encounter.map { .reference(R4.Encounter.type, $0) })
    return json
  }

  /// A patient with more names and addresses than the index covers, so that the record has the most index rows.
  private func patient(_ family: String) throws -> R4.Patient {
    let names: [JSONValue] = ["Ada", "Bea", "Cat", "Dee"].map {
      ["family": .string("\(family) \($0)"), "given": [.string($0)]]
    }
    let addresses: [JSONValue] = (1...4).map { ["postalCode": .string("ZZ\($0) \(family.count)AA")] }
    let json: JSONValue = [
      "resourceType": "Patient", "birthDate": "1961-04-02", "name": .array(names), "address": .array(addresses),
    ]
    return try #require(R4.Patient(json: json))
  }

  private func expectWholeIndex() async throws {
    #expect(ward.keyspace(.england).rows.contains { $0.key == Keys.fullyIndexed })
    let report = try await ward.store.check()
    #expect(report.faults.isEmpty)
  }

  @Test("Findings around the limit of a transaction", arguments: [30, 41, 42, 43, 50, 62, 63])
  func findings(count: Int) async throws {
    let patient = try await ward.openCall().patient
    let storing = StoreResources(at: .england, (0..<count).map { observation($0, of: patient) })
    var stored = count
    do { try await ward.run(storing) } catch {
      #expect(error.code == .tooMuch && count > 30)
      stored = 0
    }
    #expect(try await ward.store.record(of: patient, only: "Observation").resources.count == stored)
    try await expectWholeIndex()
  }

  @Test("A very large call can be linked and marked, between patients with the most index rows")
  func largeCall() async throws {
    let taking = TakeCall(at: Ward.service111, about: try patient("Okafor"), R4.Encounter(.virtual))
    let call = try await ward.run(taking)
    let encounter = call.encounter.id
    for start in stride(from: 0, to: 100, by: 20) {
      let findings = (start..<start + 20).map { observation($0, of: call.patient, in: encounter) }
      try await ward.run(StoreResources(at: .england, findings))
    }
    var tasks: [ResourceID] = []
    for casualty in 0..<12 {
      let asking = RequestAmbulance(
        for: encounter, from: Ward.ambulance, priority(.england, "C2"), at: R4.Location("by the bandstand"),
        need: "casualty-\(casualty)")
      tasks.append(try #require(try await ward.run(asking).task))
    }
    let known = try await ward.run(RegisterPatient(at: .england, try patient("Okafor"))).id
    try await ward.run(LinkPatient(encounter: encounter, patient: known))
    #expect(try await ward.store.record(of: known, only: "Observation").resources.count == 100)
    try await expectWholeIndex()

    try await ward.run(ward.amending(known, to: try patient("Quillfeather")))
    let duplicate = try await ward.run(RegisterPatient(at: .england, try patient("Quillfeather"))).id
    try await ward.run(MergePatients(duplicate, into: known))
    for task in tasks { try await ward.run(StandDown(task, reason: "a hoax")) }
    try await ward.run(MarkEnteredInError(encounter, reason: "a hoax"))
    try await expectWholeIndex()
  }
}
