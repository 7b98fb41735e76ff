import QuartetBase
import QuartetClient
import QuartetIdentifiers
import QuartetJSON
import QuartetModel
import QuartetTesting
import QuartetWire
import Synchronization
import Testing

@testable import QuartetEncounters
@testable import QuartetGateway

@Suite("A safety summary shows what is recorded, and names what it could not read")
struct SafetySummaryTests {
  private let ward = Ward()
  private let patient: ResourceID
  private let call: ResourceID

  init() async throws {
    patient = try await ward.register(.wales)
    call = try await ward.call(of: patient)
  }

  @discardableResult
  private func record(_ text: String, on record: ResourceID? = nil, _ members: JSONValue = [:]) async throws
    -> ResourceID
  {
    try await ward.run(RecordAllergy(R4.AllergyIntolerance(to: nil, text: text).with(members), of: record ?? patient))
      .id
  }

  private func summary(as role: String = "records") async throws -> SafetySummary {
    try await ward.desk(role: role).safetySummary(of: call, timeout: .seconds(600))
  }

  @Test("Nothing recorded, no known allergy and an unread record differ, in summaries, lists and operations")
  func statuses() async throws {
    func expect(_ status: SafetySummary.AllergyStatus) async throws {
      let (prescribing, id) = (ward.prescribing(for: call), Identifier.random())
      let issued = try await ward.perform(prescribing, id: id)
      let item = issued.result.resources[0].id
      let all = try await [
        summary().allergyStatus, issued.allergyStatus, ward.perform(prescribing, id: id).allergyStatus,
        ward.store.orders("MedicationRequest", [item], timeout: .seconds(600))[0].allergyStatus,
        ward.perform(RecordDispense(item, by: "FA001")).allergyStatus,
      ]
      #expect(Set(all) == [status])
    }
    try await expect(.nothingRecorded)
    let allergy = try await record("latex")
    try await expect(.active)
    try await ward.run(EndAllergy(allergy, as: .refuted, reason: "tested"))
    try await expect(.ended)
    try await record("NKDA")
    try await expect(.noKnownAllergy)
    ward.silence(.scotland)
    try await expect(.unread)
  }

  @Test("'No information' is neither an allergy nor 'no known allergy', unless its text says more")
  func noInformation() async throws {
    let code = Coding(system: "http://hl7.org/fhir/uv/ips/CodeSystem/absent-unknown-uv-ips", code: "no-allergy-info")
    try await ward.run(RecordAllergy(R4.AllergyIntolerance(to: code), of: patient))
    try await record("No information about allergies.")
    let before = try await summary()
    #expect(
      before.allergyStatus == .nothingRecorded
        && before.allergies.map(\.status) == [.nothingRecorded, .nothingRecorded])
    try await ward.run(
      RecordAllergy(R4.AllergyIntolerance(to: code, text: "no information, but maybe latex"), of: patient))
    #expect(try await summary().allergyStatus == .active)
  }

  @Test(
    "An allergy shows its coded substance as well as its text",
    arguments: [("see note", "Penicillin: see note"), ("penicillin, as a child", "penicillin, as a child")])
  func codedDisplay(text: String, shown: String) async throws {
    let code = Coding(system: "https://example.org/substances", code: "1", display: "Penicillin")
    try await ward.run(RecordAllergy(R4.AllergyIntolerance(to: code, text: text), of: patient))
    #expect(try await summary().allergies.map(\.text) == [shown])
  }

  @Test("Every interface has all allergies, ranked by criticality alone, and a duplicate's record gives no calls")
  func sameEverywhere() async throws {
    try await ward.run(RecordAllergy(Ward.allergy, of: patient))
    try await record("penicillin", ["criticality": "high"])
    let second = try await ward.openCall()
    for text in ["codeine", "NKDA"] { try await record(text, on: second.patient) }
    try await ward.run(ward.prescribing(for: second.encounter.id))
    try await ward.run(CancelEncounter(second.encounter.id, reason: "same", duplicateOf: call))
    let before = try await summary()
    #expect(
      before.allergies.map { "\($0.text): \($0.status)" } == [
        "penicillin (high risk): active", "codeine: possible", "paracetamol: active",
      ])
    #expect(before.possibleRecords == [second.patient] && before.medicines.count == 1 && before.calls.isEmpty)

    let issued = try await ward.perform(ward.prescribing(for: call))
    let item = issued.result.resources[0].id
    #expect(issued.codes.prefix(3) == [.allergy, .possibleAllergy, .allergyToItem])
    #expect(issued.warnings[2].message.hasPrefix(issued.warnings[0].message))
    #expect(
      try await ward.store.orders("MedicationRequest", [item], timeout: .seconds(600))[0].allergies == before.allergies)
    #expect(try await ward.store.safetySummary(ofItem: item, timeout: .seconds(600)).allergies == before.allergies)
    #expect(
      try await ward.perform(RecordDispense(item, by: "FA001")).warnings.compactMap(\.substance)
        == before.allergies.map(\.text))
  }

  @Test("A restricted duplicate leaves a gap, and an item whose call was entered in error says so")
  func qualified() async throws {
    let restricted = R4.Patient(unknown: nil).with(["meta": ["security": [["code": "R"]]]])
    let second = try await ward.openCall(of: .new(restricted))
    try await record("codeine", on: second.patient)
    try await ward.run(CancelEncounter(second.encounter.id, reason: "same", duplicateOf: call))
    let mistaken = try await ward.openCall(of: .patient(patient)).encounter.id
    try await ward.run(ward.prescribing(for: mistaken))
    try await ward.perform(MarkEnteredInError(mistaken, reason: "wrong patient"), role: "call-handling")
    let found = try await summary()
    #expect(found.allergyStatus == .unread && found.possibleRecords.isEmpty)
    #expect(found.medicines.map { $0.text.contains("[active, its call was entered in error, prescription ") } == [true])
  }

  @Test("It has recent calls with their dangers, and a forbidden or failed part costs no other")
  func parts() async throws {
    let old = try await ward.openCall(of: .patient(patient), on: Ward.morning.hours(-2_400)).encounter.id
    try await ward.run(CancelEncounter(old, reason: "hung up"))
    let earlier = try await ward.openCall(at: Ward.welsh, of: .patient(patient)).encounter.id
    try await ward.run(AmendEncounter(earlier, complaint: "fall", scene: .danger("dog")))
    let item = try await ward.run(ward.prescribing(for: earlier)).resources[0].id
    try await record("latex")
    let whole = try await summary(as: "prescribing")
    #expect(whole.calls.map { [$0.text, $0.danger] } == [["Still open: fall", "dog"]])
    #expect(whole.medicines.map(\.resource.id) == [item] && whole.gaps.isEmpty)
    let dispatcher = try await summary(as: "dispatch")
    #expect(
      dispatcher.gaps.map(\.part) == [.medicines] && dispatcher.medicines.isEmpty && dispatcher.calls == whole.calls)
    let clerk = try await summary(as: "booking")
    #expect(clerk.allergyStatus == .unread && clerk.calls == whole.calls)
    ward.keyspace(.wales).intercept { asked in
      guard case .read(.rows(let keys, _)) = asked, keys.contains(Keys.body("MedicationRequest", item)) else {
        return .normal
      }
      return .refused
    }
    let late = try await summary()
    #expect(late.gaps.map(\.part) == [.medicines] && late.allergies == whole.allergies)
  }
}
