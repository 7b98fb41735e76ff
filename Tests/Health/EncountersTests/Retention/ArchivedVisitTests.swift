import QuartetBase
import QuartetHTTP
import QuartetImport
import QuartetJSON
import QuartetRetention
import QuartetRights
import QuartetTesting
import Testing

@testable import QuartetEncounters
@testable import QuartetServe

@Suite("An archived visit blocks no care, and searches name it")
struct ArchivedVisitTests {
  private struct Answer: Equatable {
    let status: Int
    let json: JSONValue

    var responses: [JSONValue] { json.elements("entry").compactMap { $0["response"] } }
    var statuses: [Int] { responses.compactMap { Int(($0["status"]?.string ?? "").prefix(3)) } }
    var names: [String] {
      responses.map { ($0["location"]?.string ?? "").split(separator: "/").prefix(2).joined(separator: "/") }
    }
    var verdict: String { "\(status) \(json["issue"]?[0]?["details"]?["coding"]?[0]?["code"]?.string ?? "")" }
    var archiveWarnings: [JSONValue] {
      json.elements("entry").flatMap { $0["resource"]?.elements("issue") ?? [] }
        .filter { $0["details"]?.codes == ["archived"] }
    }
  }

  private var archive: TestArchive
  private var ward: Ward { archive.ward }

  init() throws {
    archive = try TestArchive()
    // The server stamps requests with the real time, so the job's clock must be far ahead of that.
    archive.days = 36_500
  }

  // MARK: Resources

  private func person(_ id: String = "p", _ digits: String = "9434765919") -> JSONValue {
    let details: Demographics = Demographics(given: "Ada", family: "Okafor", birthDate: "1961-04-23", gender: "female")
    return R4.Patient(number(digits), isVerified: true, details).with(["id": .string(id)]).json
  }

  private func resource(_ type: String, _ id: String, _ members: JSONValue) -> JSONValue {
    var json: JSONValue = [
      "resourceType": .string(type), "id": .string(id), "identifier": [.identifier("urn:ward", id)],
    ]
    json.setMember(json.patientMember, to: ["reference": "Patient/p"])
    if type != "Encounter" {
      json.setMember("encounter", to: ["reference": "Encounter/v"])
      json.setMember("code", to: ["text": .string(id)])
    }
    return changed(json, members)
  }

  private func changed(_ json: JSONValue, _ members: JSONValue) -> JSONValue { AnyResource(json).with(members).json }
  private func link(_ text: String) -> JSONValue { ["reference": .string(text)] }
  private func finding(_ id: String) -> JSONValue { resource("Observation", id, ["status": "final"]) }

  private func problem(citing targets: String...) -> JSONValue {
    resource(
      "Condition", "asthma",
      ["category": [.concept("urn:c", "problem-list-item")], "evidence": [["detail": .array(targets.map(link))]]])
  }

  private var visit: JSONValue {
    resource("Encounter", "v", ["status": "finished", "class": ["code": "EMER"], "type": [.concept("urn:t", "fall")]])
  }
  private var allergy: JSONValue {
    resource("AllergyIntolerance", "nuts", ["clinicalStatus": .concept(Vocabulary.allergyStatus, "active")])
  }
  private var original: [JSONValue] { [person(), visit, finding("old")] }
  private var resent: [JSONValue] {
    original + [finding("new"), allergy, problem(citing: "Observation/old", "Observation/new")]
  }

  // MARK: Requests

