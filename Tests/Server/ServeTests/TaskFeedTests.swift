import QuartetBase
import QuartetClient
import QuartetEncounters
import QuartetHTTP
import QuartetJSON
import QuartetModel
import QuartetRights
import QuartetTestSupport
import QuartetTesting
import Testing

@testable import QuartetServe
@testable import QuartetServerSupport

@Suite("Following a queue, and searching beside a silent nation")
struct TaskFeedTests {
  private let keyspaces = Nation.allCases.map { MemoryKeyspace("\($0)") }
  private let service = Service(.england, "RX6")!

  private var store: EncounterStore<MemoryKeyspace> { EncounterStore { keyspaces[Int($0.rawValue) - 1] } }
  private var caller: FHIRCaller { get throws { try .with(role: "records", on: store.context) } }

  private struct Event {
    var name: String?
    var id: String?
    var bundle: JSONValue = [:]

    /// The kind of change that the feed reports for each task and included resource, by resource name.
    var changes: [String: String] {
      var changes: [String: String] = [:]
      for entry in bundle.elements("entry") {
        guard let name = entry["resource"]?.name else { continue }
        changes[name] = entry["search"]?["extension"]?[0]?["valueCode"]?.string
      }
      return changes
    }
  }

  private func silence(_ nation: Nation, _ isSilent: Bool = true) {
    keyspaces[Int(nation.rawValue) - 1].intercept { _ in isSilent ? .refused : .normal }
  }

  private func feed(after id: String? = nil, pass: AuthenticatedCaller? = nil) async throws -> TaskFeed {
    var request = HTTPRequest(method: .get, path: "/", query: "dispatch-queue=england/RX6&_include=Task:location")
    if let id { request.headers.set("last-event-id", id) }
    return try await TaskFeed(
      RequestContext(request: request, pass: pass, base: "", cluster: store.context, timeout: .seconds(60)))
  }

  private func next(_ feed: inout TaskFeed, as pass: AuthenticatedCaller? = nil) async throws -> Event {
    var view = BoardSnapshot()
    await view.refresh(service, from: store.context)
    let lines = String(decoding: try await feed.event(for: view, as: pass), as: UTF8.self).split(separator: "\n")
    func field(_ name: String) -> String? {
      lines.first { $0.hasPrefix("\(name): ") }.map { String($0.dropFirst(name.count + 2)) }
    }
    return Event(name: field("event"), id: field("id"), bundle: try JSONValue(parsing: field("data") ?? "{}"))
  }

  private func welshCall() async throws -> String {
    let asking = Sample.ambulance("red").with("service", "wales/RT4").with("location", R4.Location("Offa's Dyke").json)
    let task = try await caller.does("\(caller.open(at: "wales/RT4"))/$requestAmbulance", asking).reference("task")
    return try await caller.does("\(task)/$mutualAid", ["service": "england/RX6", "reason": "nearer"]).reference(
      "resource")
  }

  @Test("A feed gives the queue and then its changes, and another goes on from any of its ids")
  func resuming() async throws {
    let (kept, ended) = (try await caller.requestAmbulance("C3"), try await caller.requestAmbulance())
    var first = try await feed()
    let whole = try await next(&first)
    #expect(whole.name == "queue" && whole.changes == [kept: "entered", ended: "entered"])
    #expect(whole.bundle.text().contains("by the bandstand"))
    let quiet = try await next(&first)
    #expect(quiet.name == "heartbeat" && quiet.id == whole.id)
    #expect(quiet.bundle == ["resourceType": "Bundle", "type": "searchset"])
    let new = try await caller.requestAmbulance("C1")
    try await caller.does("\(kept)/$upgradePriority", ["priority": "C2", "reason": "worse"])
    try await caller.does("\(ended)/$standDown", ["reason": "a hoax"])
    var resumed = try await feed(after: whole.id)
    for event in [try await next(&first), try await next(&resumed)] {
      #expect(event.name == "change" && event.changes == [new: "entered", kept: "changed", ended: "left"])
    }
    try await keyspaces[0].compact(keyspaces[0].get("k").revision)
    for id in [whole.id, "dispatch/england/RX6@999999", "dispatch/england/RX7@1", "nonsense"] {
      var lost = try await feed(after: id)
      let event = try await next(&lost)
      #expect(event.name == "queue" && event.changes == [new: "entered", kept: "entered"])
    }
  }

