import QuartetBase
import QuartetEncounters
import QuartetIdentifiers
import QuartetJSON
import QuartetTestSupport
import QuartetTesting
import Testing

@testable import QuartetCLI
@testable import QuartetImport

/// A test fixture that runs imports and commands on the same in-memory keyspaces.
struct Surgery {
  let shelf = Shelf()
  var shift: Shift { Shift(shelf.nations) }
  var store: EncounterStore<MemoryKeyspace> { shelf.store }

  @discardableResult
  func take(_ resources: [JSONValue], from source: String? = "gp", replaces: Bool = false) async throws -> ImportReport
  {
    var options = ImportOptions()
    options.sources = source.map { [$0] } ?? []
    options.replaces = replaces
    options.nation = .england
    let directory = try TemporaryDirectory()
    let path = try directory.file("in.ndjson", resources.map { $0.text() }.joined(separator: "\n"))
    defer { withExtendedLifetime(directory) {} }
    return try await shelf.take(path, options: options)
  }

  func id(_ name: String, of source: String = "gp", _ type: String = "Patient") async throws -> ResourceID {
    try await store.find(type, called: name, by: source, timeout: .seconds(600))
  }

  /// Returns the patient's record, after checking that the index and a full scan give the same result.
  func record(_ patient: ResourceID) async throws -> PatientRecord {
    let indexed = try await store.record(of: patient, timeout: .seconds(600))
    #expect(
      try await store.context.allowingEachRead(.seconds(600)).record(of: patient, scanning: Nation.allCases) == indexed)
    return indexed
  }

  func allergies(of name: String, of source: String = "gp") async throws -> Set<String> {
    Set(try await record(id(name, of: source)).resources.compactMap { $0.json["code"]?["text"]?.string })
  }

  func findings() async throws -> Set<String> {
    Set(try await store.check().faults.map { "\($0.isNote ? "note" : "fault") \($0.rule)" })
  }
}

/// Builds fictional FHIR resources and NHS numbers for tests.
enum Made {
  static func number(_ seed: Int) -> PatientNumber {
    for last in 0...9 {
      if let number = PatientNumber(stem: [9, 9, 9, 5, 0, seed / 100 % 10, seed / 10 % 10, seed % 10, last]) {
        return number
      }
    }
    preconditionFailure("no stem has a check digit")
  }

  static func identifier(_ seed: Int, isVerified: Bool = true, _ more: JSONValue = [:]) -> JSONValue {
    (R4.Patient(number(seed), isVerified: isVerified).json["identifier"]?[0] ?? .null).with(more)
  }

  static func patient(_ id: String, _ given: String, _ number: Int?, isVerified: Bool = true, _ more: JSONValue = [:])
    -> JSONValue
  {
    JSONValue.object(present: [
      "resourceType": "Patient", "id": .string(id),
      "identifier": number.map { [identifier($0, isVerified: isVerified)] },
      "name": [["family": "Marrable", "given": [.string(given)]]], "birthDate": "2011-02-03",
    ]).with(more)
  }

  static func allergy(_ text: String, of patient: JSONValue, _ more: JSONValue = [:]) -> JSONValue {
    let allergy: JSONValue = [
      "resourceType": "AllergyIntolerance", "id": .string(text), "patient": patient, "code": ["text": .string(text)],
    ]
    return allergy.with(more)
  }

  static func encounter(_ id: String, of patient: JSONValue) -> JSONValue {
    [
      "resourceType": "Encounter", "id": .string(id), "status": "finished", "subject": patient,
      "class": ["system": "http://terminology.hl7.org/CodeSystem/v3-ActCode", "code": "VR"],
      "period": ["start": "2025-11-02T10:00:00Z"],
    ]
  }

  static func to(_ id: String) -> JSONValue { ["reference": .string("Patient/\(id)")] }
  static func byNumber(_ seed: Int) -> JSONValue { ["identifier": identifier(seed, isVerified: false)] }
  static func link(_ type: String, _ other: JSONValue) -> JSONValue {
    ["link": [["other": other, "type": .string(type)]]]
  }

  static func home(_ nation: Nation) -> JSONValue {
    ["meta": ["tag": [["system": .string(Vocabulary.homeTag), "code": .string(nation.description)]]]]
  }
}

extension JSONValue {
  func with(_ more: JSONValue) -> JSONValue {
    var json = self
    for member in more.members ?? [] { json.setMember(member.name, to: member.value) }
    return json
  }
}

extension ImportReport {
  var warningCodes: [String] { warned.flatMap(\.issues).map(\.code) }
  var refusalCodes: [String] { refusals.flatMap(\.issues).map(\.code) }
}
