import QuartetBase
import QuartetClient
import QuartetIdentifiers
import QuartetJSON
import QuartetModel
import QuartetSystem
import QuartetTestSupport
import QuartetTesting
import Testing

@testable import QuartetEncounters

@Suite("Whether a patient's number was traced")
struct NumberVerificationTests {
  private static let nhs = number("9434765919")

  /// Returns a patient with this verification status, as an imported file would give it.
  private static func patient(_ system: String?, _ code: String) -> R4.Patient {
    var patient = R4.Patient(nhs, isVerified: false)
    var coding: JSONValue = ["code": .string(code)]
    if let system { coding.setMember("system", to: .string(system)) }
    patient.json.setMember(
      "identifier",
      to: [
        [
          "extension": [
            [
              "url": "https://fhir.hl7.org.uk/StructureDefinition/Extension-UKCore-NHSNumberVerificationStatus",
              "valueCodeableConcept": ["coding": [coding]],
            ]
          ],
          "system": "https://fhir.nhs.uk/Id/nhs-number", "value": .string(nhs.digits),
        ]
      ])
    return patient
  }

  private static func isVerified(_ system: String?, _ code: String) -> Bool {
    patient(system, code).numbers.contains(where: \.isVerified)
  }

  private static let wales = "https://fhir.hl7.org.uk/CodeSystem/UKCore-NHSNumberVerificationStatusWales"

  @Test("Every code of every published list is read as its name says")
  func published() throws {
    let lists = try PublishedList.read("number-verification.txt")
    #expect(lists.map(\.codes.count) == [8, 9, 1, 9])
    for list in lists {
      for (code, name) in list.codes {
        let isTraced = name.hasPrefix("Number present") && !name.contains("not traced")
        #expect(Self.isVerified(list.system, code) == isTraced, "\(code) of \(list.system)")
      }
    }
  }

  @Test("A code means nothing under a system that is not its own, but for forms of older files")
  func systems() {
    #expect(!Self.isVerified("https://fhir.hl7.org.uk/CodeSystem/UKCore-NHSNumberVerificationStatusEngland", "nn"))
    #expect(!Self.isVerified("urn:other", "01"))
    #expect(!Self.isVerified("urn:other", "number-present-and-verified"))
    for code in ["01", "number-present-and-verified"] {
      #expect(Self.isVerified("https://fhir.hl7.org.uk/CodeSystem/UKCore-NHSNumberVerificationStatus", code))
      #expect(Self.isVerified(nil, code))
    }
  }

