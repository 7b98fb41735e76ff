import QuartetBase
import QuartetEncounters
import QuartetIdentifiers
import QuartetImport
import QuartetJSON
import QuartetTestSupport
import QuartetTesting

@testable import QuartetCLI
@testable import QuartetServe
@testable import QuartetServerSupport

/// A way in which a resource can reach the store.
enum Entrance: CaseIterable {
  case swiftOperation, command, fhirOperation, swiftStore, post, put, batch, transaction, fileImport

  /// Whether it takes the patient and the encounter from its arguments.
  var isOperation: Bool { [.swiftOperation, .command, .fhirOperation].contains(self) }
}

/// A cluster in memory with two patients and a call, which have the same ids in every instance.
struct ParityCluster {
  static let ownID = "own-1"

  let shelf = Shelf()
  private(set) var patient: ResourceID!
  private(set) var stranger: ResourceID!
  private(set) var call: ResourceID!

  init() async throws {
    func request(_ number: UInt64) -> Request {
      Request(Identifier(high: 1, low: number), by: EncounterLab.agent, at: .now, deadline: .seconds(600))
    }
    let known = R4.Patient(json: try Sample.patient("9434765919"))!
    patient = try await shelf.store.perform(RegisterPatient(at: .england, known), as: request(1)).result.id
    stranger = try await shelf.store.perform(RegisterPatient(at: .england, R4.Patient(unknown: nil)), as: request(2))
      .result.id
    let opening = OpenEncounter(
      at: EncounterLab.services[0], for: .patient(patient), R4.Encounter(.virtual), status: .inProgress)
    call = try await shelf.store.perform(opening, as: request(3)).result.encounter.id
  }

  /// Returns the texts of the warnings, or nil if the entrance has refused the resource or cannot take its type.
  func enter(_ json: JSONValue, through entrance: Entrance) async throws -> [String]? {
    let type = json["resourceType"]!.string!
    let owned = json.with("id", .string(Self.ownID))
    func entry(_ method: JSONValue, _ url: String, _ resource: JSONValue) -> JSONValue {
      ["resource": resource, "request": ["method": method, "url": .string(url)]]
    }
    func bundle(_ kind: JSONValue, _ entry: JSONValue) -> JSONValue {
      ["resourceType": "Bundle", "type": kind, "entry": [entry]]
    }
    switch entrance {
    case .swiftOperation: return await performOperation(with: json, type)
    case .swiftStore: return await perform(StoreResources(at: .england, [owned]))
    case .command: return try await runCommand(with: json, type)
    case .fhirOperation: return try await callOperation(with: json, type)
    case .post: return try await send("POST", type, json)
    case .put: return try await send("PUT", "\(type)/\(Self.ownID)", owned)
    case .batch: return try await send("POST", "", bundle("batch", entry("PUT", "\(type)/\(Self.ownID)", owned)))
    case .transaction: return try await send("POST", "", bundle("transaction", entry("POST", type, json)))
    case .fileImport:
      let folder = try TemporaryDirectory()
      var options = ImportOptions()
      options.nation = .england
      let report = try await shelf.take(folder.file("fact.ndjson", owned.text()), options: options)
      return report.isAllIn ? report.warned.flatMap(\.issues).map(\.reason) : nil
    }
  }

  private func perform(_ work: some EncounterOperation) async -> [String]? {
    let request = Request(by: EncounterLab.agent, at: .now, deadline: .seconds(600))
    return try? await shelf.store.perform(work, as: request).warnings.map(\.message)
  }

  private func performOperation(with json: JSONValue, _ type: String) async -> [String]? {
    let disposition = Coding(system: Vocabulary.pathwaysDisposition, code: "Dx38")
    return switch type {
    case "Patient": await perform(RegisterPatient(at: .england, R4.Patient(json: json)!))
    case "AllergyIntolerance": await perform(RecordAllergy(R4.AllergyIntolerance(json: json)!, of: patient))
    case "QuestionnaireResponse": await perform(RecordTriage(call, R4.QuestionnaireResponse(json: json)!))
    case "CarePlan":
      await perform(SetDisposition(call, disposition, priority: Priority(.selfCare), advice: R4.CarePlan(json: json)))
    case "Location": await perform(AmendEncounter(call, location: R4.Location(json: json)))
    default: nil
    }
  }

  private func runCommand(with json: JSONValue, _ type: String) async throws -> [String]? {
    let commands = [
      "Patient": ["patient", "register", "--nation", "england", "--patient-file"],
      "AllergyIntolerance": ["allergy", "record", patient.text, "--file"],
      "QuestionnaireResponse": ["encounter", "triage", call.text, "--answers"],
    ]
    guard let words = commands[type] else { return nil }
    let folder = try TemporaryDirectory()
    let answer = try? await Shift(shelf.nations).json(words: words + [folder.file("fact.json", json.text())])
    return answer?.elements("warnings").compactMap { $0["message"]?.string }
  }

  func caller() throws -> FHIRCaller { try FHIRCaller.with(role: "records", on: shelf.store.context) }

  private func callOperation(with json: JSONValue, _ type: String) async throws -> [String]? {
    let operations: [String: (path: String, values: JSONValue)] = [
      "Patient": ("Patient/$registerPatient", ["nation": "england", "patient": json]),
      "AllergyIntolerance": ("Patient/\(patient!)/$recordAllergy", ["allergy": json]),
      "QuestionnaireResponse": ("Encounter/\(call!)/$recordTriage", ["response": json]),
      "CarePlan": (
        "Encounter/\(call!)/$setDisposition", ["disposition": Sample.outcome, "priority": "self-care", "plan": json]
      ),
      "Location": ("Encounter/\(call!)/$amendEncounter", ["location": json]),
    ]
    guard let (path, values) = operations[type] else { return nil }
    let answer = try await caller().call(path, values)
    return answer.status == 200 ? answer.json?.warningTexts : nil
  }

  private func send(_ method: String, _ path: String, _ body: JSONValue) async throws -> [String]? {
    let answer = try await caller().send(method, path, body, "prefer: return=OperationOutcome")
    let status = answer.json?["entry"]?[0]?["response"]?["status"]?.string ?? "\(answer.status)"
    return status.hasPrefix("2") ? answer.json?.warningTexts : nil
  }
}

extension JSONValue {
  /// The texts of the warnings in all OperationOutcomes of an answer.
  fileprivate var warningTexts: [String] {
    if self["severity"] == "warning" { return [self["details"]?["text"]?.string ?? ""] }
    if self["name"] == "warning" { return [self["valueCoding"]?["display"]?.string ?? ""] }
    return (array ?? members?.map(\.value) ?? []).flatMap(\.warningTexts)
  }
}
