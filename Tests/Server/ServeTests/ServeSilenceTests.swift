import QuartetBase
import QuartetClient
import QuartetEncounters
import QuartetHTTP
import QuartetJSON
import QuartetModel
import QuartetRights
import QuartetTesting
import Testing

@testable import QuartetGateway
@testable import QuartetServe
@testable import QuartetServerSupport

/// In-memory keyspaces for the four nations, of which one can be made unreachable.
private struct Nations {
  let keyspaces = Dictionary(uniqueKeysWithValues: Nation.allCases.map { ($0, MemoryKeyspace("\($0)")) })
  var store: EncounterStore<MemoryKeyspace> { EncounterStore { keyspaces[$0]! } }
  var request: Request {
    Request(by: Agent(user: "u", role: "", organisation: "", software: "s"), at: Instant("2026-01-10T09:30:00Z")!)
  }

  func silence(_ nation: Nation, _ isSilent: Bool = true) {
    keyspaces[nation]?.intercept { _ in isSilent ? .refused : .normal }
  }

  func send(_ method: HTTPMethod, _ target: String, _ body: JSONValue? = nil, id: Identifier? = nil) async throws
    -> RawHTTP.Answer
  {
    let parts = target.split(separator: "?").map(String.init)
    var request = HTTPRequest(
      method: method, path: "/" + parts[0], query: parts.dropFirst().first,
      headers: ["content-type": "application/json"],
      body: body?.serialized() ?? [])
    if let id { request.headers.set("x-request-id", "\(id)") }
    let call = RequestContext(
      request: request, pass: nil, base: "", cluster: store.context, timeout: .milliseconds(300))
    let response: HTTPResponse
    do { response = try await call.answer(request.pathSegments ?? []) } catch {
      response = Problem(error).response(to: request)
    }
    return RawHTTP.Answer(status: response.status.code, body: response.body)
  }

  func open(at nation: Nation) async throws -> ResourceID {
    let opening = OpenEncounter(
      at: Service(nation, "RT4")!, for: .new(R4.Patient(unknown: nil)), R4.Encounter(.emergency))
    return try await store.perform(opening, as: request).result.encounter.id
  }
}

@Suite("The FHIR server beside a silent nation, and with hostile resources")
struct ServeSilenceTests {
  private let nations = Nations()

  @Test(
    "An imported id is not written while a nation that may have it too is silent, and a repeat's outcome is unknown")
  func importedID() async throws {
    let patient: JSONValue = ["resourceType": "Patient", "id": "123"]
    for nation in [Nation.england, .wales] {
      try await nations.store.perform(StoreResources(at: nation, [patient]), as: nations.request)
    }
    nations.silence(.wales)
    let answer = try await nations.send(
      .put, "Patient/123", patient.with("gender", "male").with("meta", ["versionId": "1"]), id: .random())
    #expect(answer.status == 503 && answer.text.contains("unknown"))
  }

  @Test("A service's open encounters are not listed in part")
  func transferred() async throws {
    let call = try await nations.open(at: .wales)
    try await nations.store.perform(
      TransferCare(call, to: Service(.england, "RX6")!, reason: "nearer"), as: nations.request)
    #expect(try await nations.send(.get, "Encounter?open-at=england/RX6").json?.entries == ["Encounter/\(call)"])
    nations.silence(.wales)
    #expect(try await nations.send(.get, "Encounter?open-at=england/RX6").status == 503)
  }

  @Test("A board stays live while the nation that one of its tasks came from is silent")
  func board() async throws {
    let (welsh, english) = (Service(.wales, "RT4")!, Service(.england, "RX6")!)
    let asking = RequestAmbulance(
      for: try await nations.open(at: .wales), from: welsh, Priority(.wales, "red")!, at: R4.Location("a farm"))
    let task = try #require(try await nations.store.perform(asking, as: nations.request).result.task)
    let moved = try await nations.store.mutualAid(MutualAid(task, to: english, reason: "nearer"), as: nations.request)
      .result.id
    nations.silence(.wales)
    var view = BoardSnapshot()
    await view.refresh(english, from: nations.store.context)
    let event = String(decoding: try view.event(for: nil), as: UTF8.self)
    #expect(event.contains(moved.text) && !event.contains("problem"))
  }

