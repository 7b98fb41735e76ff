import QuartetBase
import QuartetEncounters
import QuartetIdentifiers
import QuartetModel
import QuartetClient
import QuartetTestSupport
import QuartetTesting
import Testing

@testable import QuartetCLI
@testable import QuartetImport

/// Under which nation, and whose record, what is imported is filed.
@Suite struct ImportHomeTests {
  @Test("What tells no nation is kept in England, with a warning, and stays there; --nation says where else")
  func withoutNation() async throws {
    let directory = try TemporaryDirectory()
    let observation =
      #"{"resourceType":"Observation","id":"o1","status":"final","code":{"text":"x"},"#
      + #""subject":{"reference":"Patient/p1"}}"#
    let alone = try directory.file("alone.ndjson", observation + "\n")
    func holders(_ shelf: Shelf) -> [Bool] {
      shelf.nations.map { $0.rows.contains { $0.key == Key("r/Observation/o1") } }
    }
    let shelf = Shelf()
    let report = try await shelf.take(alone)
    #expect(report.stored == 1)
    #expect(report.warned.map { $0.issues[0].code } == ["noHome"])
    #expect(holders(shelf) == [true, false, false, false])
    // The patient comes later, and is at home in Scotland.
    let patient =
      #"{"resourceType":"Patient","id":"p1","#
      + #""identifier":[{"system":"https://fhir.nhs.uk/Id/chi-number","value":"2902201230"}]}"#
    try await shelf.take(try directory.file("patient.json", patient))
    #expect(try await shelf.take(alone).stored == 1)
    #expect(holders(shelf) == [true, false, false, false])

    var options = ImportOptions()
    options.nation = .wales
    let other = Shelf()
    #expect(try await other.take(alone, options: options).warnings == 0)
    #expect(holders(other) == [false, false, true, false])
  }

  /// Suppliers count their patients from 1.
  @Test("What refers to an id that two nations have is not filed under either unless something tells whose is meant", arguments: [true, false])
  func namesakes(isOneRun: Bool) async throws {
    let directory = try TemporaryDirectory()
    func patient(_ system: String, _ number: String) -> String {
      #"{"resourceType":"Patient","id":"p1","identifier":[{"system":"https://fhir.nhs.uk/Id/\#(system)","value":"\#(number)"}]}"#
    }
    func observation(_ id: String, _ subject: String) -> String {
      #"{"resourceType":"Observation","id":"\#(id)","status":"final","code":{"text":"x"},"subject":{\#(subject)}}"#
    }
    let english = patient("nhs-number", "9434765919")
    let scottish = patient("chi-number", "2902201230")
    let number = #", "identifier":{"system":"https://fhir.nhs.uk/Id/chi-number","value":"2902201230"}"#
    let own = observation("own", #""reference":"Patient/p1""#)
    let patients = try directory.file("patients.ndjson", [english, scottish].joined(separator: "\n"))
    let rest = try directory.file(
      "rest.ndjson",
      [
        own, observation("named", #""reference":"Patient/p1""# + number),
      ].joined(separator: "\n"))
    let bundle = try directory.file(
      "bundle.json",
      #"{"resourceType":"Bundle","type":"collection","entry":[{"resource":\#(scottish)},{"resource":"#
        + observation("beside", #""reference":"Patient/p1""#) + "}]}")
    let shelf = Shelf()
    if !isOneRun { try await shelf.take(patients) }
    let report = isOneRun ? try await shelf.take(patients, rest) : try await shelf.take(rest)
    #expect(report.refusals.map { "\($0.place.line) \($0.issues[0].code)" } == ["1 ambiguous"])
    #expect(try await shelf.take(bundle).refusals.isEmpty)
    func home(_ id: String) async throws -> Nation? {
      try await shelf.store.locate("Observation", #require(ResourceID(id))).home
    }
    #expect(try await home("named") == .scotland)
    #expect(try await home("beside") == .scotland)

    var options = ImportOptions()
    options.nation = .scotland
    let named = observation("other", #""reference":"Patient/p1","# + #""identifier":{"system":"https://fhir.nhs.uk/Id/nhs-number","value":"9434765919"}"#)
    let both = try directory.file("both.ndjson", [own, named].joined(separator: "\n"))
    #expect(try await shelf.take(both, options: options).refusals.isEmpty)
    #expect(try await home("own") == .scotland)
    #expect(try await home("other") == .england, "a number beside the reference is surer than --nation")
  }

  private static func message(_ digit: Int, isConditional: Bool = false) -> String {
    let urn = "urn:uuid:0a6ff3b1-55f8-4a2c-9c57-3a4dd4b7e3f\(digit)"
    let condition = isConditional ? #", "ifNoneExist": "identifier=\#(digit)""# : ""
    return #"""
      {"resourceType": "Bundle", "type": "transaction", "entry": [
       {"fullUrl": "\#(urn)", "resource": {"resourceType": "Patient", "active": true,
         "identifier": [{"system": "https://fhir.nhs.uk/Id/nhs-number", "value": "9434765919", "extension": [{
           "url": "https://fhir.hl7.org.uk/StructureDefinition/Extension-UKCore-NHSNumberVerificationStatus",
           "valueCodeableConcept": {"coding": [{"code": "number-present-and-verified"}]}}]}]},
        "request": {"method": "POST", "url": "Patient"\#(condition)}},
       {"resource": {"resourceType": "Encounter", "id": "c\#(digit)", "status": "in-progress", "class": {"code": "VR"},
         "period": {"start": "2026-01-10T08:00:00Z"}, "subject": {"reference": "\#(urn)"}},
        "request": {"method": "PUT", "url": "Encounter/c\#(digit)"}}
      ]}
      """#
  }

  /// BaRS sends the patient along with each message, under a fresh id.
  @Test("What a bundle says of somebody who is on record is filed under that record", arguments: [false, true])
  func knownPatient(isConditional: Bool) async throws {
    let directory = try TemporaryDirectory()
    let shelf = Shelf()
    let first = try await shelf.take(try directory.file("1.json", Self.message(1, isConditional: isConditional)))
    #expect(first.stored == 2 && first.refusals.isEmpty)
    let known = try #require(try await shelf.store.holder(of: PatientNumber("9434765919")))
    // In one run, and in another.
    let line = Self.message(3, isConditional: isConditional).replacing("\n", with: " ")
    let rest = try await shelf.take(
      try directory.file("2.json", Self.message(2, isConditional: isConditional)), try directory.file("3.ndjson", line))
    #expect(rest.refusals.isEmpty)
    #expect(try await Set(shelf.store.encounters(of: known).map(\.encounter.text)) == ["c1", "c2", "c3"])
  }

  @Test("It is at home where the patient's record is, whatever its own copy of the patient says")
  func knownElsewhere() async throws {
    let directory = try TemporaryDirectory()
    let shelf = Shelf()
    let agent = Agent(user: "tests", role: "clinician", organisation: "", software: "tests 1")
    let known = try await shelf.store.perform(
      RegisterPatient(at: .wales, R4.Patient(PatientNumber("9434765919"), isVerified: true)),
      as: Request(by: agent, at: #require(Instant("2026-01-10T08:00:00Z")))).result.id
    let report = try await shelf.take(try directory.file("1.json", Self.message(1)))
    #expect(report.refusals.isEmpty)
    #expect(try await shelf.store.locate("Encounter", #require(ResourceID("c1"))).home == .wales)
    #expect(try await shelf.store.encounters(of: known).map(\.encounter.text) == ["c1"])
  }
}
