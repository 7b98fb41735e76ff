import QuartetBase
import QuartetClient
import QuartetJSON
import QuartetModel
import QuartetTesting
import Testing

@testable import QuartetEncounters

@Suite("One rule says which records may be a patient's")
struct RelatedRecordTests {
  let ward = Ward()

  static func person(
    _ given: String = "William", born: String = "1948-03-04", gender: String? = "male", number: String? = "9990000018"
  ) -> R4.Patient {
    var patient = R4.Patient(Demographics(given: given, family: "Test", birthDate: born, gender: gender))
    patient.json.setMember("identifier", to: number.map { [.identifier("https://fhir.nhs.uk/Id/nhs-number", $0)] })
    return patient
  }

  private func william() async throws -> ResourceID {
    let id = try await ward.register(.wales, "9990000018", with: Self.person(number: nil).json)
    try await ward.run(RecordAllergy(Ward.allergy, of: id))
    return id
  }

  private func take(_ patient: R4.Patient, id: Identifier = .random()) async throws -> Performed<Opened> {
    try await ward.perform(TakeCall(at: Ward.service111, about: patient, R4.Encounter(.virtual)), id: id)
  }

  @Test("A record with only a number that two people have is certain for neither")
  func bareNumber() async throws {
    let own = try await take(Self.person()).result.patient
    _ = try await take(Self.person("Tom", born: "1970-01-01"))
    let bare = try await take(R4.Patient(unknown: nil).with(["identifier": Self.person().json["identifier"]!]))
    try await ward.run(RecordAllergy(Ward.allergy, of: bare.result.patient))
    let again = try await take(Self.person()).result
    #expect(again.patient == own)
    #expect(try await ward.perform(ward.prescribing(for: again.encounter.id)).codes == [.possibleAllergy])
  }

  @Test(
    "A possible record's allergy is a warning, and never a match",
    arguments: [
      person("Bill"), person(born: "1948-04-03"), person(number: nil), person(number: "9990000019"),
      person("Bill", born: "3/4/1948", gender: nil, number: nil),
    ])
  func possible(said: R4.Patient) async throws {
    let (known, taken) = (try await william(), try await take(said))
    #expect(taken.result.patient != known && taken.named(by: .possibleRecord) == ["Patient/\(known)"])
    let (issuing, id) = (ward.prescribing(for: taken.result.encounter.id), Identifier.random())
    let issued = try await ward.perform(issuing, id: id)
    #expect(issued.codes == [.possibleAllergy] && issued.warnings[0].substance == "paracetamol")
    #expect(try await ward.perform(issuing, id: id).warnings == issued.warnings)
    let records = ward.rows("rq/").map { String(decoding: $0.value?.bytes ?? [], as: UTF8.self) }
    #expect(!"\(issued.warnings) \(records)".contains("paracetamol"))
    let patient = taken.result.patient
    for record in [
      try await ward.store.record(of: patient), try await ward.store.record(of: patient, only: "AllergyIntolerance"),
    ] {
      #expect(record.allergies.isEmpty && record.warnings.map(\.substance) == ["paracetamol"])
    }
  }

  @Test("A certain record is used, and a namesake is not named")
  func certain() async throws {
    let known = try await william()
    let taken = try await take(Self.person().with(["telecom": [["system": "phone", "value": "07700 900001"]]]))
    #expect(taken.result.patient == known && taken.codes.isEmpty)
    #expect(try await ward.encounter(taken.result.encounter.id).telephone == "07700 900001")
    #expect(try await take(Self.person(born: "1981-07-07", number: nil)).codes == [.newRecord])
  }

  @Test("No detail refuses a call, and a repeat does not search anew")
  func neverRefused() async throws {
    _ = try await william()
    let odd = R4.Patient(
      number("9990000018"), isVerified: true, Demographics(given: "Ann", birthDate: "soon", gender: "F")
    )
    .with(["id": "x", "active": false, "generalPractitioner": [["reference": "Patient/none"]]])
    let id = Identifier.random()
    let taken = try await take(odd, id: id)
    let stored = try await ward.store.read(R4.Patient.self, taken.result.patient).resource
    #expect(stored.isActive && stored.numbers.map(\.isVerified) == [false] && stored.json["gender"] == "female")
    #expect(try await take(odd, id: id).warnings == taken.warnings)
    ward.silence(.wales)
    #expect(try await take(Self.person()).codes.contains(.newRecord))
  }

  @Test("A bare number that two people have picks neither")
  func sharedNumber() async throws {
    let known = try await william()
    let other = try await take(R4.Patient(number("9990000018"), isVerified: false, Demographics(family: "Other")))
      .result.patient
    #expect(
      try await Set([known, other, take(R4.Patient(number("9990000018"), isVerified: false)).result.patient]).count == 3
    )
  }

  @Test("The warning says if a possible record has the caller's number", arguments: [false, true])
  func sameNumber(isGiven: Bool) async throws {
    _ = try await william()
    let taken = try await take(isGiven ? Self.person("Bill") : Self.person("Bill", number: nil))
    #expect(taken.warnings.first { $0.code == .possibleRecord }?.message.contains("the same number") == isGiven)
  }

  @Test("A nickname hides no repeat caller")
  func repeatCaller() async throws {
    for _ in 0..<2 { _ = try await take(Self.person(gender: nil)) }
    #expect(try await take(Self.person("Bill", gender: nil)).result.repeatCaller.answer == .partial)
  }

  @Test(
    "A record without a gender is found by its family name and date of birth", arguments: [nil, "unknown", "other"])
  func noGender(gender: String?) async throws {
    let known = try await ward.register(with: Self.person(gender: gender, number: nil).json)
    #expect(try await take(Self.person("Bill", number: nil)).named(by: .possibleRecord) == ["Patient/\(known)"])
  }
}