  @Test("The board's menu tells a silent nation from one that the caller may not read")
  func menu() async throws {
    nations.silence(.wales)
    func menu(for pass: AuthenticatedCaller?) async -> JSONValue {
      let call = RequestContext(
        request: HTTPRequest(method: .get, path: "/board/queues"), pass: pass, base: "", cluster: nations.store.context,
        timeout: .seconds(1))
      return await BoardEndpoint.queues(call)
    }
    #expect(await menu(for: nil) == ["queues": [], "silent": ["wales"], "refused": [], "may_dispense": true])
    let stranger = AuthenticatedCaller(caller: Caller(try #require(Principal("a/token/desk"))), rules: AccessRules())
    #expect(await menu(for: stranger)["refused"]?.array?.count == 4)
  }

  @Test("Readiness and the board name a false seal and full disks, and the server is ready while any nation works")
  func troubles() async throws {
    let troubles = NationHealthCheck(cluster: nations.store.context)
    func readiness() async throws -> String {
      let response = try await troubles.readiness().response
      return "\(response.status.code) \(String(decoding: response.body, as: UTF8.self))"
    }
    func banner(of nation: Nation) async throws -> String? {
      var view = BoardSnapshot()
      await view.refresh(Service(nation, "RT4")!, from: nations.store.context)
      await view.addTrouble(of: nation, from: troubles)
      return try JSONValue(parsing: Array(view.event(for: nil).dropFirst("data: ".count)))["trouble"]?.string
    }
    // Let the server see all four valid key fingerprints before one is overwritten.
    for nation in Nation.allCases { _ = try await nations.open(at: nation) }
    #expect(try await readiness() == "200 ready\n")

    try await nations.keyspaces[.wales]?.put(
      "meta/index-keys", "9434765919", options: WriteOptions(includingReserved: true))
    troubles.note(lackOfRoom: ["scotland": "the disks are full"])
    let text = try await readiness()
    #expect(text.hasPrefix("200 ready\noperations fail in 'scotland': the disks are full\n"))
    #expect(
      text.contains("operations fail in 'wales': the key fingerprint of 'wales' is invalid")
        && !text.contains("9434765919"))
    #expect(try await banner(of: .wales)?.contains("seal --replace --nation wales") == true)
    #expect(try await banner(of: .scotland) == "Operations fail in scotland: the disks are full.")
    #expect(try await banner(of: .england) == nil)

    for nation in [Nation.england, .northernIreland] { nations.silence(nation) }
    #expect(try await readiness().hasPrefix("200 ready\n'england' does not answer\n"))
    nations.silence(.scotland)
    #expect(try await readiness().hasPrefix("503 not ready: no nation is available\n"))
  }

  @Test("A second DELETE still tells of orders that may stand")
  func deletedTwice() async throws {
    let call = try await nations.open(at: .england)
    nations.silence(.wales)
    for _ in 0..<2 { #expect(try await nations.send(.delete, "Encounter/\(call)").text.contains("not-withdrawn")) }
  }

  @Test("Resources cannot bring a request over a border, references that lead nowhere, or endless lookups")
  func hostile() async throws {
    let patient = try #require(try await nations.send(.post, "Patient", Sample.patient("9434765919")).json?.name)
    let intent: JSONValue = [["url": "https://quartet.example/StructureDefinition/intent", "valueString": "merge"]]
    #expect(try await nations.send(.post, "Patient", ["resourceType": "Patient", "extension": intent]).status == 422)
    let subject: JSONValue = [
      "reference": .string(patient), "identifier": ["assigner": ["reference": "Encounter/none"]],
    ]
    #expect(
      try await nations.send(.post, "Observation", Sample.observation(of: patient).with("subject", subject)).status
        >= 400)
    let many = JSONValue.array((0..<200).map { ["reference": .string("Observation/\($0)")] })
    #expect(
      try await nations.send(.post, "Observation", Sample.observation(of: patient).with("derivedFrom", many)).verdict
        == "422 too-much")
    let numbers = try ["9434765870", "9434765919"].compactMap { try Sample.patient($0)["identifier"]?[0] }
    let both = try Sample.patient("9434765870").with("identifier", .array(numbers))
    #expect(try await nations.send(.post, "Patient?identifier=\(Sample.nhs)|9434765870", both).status == 409)
  }

  @Test(
    "An encounter keeps the start that it was given, a repeat caller's rank is raised, and a condition can be in error")
  func kept() async throws {
    let patient = try #require(try await nations.send(.post, "Patient", Sample.patient("9434765919")).json?.name)
    let rank: JSONValue = ["coding": [["system": .string(Vocabulary.rank), "code": "7"]]]
    let call = Sample.encounter.with("status", "arrived").with("subject", ["reference": .string(patient)]).with(
      "priority", rank)
    var last: JSONValue?
    for hour in 1...3 {
      last = try await nations.send(
        .post, "Encounter", call.with("period", ["start": .string("2026-01-10T0\(hour):00:00Z")])
      ).json
    }
    #expect(last?["period"]?["start"]?.string?.hasPrefix("2026-01-10T03:00:00") == true)
    #expect(last?["priority"]?["coding"]?.array?.contains { $0["code"] == "5" } == true)
    let wrong: JSONValue = ["coding": [["code": "entered-in-error"]]]
    let condition: JSONValue = [
      "resourceType": "Condition", "subject": ["reference": .string(patient)], "verificationStatus": wrong,
    ]
    let name = try #require(try await nations.send(.post, "Condition", condition).json?.name)
    #expect(try await nations.send(.get, name).status == 410)
  }

  @Test("A row that an older program has left behind does not end a list early")
  func outdatedRow() async throws {
    for _ in 0..<3 { _ = try await nations.open(at: .wales) }
    let wales = try #require(nations.keyspaces[.wales])
    let first = try #require(wales.rows.first { $0.key.bytes.starts(with: "q/enc/".utf8) })
    let outdated = Key(first.key.bytes.dropLast(26) + Array(String(repeating: "2", count: 26).utf8))
    wales.damage([.put(key: outdated, value: "{}", wantsPrevious: false)])
    #expect(try await nations.store.openEncounters(at: Service(.wales, "RT4")!, limit: 3).count == 3)
  }

  @Test("Watches over HTTP hold a bounded number of bytes together")
  func metered() async throws {
    let (keyspace, admission) = (MemoryKeyspace("wales"), Admission(requestsMax: 9, bytesMax: 6_000))
    let before = try await keyspace.put("a", "").revision
    try await keyspace.put("k", [UInt8](repeating: 1, count: 1_000))
    let sources = try (0..<2).map { _ in MeteredSource(keyspace, try #require(admission.enter(bytes: 0))) }
    var watches = sources.map { $0.watch("k", after: before).makeAsyncIterator() }
    #expect(try await watches[0].next()?.changes.count == 1)
    await #expect(throws: QuartetError.self) { try await watches[1].next() }
    for source in sources { source.release() }
    #expect(admission.load.bytes == 0)
  }
}
