import QuartetBase
import QuartetEncounters
import QuartetHTTP
import QuartetIdentifiers
import QuartetJSON
import QuartetNetwork
import QuartetRights
import QuartetTestSupport
import QuartetTesting
import Testing

@testable import QuartetServe

/// Calls a FHIR server on loopback, with a new connection each time.
struct FHIRCaller: Sendable {
  typealias Answer = RawHTTP.Answer

  var address: String
  var token: String?
  /// If set, requests go to this handler instead of over a connection.
  var handler: (@Sendable (HTTPRequest) async -> HTTPResponse)?

  /// Returns a caller that has one role alone, and calls a server's routes in this process.
  static func with(
    role: String, named name: String = "desk", on store: StoreContext, oversight: AccessRecorder? = nil,
    queues: QueueCache? = nil
  ) throws -> FHIRCaller {
    let caller = Caller(try #require(Principal("a/service/\(name)")))
    let pass = AuthenticatedCaller(caller: caller, rules: AccessRules(grants: ["a/service/\(name)": [role]]))
    return FHIRCaller(address: "") { request in
      let call = RequestContext(
        request: request, pass: pass, base: "", cluster: store, timeout: .seconds(600), oversight: oversight,
        queues: queues)
      if let queues, let poll = CachedQueue.CacheKey(request) {
        let hit = await withCheckedContinuation { waiter in queues.confirm(poll) { waiter.resume(returning: $0) } }
        if let hit, let cached = await call.answer(from: hit) { return cached }
      }
      do { return try await call.answer(Array((request.pathSegments ?? []).dropFirst(2).filter { !$0.isEmpty })) } catch
      {
        return Problem(error).response(to: request)
      }
    }
  }

  func transaction(_ entries: [JSONValue], _ headers: String...) async throws -> Answer {
    let bundle = JSONValue.object(present: ["resourceType": "Bundle", "type": "transaction", "entry": .list(entries)])
    return try await send("POST", "", bytes: bundle.serialized(), headers)
  }

  /// Runs `body` against a server in this process, on a store of one node.
  static func withServer(_ body: (FHIRCaller, EphemeralStore) async throws -> Void) async throws {
    let store = try await Quartet.ephemeral()
    defer { store.stop() }
    var settings = FHIRServer.Settings(address: .loopback(port: 0))
    settings.timeout = .hangLimit
    let server = FHIRServer(settings, client: store.client, status: { [:] }, log: { _ in })
    let address = try server.start()
    defer { server.stop() }
    try await body(FHIRCaller(address: "\(address)"), store)
  }

  /// Sends a request. A path that does not begin with `/` is relative to `/fhir/R4/`.
  func send(_ method: String, _ path: String, bytes: [UInt8], _ headers: [String] = []) async throws -> Answer {
    let isTyped = bytes.isEmpty || headers.contains { $0.hasPrefix("content-type") }
    let all =
      headers + (isTyped ? [] : ["content-type: application/fhir+json"])
      + (token.map { ["authorization: Bearer \($0)"] } ?? [])
    let whole = path.hasPrefix("/") ? path : "/fhir/R4/" + path.replacing("|", with: "%7C")
    guard let handler else {
      return try await onThread { try RawHTTP(address).exchange(method, whole, bytes, all, .hangLimit) }
    }

    let target = whole.split(separator: "?").map(String.init)
    var request = HTTPRequest(
      method: ["GET": .get, "PUT": .put, "DELETE": .delete][method] ?? .post, path: target[0],
      query: target.dropFirst().first, body: bytes)
    for field in all.map({ $0.split(separator: ": ") }) { request.headers.set(String(field[0]), String(field[1])) }
    let response = await handler(request)
    var answer = Answer(status: response.status.code, body: response.body)
    for field in response.headers.fields { answer.headers[field.name] = field.value }
    return answer
  }

  func send(_ method: String, _ path: String, _ body: JSONValue? = nil, _ headers: String...) async throws -> Answer {
    try await send(method, path, bytes: body?.serialized() ?? [], headers)
  }

  func get(_ path: String, at place: SourceLocation = #_sourceLocation) async throws -> JSONValue {
    let answer = try await send("GET", String(path.trimmingPrefix("http://\(address)")))
    try #require(answer.status == 200, "\(path): \(answer.text)", sourceLocation: place)
    return try #require(answer.json)
  }

  /// Returns what a search finds, as `Type/id`.
  func find(_ query: String, at place: SourceLocation = #_sourceLocation) async throws -> [String] {
    try await get(query, at: place).entries
  }

  /// Calls an operation. A list stands for a parameter that is repeated.
  func call(_ path: String, _ values: JSONValue, as id: Identifier = .random(), _ headers: [String] = []) async throws
    -> Answer
  {
    let inputs = try #require(FHIROperation.all.first { path.hasSuffix("$\($0.name)") }).inputs
    let parameters = (values.members ?? []).flatMap { given in
      let member = inputs.first { $0.name == given.name }?.member ?? "valueString"
      return (given.value.array ?? [given.value]).map {
        JSONValue.object([
          JSONMember("name", .string(given.name)),
          JSONMember(member, member == "valueReference" ? ["reference": $0] : $0),
        ])
      }
    }
    let body: JSONValue = ["resourceType": "Parameters", "parameter": .array(parameters)]
    return try await send("POST", path, bytes: body.serialized(), ["x-request-id: \(id)"] + headers)
  }

  @discardableResult
  func does(_ path: String, _ values: JSONValue = [:], at place: SourceLocation = #_sourceLocation) async throws
    -> Answer
  {
    let answer = try await call(path, values)
    try #require(answer.status == 200, "\(path): \(answer.text)", sourceLocation: place)
    return answer
  }

  func create(_ resource: JSONValue, at place: SourceLocation = #_sourceLocation) async throws -> String {
    let answer = try await send("POST", resource["resourceType"]?.string ?? "", resource)
    try #require(answer.status == 201, "\(answer.text)", sourceLocation: place)
    return try #require(answer.json?.name)
  }

  /// Opens a call for an unidentified patient.
  func open(at service: String = "england/X26") async throws -> String {
    try await does("Encounter/$openEncounter", Sample.opening(at: service)).reference("encounter")
  }

  func requestAmbulance(_ priority: String = "C2") async throws -> String {
    try await does("\(try await open())/$requestAmbulance", Sample.ambulance(priority)).reference("task")
  }
}

extension RawHTTP.Answer {
  var text: String { String(decoding: body, as: UTF8.self) }

  /// The status, and the code of an OperationOutcome.
  var verdict: String { "\(status) \(json?["issue"]?[0]?["details"]?["coding"]?[0]?["code"]?.string ?? "")" }

  func values(_ name: String) -> [JSONValue] {
    (json?["parameter"]?.array ?? []).filter { $0["name"]?.string == name }.compactMap { $0.members?.last?.value }
  }

  func references(_ name: String, to type: String = "") -> [String] {
    values(name).compactMap { $0["reference"]?.string }.filter { $0.hasPrefix(type) }
  }

  func reference(_ name: String, to type: String = "") throws -> String {
    try #require(references(name, to: type).first)
  }
  var lease: JSONValue { values("lease").first ?? nil as JSONValue }
}

extension JSONValue {
  var name: String? { self["id"]?.string.map { "\(self["resourceType"]?.string ?? "")/\($0)" } }
  var entries: [String] { (self["entry"]?.array ?? []).compactMap { $0["resource"]?.name } }
  var nextLink: String? { self["link"]?.array?.first { $0["relation"] == "next" }?["url"]?.string }

  func with(_ name: String, _ value: JSONValue?) -> JSONValue {
    var changed = self
    changed.setMember(name, to: value)
    return changed
  }
}

/// Sample resources and parameters for the FHIR server's tests.
enum Sample {
  static let nhs = PatientNumber.Scheme.nhs.system
  static let encounter = R4.Encounter(.emergency).json
  static let outcome: JSONValue = ["system": .string(Vocabulary.pathwaysDisposition), "code": "Dx012"]
  static let item = R4.MedicationRequest(Coding(system: "https://dmd.nhs.uk", code: "322236009"), dosage: "one a day")
    .json

  static func patient(_ number: String, family: String = "Okafor", born: String = "1961-04-02") throws -> JSONValue {
    let details = Demographics(given: "Ada", family: family, birthDate: born, gender: "female", postcode: "ZZ99 1ZZ")
    return R4.Patient(try PatientNumber(number), isVerified: true, details).json
  }

  static func opening(at service: String = "england/X26") -> JSONValue {
    ["service": .string(service), "newPatient": R4.Patient(unknown: nil).json, "encounter": encounter]
  }

  static func ambulance(_ priority: String) -> JSONValue {
    ["service": "england/RX6", "priority": .string(priority), "location": R4.Location("by the bandstand").json]
  }

  static func observation(of patient: String, in encounter: String? = nil) -> JSONValue {
    .object(present: [
      "resourceType": "Observation", "status": "final", "code": ["text": "pulse"],
      "subject": ["reference": .string(patient)], "encounter": encounter.map { ["reference": .string($0)] },
    ])
  }

  static func slots(_ count: Int) -> JSONValue {
    let times = (0..<count).map { hour -> JSONValue in
      ["start": .string("2099-01-10T1\(hour):00:00Z"), "end": .string("2099-01-10T1\(hour):30:00Z")]
    }
    return [
      "nation": "england", "newSchedule": R4.Schedule(dosService: "2000099999", "Walk-in centre").json,
      "times": .array(times),
    ]
  }

  static func prescriptionNumber(_ serial: UInt32) throws -> String {
    try PrescriptionNumber(first: serial, organisation: "A83008", last: 7).text
  }

  static func prescription(_ serial: UInt32) throws -> JSONValue {
    ["number": .string(try prescriptionNumber(serial)), "form": "electronic", "items": item, "pharmacy": "FH542"]
  }
}
