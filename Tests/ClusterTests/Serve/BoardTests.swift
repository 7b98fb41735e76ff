import QuartetBase
import QuartetClient
import QuartetEncounters
import QuartetHTTP
import QuartetJSON
import QuartetRights
import QuartetTesting
import Testing

@testable import QuartetServe

@Suite("What the board is told of its calls")
struct BoardTests {
  private let keyspaces = Nation.allCases.map { MemoryKeyspace("\($0)") }
  private let service = Service(.england, "RX6")!
  private let request = Request(
    by: Agent(user: "u", role: "", organisation: "", software: "s"), at: Instant("2026-01-10T09:30:00Z")!)

  private var store: EncounterStore<MemoryKeyspace> { EncounterStore { keyspaces[Int($0.rawValue) - 1] } }
  private var handler: FHIRCaller { get throws { try .with(role: "records", on: store.erased) } }

  /// The role `radio` is that of a dispatcher who may not read encounters.
  private func pass(_ role: String) throws -> Pass {
    let rights = try #require(Role.builtIn.first { $0.name == "dispatch" }).rights
    let radio = Role("radio", rights.filter { !"\($0)".contains("Encounter/") })
    let rules = AccessRules(grants: ["a/token/desk": [role]], roles: [radio])
    return Pass(caller: Caller(try #require(Principal("a/token/desk"))), rules: rules)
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
    let call = Call(
      request: HTTPRequest(method: .get, path: "/board/call"), pass: try pass(role), base: "", cluster: store.erased,
      timeout: .seconds(60))
    return try await CallDetails(call).json(of: task, near: .england)
  }

  private func event(as role: String = "dispatch", of service: Service? = nil) async throws -> JSONValue {
    var view = BoardView()
    await view.refresh(service ?? self.service, from: store)
    return try JSONValue(parsing: Array(view.event(for: try pass(role)).dropFirst("data: ".count)))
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

  @Test("A restricted patient's details do not leave the server, but the place does")
  func restricted() async throws {
    let label: JSONValue = ["system": "http://terminology.hl7.org/CodeSystem/v3-Confidentiality", "code": "R"]
    let patient = try await allergic(Sample.patient("9434765919").with("meta", ["security": [label]]))
    let details = try await details(of: call(for: patient))
    #expect(details["patient"] == ["missing": "restricted"] && details["allergies"] == ["missing": "restricted"])
    for secret in ["Okafor", "9434765919", "1961", "penicillin"] { #expect(!details.text().contains(secret)) }
    #expect(details["place"]?["lines"] == ["by the bandstand"])
  }

  @Test("What a role may not read is marked as withheld, and is not in the lists that all desks share")
  func withheld() async throws {
    let task = try await call(for: allergic(Sample.patient("9434765919")))
    let details = try await details(of: task, as: "radio")
    for part in ["complaint", "patient", "allergies"] { #expect(details[part] == ["missing": "withheld"]) }
    #expect(details["place"]?["lines"] == ["by the bandstand"])
    let lists = try await event(as: "radio")
    #expect(
      lists.elements("tasks").count == 1 && lists["complaints"]?.members == nil && !lists.text().contains("Chest"))
    #expect(try await event()["complaints"]?[task.text] == "Chest pain")
  }

  @Test("A silent nation makes the allergies unchecked, and the rest of the call is still shown")
  func silentNation() async throws {
    let task = try await call(for: handler.create(Sample.patient("9434765919")))
    #expect(try await details(of: task)["allergies"] == ["active": [], "unchecked": []])
    silence(.wales)
    let details = try await details(of: task)
    #expect(details["allergies"]?["unchecked"]?.text().contains("wales") == true)
    #expect(details["patient"]?["born"] == "1961-04-02")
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
