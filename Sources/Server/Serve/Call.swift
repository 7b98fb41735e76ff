import QuartetBase
import QuartetClient
import QuartetEncounters
import QuartetFHIR
import QuartetHTTP
import QuartetJSON
import QuartetNetwork
import QuartetRights
import Synchronization

typealias QueryItem = (name: String, value: String)

/// One request of an admitted caller.
struct Call: Sendable {
  let request: HTTPRequest
  let pass: Pass?
  /// The absolute address of `/fhir/R4`.
  let base: String
  let cluster: GuardedStore
  let timeout: Interval

  static let bodyLimits = JSONLimits(bytesMax: 1 << 20, depthMax: 64, valuesMax: 50_000)
  private static let (referencesMax, identifiersMax): (Int, Int) = (128, 16)
  private static let patienceBeforeStale: Interval = .seconds(1)

  // MARK: Input

  /// Returns the query without `_format`, which can only ask for JSON.
  func query() throws(Problem) -> [QueryItem] {
    guard let items = request.queryItems else { throw .badRequest("the query is not percent-encoded UTF-8") }
    for item in items where item.name == "_format" && !item.value.hasSuffix("json") {
      throw Problem(.notAcceptable, "not-served", "only JSON is served")
    }
    return items.filter { $0.name != "_format" }
  }

  func requireNoQuery() throws(Problem) {
    if let item = try query().first {
      throw .notServed("the parameter \(Problem.naming(item.name)) is not served here")
    }
  }

  func requireContentType(_ types: String...) throws(Problem) {
    let parts = (request.headers["content-type"] ?? "").lowercased().filter { $0 != " " }.split(separator: ";").map(
      String.init)
    let isUTF8 = parts.allSatisfy { !$0.hasPrefix("charset") || $0.contains("utf-8") }
    guard types.contains(parts.first ?? ""), isUTF8, request.headers["content-encoding"] == nil else {
      throw Problem(
        .unsupportedMediaType, "not-served", "send the body uncompressed in UTF-8, with 'Content-Type: \(types[0])'")
    }
  }

  func body(_ type: String) throws(Problem) -> JSONValue {
    try requireContentType("application/fhir+json", "application/json")
    let json: JSONValue
    // Editors on Windows begin a file with a byte order mark.
    let bytes = request.body.starts(with: [0xEF, 0xBB, 0xBF]) ? Array(request.body.dropFirst(3)) : request.body
    do { json = try JSONValue(parsing: bytes, limits: Self.bodyLimits) } catch {
      throw .badRequest("line \(error.line) of the body is no JSON: \(error.problem)")
    }
    guard json["resourceType"]?.string == type else { throw .badRequest("the body must be a resource of type \(type)") }
    return json
  }

  static func validated(_ json: JSONValue, _ form: ResourceValidator.Form) throws(Problem) -> JSONValue {
    let resource = json.unserved
    // Each reference and number costs a read.
    guard resource.references.count <= referencesMax, resource["identifier"]?.array?.count ?? 0 <= identifiersMax else {
      throw .tooMuch("a resource has \(referencesMax) references and \(identifiersMax) identifiers at most")
    }
    guard let issue = ResourceValidator(form: form, identifierSeverity: .error).validate(resource).errors.first else {
      return resource
    }
    throw .invalid(issue.path, "\(issue)")
  }

  /// Returns the version that a header names. Some clients leave out the quotes.
  func version(in header: String) throws(Problem) -> UInt64? {
    guard let text = request.headers[header] else { return nil }
    guard let version = UInt64(text.trimmingPrefix("W/").filter { $0 != "\"" }), version > 0 else {
      throw .badRequest("'\(header)' takes one version, as W/\"3\"")
    }
    return version
  }

  // MARK: Reading