  @Test(
    "New records have a code of an active list of their nation, which older clients read as verified",
    arguments: Nation.allCases)
  func written(_ nation: Nation) throws {
    let patient = R4.Patient(Self.nhs, isVerified: true, tracedIn: nation)
    #expect(patient.numbers.map(\.isVerified) == [true])
    let status = patient.json["identifier"]?[0]?["extension"]?[0]?["valueCodeableConcept"]?["coding"]?[0]
    let list = try #require(
      try PublishedList.read("number-verification.txt").first { $0.system == status?["system"]?.string })
    #expect(list.status == "active")
    #expect(list.system.hasSuffix(nation == .wales ? "Wales" : "England"))
    #expect(list.codes.contains { $0.code == status?["code"]?.string && $0.name == status?["display"]?.string })
    #expect(["number-present-and-verified", "01"].contains(status?["code"]?.string))
  }

  @Test("What Quartet writes of UK Core is active there")
  func vocabulary() throws {
    let active = try (PublishedList.read("number-verification.txt") + PublishedList.read("uk-core-extensions.txt"))
      .filter { $0.status == "active" }.map(\.system)
    let text = try LocalFiles.text(of: ProjectFiles.root + "/Sources/Health/Encounters/Resources/Vocabulary.swift")
    let used = text.split(separator: "\"").filter { $0.hasPrefix("https://fhir.hl7.org.uk/") }.map(String.init)
    #expect(used.count >= 2)
    #expect(used.filter { !active.contains($0) } == [])
  }

  @Test("A number that Wales traced has one active patient, and its third call is a repeat caller's")
  func tracedInWales() async throws {
    let ward = Ward()
    let traced = Self.patient(Self.wales, "nn")
    let first = try await ward.run(RegisterPatient(at: .wales, traced))
    #expect(try await ward.store.findPatients(Self.nhs).patients.map(\.isVerified) == [true])
    let refusal = try await ward.refusal(of: RegisterPatient(at: .wales, traced))
    #expect(refusal.code == .duplicate && refusal.about == [first.reference])
    for call in 0..<3 {
      let opened = try await ward.openCall(of: .patient(first.id), on: Ward.morning.hours(Int64(call)))
      #expect((opened.repeatCaller.answer == .yes) == (call == 2))
    }
    #expect(try await ward.store.check().faults == [])
  }

  /// Creates a record as an older client would, which indexed this verified number as unverified and did not claim it.
  private func madeByOlderClient(_ ward: Ward, at nation: Nation) async throws -> ResourceID {
    let id = try await ward.run(RegisterPatient(at: nation, Self.patient(Self.wales, "nn"))).id
    let code = ward.store.context.secrets.code(of: Self.nhs)
    ward.keyspace(.england).damage([.delete(KeyRange(only: Keys.claim(ofNumber: code)), wantsPrevious: false)])
    ward.keyspace(nation).damage([
      .put(
        key: Keys.patient(ofNumber: code, id), value: Value(Array(#"{"verified":false}"#.utf8)), wantsPrevious: false)
    ])
    return id
  }

  @Test("A traced number that an older client did not register is found as verified, and no second record gets it")
  func overlooked() async throws {
    for nation in [Nation.england, .wales] {
      let ward = Ward()
      let first = try await madeByOlderClient(ward, at: nation)
      #expect(try await ward.store.findPatients(Self.nhs).patients.map(\.isVerified) == [true])
      let known = R4.Patient(Self.nhs, isVerified: true)
      let refusal = try await ward.refusal(of: RegisterPatient(at: .scotland, known))
      #expect(refusal.code == .duplicate && refusal.rule == 10 && refusal.about == ["Patient/\(first)"])
      let other = try await ward.run(RegisterPatient(at: .scotland, R4.Patient(unknown: nil))).id
      #expect(try await ward.refusal(of: ward.amending(other, to: known)).code == .duplicate)
      // The checker reports the missing claim on the number, and an index rebuild adds it.
      #expect(try await ward.store.check().faults.contains { $0.rule == 10 && $0.about == ["Patient/\(first)"] })
      _ = try await ward.store.rebuildIndexes()
      #expect(try await ward.store.check().faults == [])
      #expect(try await ward.refusal(of: RegisterPatient(at: .scotland, known)).about == ["Patient/\(first)"])
    }
  }

  @Test("A record's next version puts right what an older client left out of the index")
  func amended() async throws {
    let ward = Ward()
    let id = try await madeByOlderClient(ward, at: .england)
    var patient = Self.patient(Self.wales, "nn")
    patient.json.setMember("gender", to: "female")
    try await ward.run(ward.amending(id, to: patient))
    #expect(try await ward.store.check().faults == [])
  }

  @Test("A request that an older client sent first is the same when a newer one sends it again")
  func digests() throws {
    var older = R4.Patient(Self.nhs, isVerified: true, Demographics(given: "Gwenda"))
    var identifier = try #require(older.json["identifier"]?[0])
    identifier.setExtension(
      "https://fhir.hl7.org.uk/StructureDefinition/Extension-UKCore-NHSNumberVerificationStatus",
      "valueCodeableConcept",
      [
        "coding": [
          [
            "system": "https://fhir.hl7.org.uk/CodeSystem/UKCore-NHSNumberVerificationStatus",
            "code": "number-present-and-verified", "display": "Number present and verified",
          ]
        ]
      ])
    older.json.setMember("identifier", to: [identifier])
    for nation in [Nation.england, .wales] {
      let newer = R4.Patient(Self.nhs, isVerified: true, Demographics(given: "Gwenda"), tracedIn: nation)
      #expect(newer != older)
      #expect(
        ArgumentDigest.of(RegisterPatient(at: .wales, newer)) == ArgumentDigest.of(RegisterPatient(at: .wales, older)))
    }
  }

  @Test("Patients are found by a number under any of its published systems")
  func aliases() async throws {
    for system in PatientNumber.Scheme.allCases.flatMap(\.systems) {
      let scheme = try #require(PatientNumber.Scheme(system: system))
      let digits = [
        PatientNumber.Scheme.nhs: "943\u{A0}476\u{A0}5919", .chi: "0101011237", .healthAndCare: "3200000015",
      ]
      var patient = R4.Patient(unknown: nil)
      patient.json.setMember("identifier", to: [["system": .string(system), "value": .string(digits[scheme] ?? "")]])
      let ward = Ward()
      let id = try await ward.run(RegisterPatient(at: .scotland, patient)).id
      let found = try await ward.store.findPatients(PatientNumber(digits[scheme] ?? ""))
      #expect(found.patients.map(\.patient) == [id], "\(system)")
    }
  }
}
