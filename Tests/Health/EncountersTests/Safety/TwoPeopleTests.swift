import QuartetBase
import QuartetJSON
import Testing

@testable import QuartetEncounters

@Suite("Nobody becomes somebody else")
struct TwoPeopleTests {
  private let ward = Ward()
  private let ann = "9990000018"
  private let bob = "9990000026"

  @Test(
    "Records with different verified numbers are not merged, also by way of a third",
    arguments: [Nation.england, .wales])
  func merge(nation: Nation) async throws {
    let (one, other) = (try await ward.register(.england, ann, with: .dead), try await ward.register(nation, bob))
    #expect(try await ward.refusal(of: MergePatients(one, into: other)).code == .anothersRecord)
    #expect(try await [ward.alerts(one), ward.alerts(other)] == [[.deceased], []])

    let unnumbered = try await ward.register(nation)
    try await ward.run(MergePatients(one, into: unnumbered))
    #expect(try await ward.refusal(of: MergePatients(other, into: unnumbered)).code == .anothersRecord)
    #expect(try await ward.refusal(of: MergePatients(unnumbered, into: other)).code == .anothersRecord)

    try await ward.run(CorrectNumber(of: other, to: number(bob), isVerified: false))
    try await ward.run(MergePatients(other, into: unnumbered))
    #expect(try await ward.store.check().faults.isEmpty)
  }

  @Test(
    "A call is no duplicate of another patient's until it is linked to that patient",
    arguments: ["call-handling", "dispatch"])
  func duplicate(role: String) async throws {
    let (one, other) = (try await ward.register(.england, ann), try await ward.register(.england, bob))
    let (kept, second) = (try await ward.call(of: one), try await ward.call(of: other))
    let cancelling = CancelEncounter(second, reason: "duplicate", duplicateOf: kept)
    let error = await #expect(throws: EncounterError.self) { try await ward.perform(cancelling, role: role) }
    #expect(error?.code == .anothersRecord)
    try await ward.run(LinkPatient(encounter: second, patient: one, reason: "wrong patient"))
    try await ward.perform(cancelling, role: role)
  }

  @Test("An amendment needs the version that was edited, and the same person")
  func amendment() async throws {
    let id = try await ward.register(.england, ann, with: ["birthDate": "1970-01-02"])
    let edited = try await ward.store.read(R4.Patient.self, id).resource.with(["gender": "female"])
    #expect(try await ward.refusal(of: AmendPatient(id, to: edited)).path == "Patient.meta.versionId")
    let exported = edited.with(["meta": ["versionId": "1"]])
    #expect(try await ward.body(ward.run(AmendPatient(id, to: exported))) == edited.json)
    #expect(try await ward.refusal(of: AmendPatient(id, to: exported)).code == .conflict)
    let stranger = R4.Patient(number(bob), isVerified: true)
    #expect(try await ward.refusal(of: AmendPatient(id, to: stranger), expecting: 2).code == .anothersRecord)
  }

  @Test("A subject that names another patient is refused, except that taking a call keeps it as text")
  func subject() async throws {
    let (one, other) = (try await ward.register(.england, ann), try await ward.register(.england, bob))
    let call = R4.Encounter(.virtual).with(["subject": .patient(other)])
    #expect(try await ward.refusal(of: OpenEncounter(at: Ward.service111, for: .patient(one), call)).code == .invalid)
    let taken = try await ward.perform(TakeCall(at: Ward.service111, about: R4.Patient(unknown: nil), call))
    let stored = try await ward.encounter(taken.result.encounter.id)
    #expect(taken.codes == [.replaced] && stored.patient != other && stored.json.text().contains(other.text))
  }
}
