import QuartetBase
import QuartetClient
import QuartetEncounters
import QuartetHTTP
import QuartetJSON
import QuartetNetwork
import QuartetRights
import QuartetTesting
import Testing

@testable import QuartetServe
@testable import QuartetServerSupport

@Suite("What the board is told of its calls")
struct BoardTests {
  private let keyspaces = Nation.allCases.map { MemoryKeyspace("\($0)") }
  private let service = Service(.england, "RX6")!
  private let request = Request(
    by: Agent(user: "u", role: "", organisation: "", software: "s"), at: Instant("2026-01-10T09:30:00Z")!)

  private var store: EncounterStore<MemoryKeyspace> { EncounterStore { keyspaces[Int($0.rawValue) - 1] } }
  private var handler: FHIRCaller { get throws { try .with(role: "records", on: store.context) } }

  /// Returns the permissions of a caller with this role. The test role `radio` is a dispatcher who may not read
  /// encounters, and `english` is one who is limited to England.
  private func pass(_ role: String) throws -> AuthenticatedCaller {
    let rights = try #require(Role.builtIn.first { $0.name == "dispatch" }).rights
    let radio = Role("radio", rights.filter { !"\($0)".contains("Encounter/") })
    let english = Role("english", rights.map { Right($0.access, in: "england", $0.prefix) })
    let rules = AccessRules(grants: ["a/token/desk": [role]], roles: [radio, english])
    return AuthenticatedCaller(caller: Caller(try #require(Principal("a/token/desk"))), rules: rules)
  }

  private func silence(_ nation: Nation) { keyspaces[Int(nation.rawValue) - 1].intercept { _ in .refused } }

  /// Returns the id of the call's task.
  private func call(for patient: String? = nil, place: String = "by the bandstand") async throws -> ResourceID {
    var opening = Sample.opening().with("encounter", Sample.encounter.with("reasonCode", [["text": "Chest pain"]]))
    if let patient { opening = opening.with("newPatient", nil).with("patient", .string(patient)) }
    let encounter = try await handler.does("Encounter/$openEncounter", opening).reference("encounter")
    let asking = Sample.ambulance("C2").with("location", R4.Location(place).json)
    let task = try await handler.does("\(encounter)/$requestAmbulance", asking).reference("task")
    return try #require(ResourceID(String(task.dropFirst("Task/".count))))
  }

  private func details(of task: ResourceID, as role: String = "dispatch") async throws -> JSONValue {
    let call = RequestContext(
      request: HTTPRequest(method: .get, path: "/board/call"), pass: try pass(role), base: "", cluster: store.context,
      timeout: .seconds(60))
    return try await CallDetailsBuilder(call).json(of: task, near: .england)
  }

  private func event(as role: String = "dispatch", of service: Service? = nil) async throws -> JSONValue {
    var view = BoardSnapshot()
    await view.refresh(service ?? self.service, from: store.context)
    return try JSONValue(parsing: Array(view.event(for: try pass(role)).dropFirst("data: ".count)))
  }

  @Test("A hand-over that was left half done holds its task for a minute only", arguments: [0, 3_600])
  func abandonedHandOver(age: Int64) async throws {
    var moving = request
    moving.at = try #require(Instant(milliseconds: Clock.wall().milliseconds - age * 1_000))
    let aid = MutualAid(try await call(), to: try #require(Service(.wales, "RT4")), reason: "nearer")
    silence(.wales)
    await #expect(throws: EncounterError.self) { try await store.mutualAid(aid, as: moving) }
    #expect(try await store.dispatchQueue(of: service).map(\.isBeingHandedOver) == [true])
    #expect(try await event()["tasks"]?[0]?["handed_over"] == .bool(age == 0))
  }

  @Test("The first snapshot lists the calls with nothing waiting, a stood-down one first, in pages")
  func otherCalls() async throws {
    let own = try #require(Service(.england, "X26"))
    let (_, stoodDown) = (try await call(), try await call())
    for _ in 0..<OtherCalls.pageLength { try await handler.does("Encounter/$openEncounter", Sample.opening()) }
    try await handler.does("Task/\(stoodDown)/$standDown", ["reason": "111 to ring back"])
    let (reader, (changes, waker)) = (OtherCallsReader(of: own), AsyncStream<Void>.makeStream())
    let reading = Task { [store] in await reader.keepReading(from: store.context, waking: waker) { [1, 2] } }
    defer { reading.cancel() }
    for await _ in changes { break }
    let calls = await reader.latest(besides: OtherCalls.Queued())
    let all = Set(calls.rows?.map(\.call.encounter.text) ?? [])
    #expect(await reader.latest(besides: OtherCalls.Queued(callbacks: all)).rows?.map(\.state) == [.stoodDown])
    #expect(await reader.latest(besides: OtherCalls.Queued(ambulances: all)).rows == [])
    func page(_ number: Int, as role: String = "dispatch", hiding hidden: Set<String> = []) throws -> JSONValue {
      calls.json(page: number, for: try pass(role), hiding: hidden)
    }
    let first = try #require(try page(1)["list"]?[0])
    #expect(first["state"] == "stood-down" && first["complaint"] == "Chest pain")
    #expect(try page(2).elements("list").map { $0["state"] } == ["nothing-waiting", "with-service"])
    #expect(try page(2)["list"]?[1]?["tasks"]?[0]?["service"] == "england/RX6")
    #expect(try page(9)["page"] == 2 && page(2)["latest_stood_down"] == [.string(stoodDown.text)])
    #expect(try !page(1, as: "radio").text().contains("Chest") && page(1, as: "booking") == ["missing": "withheld"])
    let id = try #require(first["encounter"]?.string)
    #expect(try !page(1, hiding: [id]).text().contains("Chest"))

    let context = RequestContext(
      request: HTTPRequest(method: .get, path: "/board/call"), pass: try pass("dispatch"), base: "",
      cluster: store.context,
      timeout: .seconds(60))
    let details = try await CallDetailsBuilder(context).json(
      of: #require(ResourceID(id)), type: "Encounter", near: .england)
    #expect(details["complaint"] == ["text": "Chest pain"] && details["place"]?["lines"] == ["by the bandstand"])
  }

  private func allergic(_ patient: JSONValue) async throws -> String {
    let name = try await handler.create(patient)
    _ = try await handler.create([
      "resourceType": "AllergyIntolerance", "patient": ["reference": .string(name)], "code": ["text": "penicillin"],
    ])
    return name
  }

  @Test("A call opens with its whole place, its complaint, the patient, the allergies and its history")
  func wholeCall() async throws {
    let way = String(repeating: "past the barn, ", count: 40) + "the blue door"
    let task = try await call(for: allergic(Sample.patient("9434765919")), place: way)
    try await handler.does("Task/\(task)/$upgradePriority", ["priority": "C1", "reason": "not breathing"])
    let details = try await details(of: task)
    #expect(details["place"]?["lines"]?.array?.last == .string(way))
    #expect(details["complaint"] == ["text": "Chest pain"])
    #expect(details["patient"]?["name"]?.string?.contains("Okafor") == true)
    #expect(details["allergies"]?["active"]?.text().contains("penicillin") == true)
    #expect(details["history"]?["versions"]?.array?.map { $0["priority"] } == ["C2", "C1"])
  }

  @Test("A restricted patient's details do not leave the server, but the place and the allergies do")
  func restricted() async throws {
    let label: JSONValue = ["system": "http://terminology.hl7.org/CodeSystem/v3-Confidentiality", "code": "R"]
    let patient = try await allergic(Sample.patient("9434765919").with("meta", ["security": [label]]))
    let task = try await call(for: patient)
    try await handler.does("Task/\(task)/$upgradePriority", ["priority": "C1", "reason": "Mrs Okafor is worse"])
    let details = try await details(of: task)
    #expect(details["patient"] == ["missing": "restricted"] && details["allergies"]?["active"] == ["penicillin"])
    for secret in ["Okafor", "9434765919", "1961"] { #expect(!details.text().contains(secret)) }
    #expect(details["place"]?["lines"] == ["by the bandstand"])
  }

  @Test("What a role may not read is marked as withheld, and is not in the lists that all desks share")
  func withheld() async throws {
    let task = try await call(for: allergic(Sample.patient("9434765919")))
    let details = try await details(of: task, as: "radio")
    for part in ["complaint", "patient", "allergies"] { #expect(details[part] == ["missing": "withheld"]) }
    #expect(details["place"]?["lines"] == ["by the bandstand"])
    let lists = try await event(as: "radio")
    #expect(lists.elements("tasks").count == 1 && lists["complaints"]?[task.text] == JSONValue.null)
    #expect(!lists.text().contains("Chest"))
    #expect(try await event()["complaints"]?[task.text] == "Chest pain")
  }

  @Test("A silent nation makes the allergies unchecked, and the rest of the call is still shown")
  func silentNation() async throws {
    let task = try await call(for: handler.create(Sample.patient("9434765919")))
    #expect(try await details(of: task)["allergies"]?["status"] == "nothing-recorded")
    silence(.wales)
    let details = try await details(of: task)
    #expect(details["allergies"]?["unchecked"]?.text().contains("wales") == true)
    // The silent nation has no stale copy here, so a restriction cannot be ruled out.
    #expect(details["patient"] == ["missing": "unchecked"] && details["place"]?["lines"] == ["by the bandstand"])
  }

  @Test("A call of a merged record shows the record that stands for the person")
  func merged() async throws {
    let duplicate = try await handler.create(["resourceType": "Patient", "active": true])
    let task = try await call(for: duplicate)
    let survivor = try await allergic(Sample.patient("9434765919").with("deceasedBoolean", true))
    let ids = try [duplicate, survivor].map { try #require(ResourceID(String($0.dropFirst("Patient/".count)))) }
    _ = try await store.merge(MergePatients(ids[0], into: ids[1]), as: request)
    let details = try await details(of: task)
    #expect(details["patient"]?["number"] == "9434765919" && details["alerts"] == ["deceased"])
    #expect(details["allergies"]?["active"]?.array?.count == 1)
  }

  @Test("A record that has the number under another name makes the allergies doubtful, not empty")
  func rivalRecord() async throws {
    let nickname = try Sample.patient("9434765919").with("birthDate", "1961-02-04")
      .with("identifier", [["system": "https://fhir.nhs.uk/Id/nhs-number", "value": "9434765919"]])
    _ = try await allergic(Sample.patient("9434765919"))
    let details = try await details(of: call(for: handler.create(nickname)))
    #expect(details["allergies"]?["active"] == [])
    #expect(details["candidates"]?.array?.isEmpty == false)
  }

  @Test("An active flag is an alert, and one that has ended is none")
  func flags() async throws {
    let patient = try await handler.create(Sample.patient("9434765919"))
    let flags = [("active", "Large dog"), ("inactive", "Broken lift")].map { status, text -> JSONValue in
      [
        "resourceType": "Flag", "id": .string(status), "status": .string(status), "code": ["text": .string(text)],
        "subject": ["reference": .string(patient)],
      ]
    }
    _ = try await store.perform(StoreResources(at: .england, flags), as: request)
    #expect(try await details(of: call(for: patient))["flags"] == ["Large dog"])
  }

  @Test(
    "The caller's number stays when the call is linked to a patient of another nation, and an old number is not shown")
  func linkedCall() async throws {
    let caller: JSONValue = ["resourceType": "Patient", "telecom": [["system": "phone", "value": "07700 900123"]]]
    let encounter = try await handler.does("Encounter/$openEncounter", Sample.opening().with("newPatient", caller))
      .reference("encounter")
    let task = try await handler.does("\(encounter)/$requestAmbulance", Sample.ambulance("C2")).reference("task")
    let old: JSONValue = ["use": "old", "system": "https://fhir.nhs.uk/Id/nhs-number", "value": "9434765870"]
    let known = try Sample.patient("9434765919")
    let patient = try await handler.does(
      "Patient/$registerPatient",
      ["nation": "wales", "patient": known.with("identifier", .array([old] + known.elements("identifier")))]
    ).reference("resource")
    try await handler.does("\(encounter)/$linkPatient", ["patient": .string(patient)])
    let details = try await details(of: #require(ResourceID(String(task.dropFirst("Task/".count)))))
    #expect(details["patient"]?["phones"]?.text().contains("07700 900123") == true)
    #expect(details["patient"]?["number"] == "9434765919")
  }

  @Test("A call from over a border does not shut out a desk of one nation. Only its texts are withheld")
  func deskOfOneNation() async throws {
    let own = try await call()
    let opening = Sample.opening().with("service", "wales/RT4")
      .with("encounter", Sample.encounter.with("reasonCode", [["text": "Fall"]]))
    let encounter = try await handler.does("Encounter/$openEncounter", opening).reference("encounter")
    let asking = Sample.ambulance("red").with("service", "wales/RT4").with("location", R4.Location("Offa's Dyke").json)
    let task = try await handler.does("\(encounter)/$requestAmbulance", asking).reference("task")
    try await handler.does("\(task)/$mutualAid", ["service": "england/RX6", "reason": "nearer"])
    #expect(try await event().text().contains("Offa"))
    let lists = try await event(as: "english")
    #expect(lists.elements("tasks").map { $0["place"]?.string ?? "" } == ["", "by the bandstand"])
    #expect(lists.elements("tasks").first?["is_place_withheld"] == true)
    #expect(lists["complaints"]?[own.text] == "Chest pain" && !lists.text().contains("Fall"))
  }

  @Test("The lists hold more than 200 calls, each with its place and complaint")
  func longQueue() async throws {
    for number in 0..<210 { _ = try await call(place: "\(number) Mill Lane") }
    let event = try await event()
    #expect(Set(event.elements("tasks").compactMap { $0["place"]?.string }).count == 210)
    #expect(event["complaints"]?.members?.count { $0.value == "Chest pain" } == 210)
  }

  @Test("A service that never had a call is told from one whose queue is empty")
  func unknownService() async throws {
    let task = try await call()
    try await handler.does("Task/\(task)/$standDown", ["reason": "a hoax"])
    #expect(try await event()["is_unknown"] == false)
    #expect(try await event(of: Service(.england, "TYPO9"))["is_unknown"] == true)
  }
}
