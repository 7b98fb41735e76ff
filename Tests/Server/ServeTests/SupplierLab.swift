import QuartetBase
import QuartetEncounters
import QuartetImport
import QuartetJSON
import QuartetRights
import QuartetTestSupport
import QuartetTesting
import Testing

@testable import QuartetGateway
@testable import QuartetServe
@testable import QuartetServerSupport

/// A cluster in memory, with two suppliers' systems that use the same ids.
struct SupplierLab {
  static let number = "9434765919"
  private static let agent = Agent(user: "admin", role: "import", organisation: "", software: "quartet")

  let store: EncounterStore<MemoryKeyspace>
  let ward: FHIRCaller
  let clinic: FHIRCaller
  private let system: CallersKeyspace

  private final class File: ImportInput, ImportStream {
    let name = "history.ndjson"
    let isOfLines = true
    private var content: [UInt8]?

    init(_ content: [UInt8]?) { self.content = content }
    func open() -> any ImportStream { File(content) }
    func next() -> [UInt8]? { content.take() }
  }

  /// - Parameter role: of the person who imports and adopts.
  init(role: String = "administrator") throws {
    system = CallersKeyspace(
      store: MemoryKeyspace("system"), caller: Caller(try #require(Principal("a/person/admin"))),
      rules: AccessRules(grants: ["a/person/admin": [role]]), noteRefusal: { _ in })
    store = EncounterStore { MemoryKeyspace("\($0)") }
    ward = try .with(role: "records", named: "ward", on: store.context)
    clinic = try .with(role: "records", named: "clinic", on: store.context)
  }

  /// Imports the lines as the ward, or from `source`. Returns the codes of refusals and of two warnings.
  func load(_ lines: [JSONValue], from source: String? = nil, replacing: Bool = false) async throws -> [String] {
    var options = ImportOptions()
    if let source { options.sources = [source] } else { options.caller = "a/service/ward" }
    options.replaces = replacing
    options.timeout = .seconds(600)
    var importer = Importer(
      encounters: store.context, system: system, options: options, agent: Self.agent, clock: { .now })
    try await importer.run([File(lines.flatMap { $0.serialized() + [10] })])
    let unresolved = importer.report.warned.flatMap(\.issues).filter {
      ["danglingReference", "notReplaced"].contains($0.code)
    }
    return (importer.report.refusals.flatMap(\.issues) + unresolved).map(\.code)
  }

  func adopt(_ source: String, by name: String = "ward", isPlan: Bool = false, isUndo: Bool = false) async throws
    -> SourceAdoption.Report
  {
    let sender = ResourceSender(software: "a/service/\(name)")
    var adoption = SourceAdoption(of: source, by: sender, in: store.context, as: Self.agent, timeout: .seconds(600))
    adoption.isUndo = isUndo
    return try await adoption.run(system: system, isPlan: isPlan) { _ in }
  }

  func faults() async throws -> [String] { try await store.check().faults.filter { !$0.isNote }.map { "\($0)" } }
}

/// Resources as a supplier's system has them, each with its own id and an identifier of the same value.
enum Own {
  static let doctor = resource("Practitioner", "d1").with("name", [["family": "Price"]])
  static let nameless = resource("Patient", "p1").with("gender", "female")
  static let patient = nameless.with("name", [["family": "Okafor", "given": ["Ada"]]]).with("birthDate", "1961-04-02")
  static let numbered = patient.with(
    "identifier", [identifier("p1"), ["system": .string(Sample.nhs), "value": .string(SupplierLab.number)]])
  static let visit = resource("Encounter", "v1").with("status", "in-progress").with("class", ["code": "EMER"])
    .with("subject", link("Patient/p1"))

  static func link(_ text: String) -> JSONValue { ["reference": .string(text)] }
  static func identifier(_ value: String) -> JSONValue { ["system": "urn:ward", "value": .string(value)] }

  static func resource(_ type: String, _ id: String) -> JSONValue {
    ["resourceType": .string(type), "id": .string(id), "identifier": [identifier(id)]]
  }

  static func allergy(_ status: JSONValue = "active", id: String = "a1") -> JSONValue {
    resource("AllergyIntolerance", id).with("code", ["text": "nuts"]).with("patient", link("Patient/p1"))
      .with(
        "clinicalStatus",
        ["coding": [["system": "http://terminology.hl7.org/CodeSystem/allergyintolerance-clinical", "code": status]]])
  }

  static func entry(_ resource: JSONValue, _ request: JSONValue? = .none) -> JSONValue {
    ["resource": resource, "request": request ?? ["method": "PUT", "url": .string(resource.name ?? "")]]
  }

  static func bundle(_ entries: [JSONValue], type: JSONValue = "transaction") -> JSONValue {
    ["resourceType": "Bundle", "type": type, "entry": .array(entries)]
  }
}

extension FHIRCaller {
  /// PUTs the resource under its id. Returns the status, with the last warning or the error's code.
  func put(_ resource: JSONValue, at path: String? = nil) async throws -> String {
    let answer = try await send("PUT", path ?? resource.name ?? "", resource)
    guard answer.status < 300 else { return answer.verdict }
    return ["\(answer.status)", answer.headers["x-warning"]].compactMap(\.self).joined(separator: " ")
  }

  func storedName(_ path: String) async throws -> String { try #require(try await get(path).name) }
}