  /// Runs a read as of one moment in each nation. With `X-Max-Age-Ms` it falls back to a node's own state.
  func reading(pins: [String: Revision] = [:], _ read: (Reader) async throws -> Reader.Answer) async throws
    -> HTTPResponse
  {
    func answer(_ store: EncounterStore<some KeyValueStore>, within timeout: Interval) async throws -> Reader.Answer {
      let ledger = Ledger(pass, pins: pins)
      let reader = Reader(store: ledger.guarding(store), ledger: ledger, base: base, timeout: timeout)
      return try await ledger.whole { try await read(reader) }
    }
    guard let header = request.headers["x-max-age-ms"] else {
      return try await answer(cluster, within: timeout).response
    }
    guard let maxAge = UInt32(header) else { throw Problem.badRequest("'X-Max-Age-Ms' takes a number of milliseconds") }
    do { return try await answer(cluster, within: Self.patienceBeforeStale).response } catch {
      guard Problem(error).status == .serviceUnavailable else { throw error }
    }
    var known = try await cluster.lastKnown(maxAge: .milliseconds(Int64(maxAge))) {
      try await answer($0, within: timeout)
    }
    let age = "\(known.isAgeLeast ? "at least" : "at most") \(known.age.milliseconds) ms"
    known.staleValue.json.tag("stale", "No majority answered. This is what one node knew last. It is \(age) old.")
    var response = known.staleValue.response
    response.headers.set("x-stale-age-ms", "\(known.age.milliseconds)")
    response.headers.set("x-stale-age-is-least", "\(known.isAgeLeast)")
    return response
  }

  // MARK: Writing

  /// Runs a write. A right that the caller lacks decides the status of a failure.
  func writing(needsID: Bool, _ write: (Writer) async throws -> HTTPResponse) async throws -> HTTPResponse {
    let header = request.headers["x-request-id"]
    guard let id = header == nil && !needsID ? .random() : header.flatMap({ Identifier($0) }), !id.isZero else {
      throw Problem.badRequest("'X-Request-ID' takes a new UUID. Send the same one again to repeat a request safely")
    }
    guard let now = Instant(milliseconds: Clock.wall().milliseconds) else {
      throw Problem.unavailable("the clock is not set")
    }
    var order = Request(
      id, by: try agent(), at: now, correlation: id, deadline: timeout, expecting: try version(in: "if-match"))
    order.isNew = header == nil
    let ledger = Ledger(pass, pins: nil)
    var response: HTTPResponse
    do {
      response = try await write(Writer(call: self, store: ledger.guarding(cluster), request: order))
    } catch {
      var problem = Problem(error)
      if problem.status == .serviceUnavailable, var refusal = ledger.facts.withLock({ $0.refusal }) {
        refusal.outcome = problem.outcome
        problem = refusal
      }
      response = problem.response(to: request)
    }
    response.headers.set("x-request-id", "\(id)")
    return response
  }

  private func agent() throws(Problem) -> Agent {
    let named = ["x-actor", "x-actor-role", "x-organisation"].map { request.headers[$0] }
    guard named.allSatisfy({ $0?.utf8.count ?? 0 <= 255 }) else {
      throw .badRequest("'X-Actor', 'X-Actor-Role' and 'X-Organisation' take 255 bytes each at most")
    }
    let principal = pass?.caller.principal
    let proven = principal?.description ?? "quartet serve"
    return Agent(
      user: principal?.kind == .person ? proven : named[0] ?? proven, role: named[1] ?? "",
      organisation: named[2] ?? "",
      software: proven)
  }
}

/// The written forms of services, units and references.
enum Notation {
  static func service(_ text: String) -> Service? {
    let parts = text.split(separator: "/", omittingEmptySubsequences: false).map(String.init)
    return parts.count == 2 ? Nation(parts[0]).flatMap { Service($0, parts[1]) } : nil
  }

  static func unit(_ text: String) -> Unit? {
    guard let cut = text.lastIndex(of: "/"), let service = service(String(text[..<cut])) else { return nil }
    return Unit(String(text[cut...].dropFirst()), of: service)
  }

  /// Reads `ID` or `TYPE/ID`, also behind the server's own address.
  static func reference(_ text: String, to type: String, base: String) -> ResourceID? {
    ResourceID(String(text.trimmingPrefix(base + "/").trimmingPrefix(type + "/")))
  }
}