  @Test("A server that lags behind its caller sends heartbeats that keep the caller's position")
  func lagging() async throws {
    _ = try await caller.requestAmbulance()
    var earlier = BoardSnapshot()
    await earlier.refresh(service, from: store.context)
    _ = try await caller.requestAmbulance()
    var feed = try await feed()
    let id = try #require(try await next(&feed).id)
    let text = String(decoding: try await feed.event(for: earlier, as: nil), as: UTF8.self)
    #expect(text.hasPrefix("event: heartbeat\nid: \(id)\ndata: {"))
  }

  @Test("A feed tells of a call whose place is in a silent nation, says when it is behind, and ends with its rights")
  func troubles() async throws {
    var feed = try await feed()
    _ = try await next(&feed)
    let task = try await welshCall()
    silence(.wales)
    let event = try await next(&feed)
    #expect(event.changes == [task: "entered"] && event.bundle.text().contains("'wales' does not answer"))
    silence(.england)
    let behind = try await next(&feed)
    #expect(behind.name == "behind" && behind.id == nil)
    silence(.england, false)
    #expect(try await next(&feed).name == "change")
    let nobody = AuthenticatedCaller(
      caller: Caller(try #require(Principal("a/token/desk"))),
      rules: AccessRules(grants: ["a/token/other": ["dispatch"]]))
    await #expect(throws: Problem.self) { _ = try await next(&feed, as: nobody) }
    await #expect(throws: Problem.self) { _ = try await self.feed(pass: nobody) }
  }

  @Test("A search includes a task's request and its present place, but no earlier one")
  func includes() async throws {
    let encounter = try await caller.open()
    for place in ["Mill Lane", "Canal Walk"] {
      try await caller.does(
        "\(encounter)/$requestAmbulance", Sample.ambulance("C2").with("location", R4.Location(place).json))
    }
    let query = "Task?dispatch-queue=england/RX6&_include="
    let bundle = try await caller.get(query + "Task:focus&_include:iterate=ServiceRequest:location")
    #expect(bundle.entries.map { $0.prefix { $0 != "/" } } == ["Task", "ServiceRequest", "Location"])
    #expect(bundle["total"] == 1 && bundle["entry"]?[2]?["resource"]?["description"] == "Canal Walk")
    #expect(try await caller.find(query + "*").count == 5)
    #expect(try await caller.send("GET", query + "Task:owner").text.contains("Task:location"))
  }

  @Test("A partial search names the silent nation, and its pages keep still when that nation returns")
  func partialSearch() async throws {
    let patient = try await caller.create(Sample.patient("9434765919"))
    var encounters: [String] = []
    for service in ["england/X26", "england/X26", "wales/RT4"] {
      let opening = Sample.opening(at: service).with("newPatient", nil).with("patient", .string(patient))
      encounters.append(try await caller.does("Encounter/$openEncounter", opening).reference("encounter"))
    }
    let welsh = try await caller.does("Encounter/$openEncounter", Sample.opening(at: "wales/RT4")).reference("patient")
    silence(.wales)
    for query in [
      "Patient?identifier=9434765919", "Encounter?patient=\(patient)", "AllergyIntolerance?patient=\(patient)",
      "\(patient)/$everything?_count=9", "AllergyIntolerance?patient=\(welsh)",
    ] {
      let refusal = try await caller.send("GET", query)
      #expect(refusal.status == 503 && refusal.text.contains("_partial=true"), "\(query)")
      let issues = try await caller.get(query + "&_partial=true").elements("entry").last?["resource"]?["issue"]
      #expect(issues?.array?.map { $0["diagnostics"] } == ["wales"], "\(query)")
    }
    #expect(try await caller.send("GET", "\(welsh)/$everything?_partial=true").status == 503)
    let page = try await caller.get("Encounter?patient=\(patient)&_count=1&_partial=true")
    silence(.wales, false)
    let rest = try await caller.get(String(#require(page.nextLink).dropFirst()))
    #expect(Set(page.entries + rest.entries) == Set(encounters.prefix(2)) && rest.nextLink == nil)
  }
}