  private func send(
    _ method: HTTPMethod, _ target: String, _ body: JSONValue? = .none, id: Identifier = .random(),
    cached: String? = nil
  )
    async throws -> Answer
  {
    let parts: [String] = ("/" + target).split(separator: "?").map(String.init)
    var request: HTTPRequest = HTTPRequest(
      method: method, path: parts[0], query: parts.dropFirst().first,
      headers: ["content-type": "application/fhir+json"], body: body?.serialized() ?? [])
    request.headers.set("x-request-id", "\(id)")
    if let cached { request.headers.set("if-none-match", cached) }
    let pass: AuthenticatedCaller = AuthenticatedCaller(
      caller: Caller(try #require(Principal("a/service/ward"))),
      rules: AccessRules(grants: ["a/service/ward": ["records"]]))
    let store: EncounterStore<MemoryKeyspace> = EncounterStore { ward.keyspace($0) }
    let call: RequestContext = RequestContext(
      request: request, pass: pass, base: "", cluster: store.context, timeout: TestArchive.patience)
    let response: HTTPResponse
    do { response = try await call.answer((request.pathSegments ?? []).filter { !$0.isEmpty }) } catch {
      response = Problem(error).response
    }
    return Answer(status: response.status.code, json: try JSONValue(parsing: response.body))
  }

  /// Sends the resources as PUTs under their ids, or as conditional creates.
  private func bundle(
    _ resources: [JSONValue], isPut: Bool = true, type: JSONValue = "transaction", id: Identifier = .random()
  ) async throws -> Answer {
    let entries: [JSONValue] = resources.map { json in
      let type: String = json.resourceType ?? ""
      let token: [String] = ["system", "value"].compactMap { json["identifier"]?[0]?[$0]?.string }
      let put: JSONValue = ["method": "PUT", "url": .string("\(type)/\(json["id"]?.string ?? "")")]
      let post: JSONValue = [
        "method": "POST", "url": .string(type), "ifNoneExist": .string("identifier=" + token.joined(separator: "|")),
      ]
      return ["resource": json, "request": isPut ? put : post]
    }
    return try await send(.post, "", ["resourceType": "Bundle", "type": type, "entry": .array(entries)], id: id)
  }

  private func refusals(importing resources: [JSONValue], from sources: [String]) async throws -> [String] {
    var options: ImportOptions = ImportOptions()
    options.sources = sources
    options.replaces = true
    var importer: Importer = Importer(
      encounters: ward.store.context, system: archive.system, options: options, agent: Ward.agent, clock: { Ward.now })
    try await importer.run([ResourceLines(resources)])
    return importer.report.refusals.flatMap(\.issues).map(\.code)
  }

  /// Stores and archives the visit. Returns the stored names of ``original`` and `others`.
  private func archiveVisit(isPut: Bool = true, with others: [JSONValue] = []) async throws -> [String] {
    let answer: Answer = try await bundle(original + others, isPut: isPut)
    try #require(Set(answer.statuses) == [201], "\(answer.json.text())")
    try #require(try await archive.run().calls > 0)
    return answer.names
  }

  @Test("A stub is not taken for a cached copy of the visit with the same version number")
  func cachedVisit() async throws {
    _ = try await archiveVisit()
    #expect(try await send(.get, "Encounter/v", cached: "W/\"1\"").json.archiveTags.count == 1)
  }

  @Test("An import in the sender's name stores a new allergy of its archived visit, and nothing a second time")
  func sendersImport() async throws {
    _ = try await archiveVisit()
    let source: String = SourceID.base + "sender/a/service/ward"
    #expect(try await refusals(importing: original + [allergy], from: [source]) == ["archived", "archived"])
    #expect(try await send(.get, "AllergyIntolerance/nuts").status == 200)
    #expect(try await archive.faults() == [])
  }

  private func stored(_ type: String) -> [JSONValue] {
    ward.keyspaces.flatMap(\.rows).filter { $0.key.bytes.starts(with: "r/\(type)/".utf8) }.compactMap(\.json)
  }

  /// Checks the cluster after ``resent`` was imported, recalls the visit, and archives it again.
  private func expectCareStored() async throws {
    #expect(["AllergyIntolerance", "Condition", "Observation"].map { stored($0).count } == [1, 1, 0])
    let evidence: JSONValue = try #require(stored("Condition").first?["evidence"]?[0]?["detail"])
    #expect(evidence[1] == finding("new").referenceWithoutID)
    #expect(try await archive.faults() == [])

    let call: ResourceID = try #require(ResourceID(stored("Encounter")[0]["id"]?.string ?? "", at: .england))
    #expect(try await archive.recall(call).differing == [])
    let recalled: [String] = stored("Observation").map { "Observation/\($0["id"]?.string ?? "")" }
    #expect(recalled.count == 1 && evidence.references == recalled)
    #expect(try await archive.faults(withNotes: true) == [])
    #expect(try await archive.run().calls == 1)
    #expect(["AllergyIntolerance", "Condition", "Observation"].map { stored($0).count } == [1, 1, 0])
    #expect(try await archive.faults() == [])
  }

  // MARK: Tests

  @Test("A transaction that resends the visit stores nothing until the visit is recalled", arguments: [true, false])
  func transaction(isPut: Bool) async throws {
    _ = try await archiveVisit(isPut: isPut)
    #expect(try await bundle(resent, isPut: isPut).verdict == "409 archived")
    #expect(stored("AllergyIntolerance") == [] && stored("Condition") == [])

    let call: ResourceID = try #require(ResourceID(stored("Encounter")[0]["id"]?.string ?? "", at: .england))
    #expect(try await archive.recall(call).differing == [])
    #expect(try await bundle(resent, isPut: isPut).statuses == [200, 200, 200, 201, 201, 201])
    #expect(try await archive.faults() == [])
  }

  @Test("A write that has only archived entries is refused, also in a batch")
  func loneWrites() async throws {
    let names: [String] = try await archiveVisit()
    var moved: JSONValue = finding("old")
    moved.setMember("encounter", to: nil)
    #expect(try await send(.put, "Encounter/v", visit).verdict == "409 archived")
    #expect(try await send(.put, names[1], send(.get, names[1]).json).verdict == "409 archived")
    #expect(try await send(.put, "Observation/old", moved).verdict == "409 archived")
    #expect(try await send(.post, "Observation", finding("new")).verdict == "409 archived")
    #expect(try await bundle([visit, finding("old")]).verdict == "409 archived")
    // In a batch, the refused visit also stops the entries that name it. They succeed when they are sent alone.
    #expect(try await bundle(resent, type: "batch").statuses == [200, 409, 409, 409, 409, 409])
    #expect(try await send(.post, "AllergyIntolerance", allergy).status == 201)
  }

  @Test("Entries under Quartet's ids refuse the transaction too, whatever version they expect")
  func storedIDs() async throws {
    let names: [String] = try await archiveVisit()
    let id: JSONValue = .string(String(names[2].trimmingPrefix("Observation/")))
    let document: JSONValue = [
      "resourceType": "DocumentReference", "id": "d", "status": "current", "subject": link(names[0]),
      "content": [["attachment": ["title": "letter"]]],
      "context": ["encounter": [link(names[1])], "related": [link(names[2])]],
    ]
    let answer: Answer = try await bundle([
      send(.get, names[1]).json, changed(finding("old"), ["id": id, "meta": ["versionId": "3"]]),
      resource("Flag", "f", ["status": "active"]), document,
    ])
    #expect(answer.verdict == "409 archived" && stored("Flag") == [], "\(answer.json.text())")
  }

  @Test("A problem may cite an archived finding in any way, but does not duplicate an archived diagnosis")
  func problems() async throws {
    let names: [String] = try await archiveVisit(with: [resource("Condition", "asthma", [:])])
    for isPut in [true, false] {
      #expect(try await bundle([problem(citing: names[2]), allergy], isPut: isPut).verdict == "409 archived")
    }
    for target in [names[2], "Observation/old", "Observation?identifier=urn:ward|old"] {
      let answer: Answer = try await send(.post, "Condition", problem(citing: target))
      #expect(answer.status == 201, "\(answer.json.text())")
    }
    #expect(try await send(.post, "Condition", problem(citing: "Observation/typo")).verdict == "422 not-found")
    #expect(try await archive.faults() == [])
  }

  @Test("An entry that names another patient than the stub refuses the transaction")
  func otherPatient() async throws {
    _ = try await archiveVisit(with: [person("q", "9434765870")])
    let other: JSONValue = ["subject": link("Patient/q")]
    #expect(try await bundle([changed(visit, other), allergy]).status == 409)
    for isPut in [true, false] {
      #expect(try await bundle([changed(finding("new"), other), allergy], isPut: isPut).status == 409)
      #expect(try await bundle([changed(allergy, ["patient": link("Patient/q")])], isPut: isPut).status == 422)
    }
    #expect(stored("AllergyIntolerance") == [])
  }

  @Test("An import stores what stays, although it refers to refused parts", arguments: [[], ["ward"]])
  func importing(sources: [String]) async throws {
    func refusals(_ resources: [JSONValue]) async throws -> [String] {
      try await self.refusals(importing: resources, from: sources)
    }
    let referral: JSONValue = resource("ServiceRequest", "r", ["status": "active", "intent": "order"])
    #expect(try await refusals(original + [referral]) == [])
    #expect(try await archive.run().calls == 1)
    let revoked: JSONValue = changed(referral, ["status": "revoked"])
    #expect(try await refusals(resent + [revoked]) == ["archived", "archived", "archived"])
    #expect(stored("ServiceRequest").first?["status"] == "revoked")
    try await expectCareStored()
  }

  @Test("An old file does not make an archived referral active again", arguments: [[], ["ward"]])
  func replayedImport(sources: [String]) async throws {
    let referral = resource("ServiceRequest", "r", ["status": "revoked", "intent": "order"])
    #expect(try await refusals(importing: original + [referral], from: sources) == [])
    try await archive.run()
    #expect(try await refusals(importing: [changed(referral, ["status": "active"])], from: sources) == ["archived"])
    #expect(stored("ServiceRequest") == [])
  }

  @Test("A late retry does not create a problem again that was resolved and archived")
  func lateRetry() async throws {
    let names = try await bundle(original).names
    func status(_ code: String) -> JSONValue {
      ["clinicalStatus": .concept("http://terminology.hl7.org/CodeSystem/condition-clinical", code)]
    }
    let problem = changed(
      ["resourceType": "Condition", "subject": link(names[0]), "encounter": link(names[1])], status("active"))
    let id = Identifier.random()
    let created = try await send(.post, "Condition", problem, id: id).json
    try await ward.run(
      ReviseFinding(#require(ResourceID(created["id"]?.string ?? "")), to: changed(problem, status("resolved"))))
    try await archive.run()
    #expect(try await send(.post, "Condition", problem, id: id).verdict == "409 archived")
    #expect(stored("Condition") == [])
  }

  @Test("A letter from another source stays linked to its document, and is erased with it", arguments: [false, true])
  func importedLetter(isSentFirst: Bool) async throws {
    let letter: JSONValue = ["resourceType": "Binary", "id": "b", "contentType": "text/plain"]
    let document: JSONValue = [
      "resourceType": "DocumentReference", "id": "d", "status": "current", "subject": link("Patient/p"),
      "content": [["attachment": ["url": "Binary/b"]]],
    ]
    for file in isSentFirst ? [[letter], [person(), document]] : [[person(), document, letter]] {
      #expect(try await refusals(importing: file, from: ["ward"]) == [])
    }
    let patient = try #require(ResourceID(stored("Patient")[0]["id"]?.string ?? ""))
    let record = try await ward.store.record(of: patient).resources
    #expect(
      try await ward.store.context.allowingEachRead(TestArchive.patience).attachments(of: record).map(\.json)
        == stored("Binary"))
    try await archive.erase(patient)
    #expect(stored("Binary") == [])
  }

  @Test("Reads of a patient or a visit warn of an unfinished erasure")
  func unfinishedErasure() async throws {
    _ = try await archiveVisit(with: [allergy])
    let patient = try #require(ResourceID(stored("Patient")[0]["id"]?.string ?? ""))
    for isBegun in [false, true] {
      if isBegun { _ = try await archive.killed(after: 5) { try await archive.erase(patient) } }
      for query in ["Patient/p", "AllergyIntolerance?patient=p", "Encounter?patient=p", "Observation?encounter=v"] {
        #expect(try await send(.get, query).json.text().contains("being-erased") == isBegun, "\(query)")
      }
    }
  }

  @Test("A search that shows or drops a stub warns once, whatever its filter")
  func searches() async throws {
    let child: JSONValue = changed(visit, ["id": "w", "partOf": link("Encounter/v")])
    _ = try await archiveVisit(with: [allergy, child])
    var queries: [String] = ["AllergyIntolerance?patient=p&_include=*", "Patient/p/$everything"]
    for search in ["Encounter?patient=p", "Encounter?_id=v", "Encounter?part-of=v", "Patient/p/Encounter?_count=1"] {
      queries += ["", "&type=fall", "&identifier=v", "&_summary=count", "&type=fall&_summary=count", "&_sort=date"]
        .map { search + $0 }
    }
    for query in queries { #expect(try await send(.get, query).archiveWarnings.count == 1, "\(query)") }
    #expect(try await bundle([person("q", "9434765870")]).statuses == [201])
    for query in ["AllergyIntolerance?patient=p", "Encounter?patient=q&type=fall", "Encounter?open-at=england/X26"] {
      let answer: Answer = try await send(.get, query)
      #expect(answer.status == 200 && answer.archiveWarnings == [], "\(query)")
    }
  }
}

private final class ResourceLines: ImportInput, ImportStream {
  let name: String = "visit.ndjson"
  let isOfLines: Bool = true
  private var unread: [JSONValue]

  init(_ resources: [JSONValue]) { unread = resources }

  func open() throws(ImportError) -> any ImportStream { ResourceLines(unread) }

  func next() throws(ImportError) -> [UInt8]? { unread.isEmpty ? nil : unread.removeFirst().serialized() + [10] }
}
