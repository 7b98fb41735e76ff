import QuartetBase
import QuartetClient
import QuartetEncounters
import QuartetHTTP
import QuartetIdentifiers
import QuartetJSON
import QuartetModel
import QuartetRights
import QuartetTestSupport
import QuartetTesting
import QuartetWire
import Synchronization
import Testing

@testable import QuartetServe
@testable import QuartetServerSupport

/// A keyspace whose reads can be delayed. Unless it is partitioned (`isAway`), they complete once a stale read is also
/// requested.
private final class LateKeyspace: KeyValueStore {
  private let keyspace: MemoryKeyspace
  private let isAway: Bool
  private let isAnswering: Atomic<Bool>

  init(_ keyspace: MemoryKeyspace, isLate: Bool, isAway: Bool) {
    self.keyspace = keyspace
    self.isAway = isLate && isAway
    isAnswering = Atomic(!isLate)
  }

  var name: String { keyspace.name }

  func read(_ query: ReadRequest.Query, options: ReadOptions) async throws(QuartetError) -> Reply<ReadResult.Value> {
    while !isAnswering.load(ordering: .relaxed) {
      guard (try? await Task.sleep(nanoseconds: 5_000_000)) != nil else {
        throw QuartetError(code: .cancelled, outcome: .notApplied, message: "cancelled")
      }
    }
    return try await keyspace.read(query, options: options)
  }

  func readStale(_ query: ReadRequest.Query, within bound: StaleBound, options: ReadOptions)
    async throws(QuartetError) -> StaleReply<ReadResult.Value>
  {
    let age: Interval = isAway ? .seconds(5) : .zero
    guard age <= bound.maxAge else { throw QuartetError(code: .tooStale, outcome: .notApplied, message: "too old") }
    isAnswering.store(!isAway, ordering: .relaxed)
    let reply = try await keyspace.read(query, options: options)
    return StaleReply(reply.value, origin: reply.origin, age: age)
  }

  func write(_ command: CommandBody, options: WriteOptions) async throws(QuartetError) -> Reply<CommandResult> {
    try await keyspace.write(command, options: options)
  }
}

@Suite("The FHIR server while Wales answers late or is away", .hangLimit)
struct ServeAbsenceTests {
  private let keyspaces = Dictionary(uniqueKeysWithValues: Nation.allCases.map { ($0, MemoryKeyspace("\($0)")) })
  private let search = "identifier=9434765919"
  private let visitor: ResourceID

  init() async throws {
    let registering = RegisterPatient(at: .wales, R4.Patient(try PatientNumber("9434765919"), isVerified: true))
    let store = EncounterStore { [keyspaces] in keyspaces[$0]! }
    visitor = try await store.perform(registering, as: EncounterLab.request()).result.id
  }

  private func answer(_ request: HTTPRequest, isAway: Bool) async -> (status: Int, text: String) {
    let store = EncounterStore { [keyspaces] in LateKeyspace(keyspaces[$0]!, isLate: $0 == .wales, isAway: isAway) }
    let call = RequestContext(request: request, pass: nil, base: "", cluster: store.context, timeout: .seconds(10))
    let response: HTTPResponse
    do { response = try await call.answer(request.pathSegments ?? []) } catch {
      response = Problem(error).response(to: request)
    }
    return (Int(response.status.code), String(decoding: response.body, as: UTF8.self))
  }

  @Test("A sender's own ids in England do not wait for Wales")
  func ownIDs() async throws {
    let resources: [JSONValue] = try [
      Sample.patient("9434765870").with("identifier", nil), Sample.observation(of: "Patient/1"),
    ]
    for resource in resources.map({ $0.with("id", "1") }) {
      let path = "/\(resource.name ?? "")"
      let put = HTTPRequest(
        method: .put, path: path, headers: ["content-type": "application/json"], body: resource.serialized())
      for (request, status) in [(put, 201), (put, 200), (HTTPRequest(method: .get, path: path), 200)] {
        let answer = await answer(request, isAway: true)
        #expect(answer.status == status, "\(answer.text)")
      }
    }
  }

  @Test("A late answer is waited for")
  func late() async {
    let found = await answer(HTTPRequest(method: .get, path: "/Patient", query: search), isAway: false)
    #expect(found.status == 200 && found.text.contains(visitor.text), "\(found)")
  }

  @Test("A search does not wait for a nation that is away, and names the header that finds the patient")
  func away() async {
    var request = HTTPRequest(method: .get, path: "/Patient", query: search)
    let refused = await answer(request, isAway: true)
    #expect(refused.status == 503 && refused.text.contains("X-Max-Age-Ms"), "\(refused)")
    #expect(refused.text.contains("search again with '_partial=true'"), "\(refused)")
    request.headers.set("x-max-age-ms", "60000")
    let old = await answer(request, isAway: true)
    #expect(old.status == 200 && old.text.contains(visitor.text) && old.text.contains("stale"), "\(old)")
  }

  @Test("A later page, which is read as of the first, does not wait either")
  func laterPage() async throws {
    let moment = try await #require(keyspaces[.wales]).get("any").revision
    let store = EncounterStore { [keyspaces] in LateKeyspace(keyspaces[$0]!, isLate: $0 == .wales, isAway: true) }
    let snapshot = ReadSnapshot(pins: ["wales": moment])
    let refusal = await #expect(throws: Problem.self) {
      try await store.context.within(.seconds(10)).whole(at: snapshot) {
        try await $0.current([(R4.Patient.type, visitor)])
      }
    }
    #expect(refusal?.message.contains("'wales' does not answer") == true)
  }

  @Test("Every row of a long queue is marked during the cut, and none after it")
  func longQueue() async throws {
    let (whole, english) = (EncounterStore { [keyspaces] in keyspaces[$0]! }, try #require(Service(.england, "RX6")))
    let welsh = try #require(Service(.wales, "RT4"))
    for _ in 1...52 {
      let opening = OpenEncounter(at: welsh, for: .new(R4.Patient(unknown: nil)), R4.Encounter(.emergency))
      let asking = RequestAmbulance(
        for: try await whole.perform(opening, as: EncounterLab.request()).result.encounter.id, from: english,
        try #require(Priority(.england, "C1")), at: R4.Location("the quay"))
      try await whole.perform(asking, as: EncounterLab.request())
    }
    var view = BoardSnapshot()
    for isCut in [true, false, true] {
      let store = EncounterStore { [keyspaces] in
        LateKeyspace(keyspaces[$0]!, isLate: isCut && $0 == .wales, isAway: true)
      }
      await view.refresh(english, from: store.context)
      let lists = String(decoding: try view.event(for: nil), as: UTF8.self)
      #expect(lists.ranges(of: isCut ? "last known: the quay" : "\"the quay").count == 52)
    }
  }

  @Test("The board has the place and complaint of a task from there, for those who may read them")
  func taskFromWales() async throws {
    let (whole, english) = (EncounterStore { [keyspaces] in keyspaces[$0]! }, try #require(Service(.england, "RX6")))
    var encounter = R4.Encounter(.emergency)
    encounter.json.setMember("reasonCode", to: [["text": "Fall"]])
    let opening = OpenEncounter(at: try #require(Service(.wales, "RT4")), for: .patient(visitor), encounter)
    let asking = RequestAmbulance(
      for: try await whole.perform(opening, as: EncounterLab.request()).result.encounter.id, from: english,
      try #require(Priority(.england, "C1")), at: R4.Location("the quay"))
    let task = try #require(try await whole.perform(asking, as: EncounterLab.request()).result.task)
    let store = EncounterStore { [keyspaces] in LateKeyspace(keyspaces[$0]!, isLate: $0 == .wales, isAway: true) }
    var view = BoardSnapshot()
    await view.refresh(english, from: store.context)

    let rights = try #require(Role.builtIn.first { $0.name == "dispatch" }).rights
    let narrow = Role("english", rights.map { Right($0.access, in: "england", $0.prefix) })
    for role in ["dispatch", "english"] {
      let rules = AccessRules(grants: ["a/token/desk": [role]], roles: [narrow])
      let pass = AuthenticatedCaller(caller: Caller(try #require(Principal("a/token/desk"))), rules: rules)
      let lists = String(decoding: try view.event(for: pass), as: UTF8.self)
      let call = RequestContext(
        request: HTTPRequest(method: .get, path: "/board/call"), pass: pass, base: "", cluster: store.context,
        timeout: .seconds(10))
      let place = try await CallDetailsBuilder(call).json(of: task, near: .england)["place"]
      if role == "dispatch" {
        #expect(lists.contains("last known: the quay") && lists.contains("Fall"), "\(lists)")
        #expect(place == ["lines": ["last known: the quay"]])
      } else {
        #expect(!lists.contains("quay") && !lists.contains("Fall") && place == ["missing": "withheld"])
      }
    }
  }

  @Test("A conditional create says that the record which it has found is an old copy")
  func conditionalCreate() async throws {
    let patient = R4.Patient(try PatientNumber("9434765919"), isVerified: true)
    let request = HTTPRequest(
      method: .post, path: "/Patient",
      headers: ["content-type": "application/json", "if-none-exist": search, "prefer": "return=OperationOutcome"],
      body: patient.json.serialized())
    let found = await answer(request, isAway: true)
    #expect(found.status == 200 && found.text.contains("unchecked"), "\(found)")
  }

  @Test("A call is opened for a visitor by the number, with a warning")
  func opening() async {
    let encounter: JSONValue = [
      "resourceType": "Encounter", "status": "in-progress",
      "class": ["system": "http://terminology.hl7.org/CodeSystem/v3-ActCode", "code": "EMER"],
    ]
    let number: JSONValue = ["system": "https://fhir.nhs.uk/Id/nhs-number", "value": "9434765919"]
    let parameters: JSONValue = [
      "resourceType": "Parameters",
      "parameter": [
        ["name": "service", "valueString": "england/X26"], ["name": "encounter", "resource": encounter],
        ["name": "patient", "valueReference": ["identifier": number]],
      ],
    ]
    let request = HTTPRequest(
      method: .post, path: "/Encounter/$openEncounter",
      headers: ["content-type": "application/json", "x-request-id": "\(Identifier.random())"],
      body: parameters.serialized())
    let opened = await answer(request, isAway: true)
    #expect(opened.status < 300 && opened.text.contains(visitor.text) && opened.text.contains("unchecked"), "\(opened)")
  }
}
