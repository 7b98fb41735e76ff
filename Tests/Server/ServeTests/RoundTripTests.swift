import Dispatch
import QuartetBase
import QuartetEncounters
import QuartetIdentifiers
import QuartetJSON
import QuartetTesting
import Synchronization
import Testing

@testable import QuartetServe
@testable import QuartetServerSupport

@Suite("Round trips in sequence between a FHIR server and the cluster")
struct RoundTripTests {
  private let keyspaces = Nation.allCases.map { MemoryKeyspace("\($0)") }

  private func newServer() throws -> FHIRCaller {
    var store = StoreContext(secrets: .encryptedDevelopment) { keyspaces[Int($0.rawValue) - 1] }
    // Partition detection sends further reads after a delay in real time.
    store.watchesAbsence = false
    return try FHIRCaller.with(role: "records", on: store, oversight: AccessRecorder(store))
  }

  private func rounds<Value>(of request: () async throws -> Value) async throws -> (Value, Int) {
    let network = RoundCounter()
    for keyspace in keyspaces {
      keyspace.intercept { _ in
        await network.roundTrip()
        return .normal
      }
    }
    defer { for keyspace in keyspaces { keyspace.intercept(nil) } }
    return (try await withTaskExecutorPreference(network, operation: request), network.rounds)
  }

  /// Takes one call from start to finish, and sends each request to the next of the servers.
  private func everydayRequests(number: String, unit: String, through servers: [FHIRCaller]) async throws
    -> [String: Int]
  {
    var (counts, turn): ([String: Int], Int) = ([:], 0)
    @discardableResult
    func send(_ name: String, _ path: String, _ values: JSONValue? = .none) async throws -> FHIRCaller.Answer {
      turn += 1
      let server = servers[turn % servers.count]
      let (answer, count) = try await rounds {
        if let values { try await server.call(path, values) } else { try await server.send("GET", path) }
      }
      try #require(answer.status == 200, "\(name): \(answer.text)")
      counts[name] = max(counts[name] ?? 0, count)
      return answer
    }
    let details: JSONValue = [
      "resourceType": "Patient",
      "identifier": [["system": "https://fhir.nhs.uk/Id/nhs-number", "value": .string(number)]],
      "name": [["family": .string("Test\(number)"), "given": ["Ada"]]],
      "birthDate": .string("19\(number.suffix(2))-04-12"),
    ]
    let taking: JSONValue = [
      "service": "england/X26", "details": details,
      "encounter": ["resourceType": "Encounter", "class": ["code": "EMER"]],
    ]
    let made = try await send("take a new patient's call", "Encounter/$takeCall", taking)
    let (call, patient) = (try made.reference("encounter"), try made.reference("patient"))
    try await send("find a patient by number", "Patient?identifier=\(number)")
    try await send(
      "record an allergy", "\(patient)/$recordAllergy",
      ["allergy": ["resourceType": "AllergyIntolerance", "code": ["text": "penicillin"]]])
    try await send("read the safety summary", "\(call)/$safetySummary")
    try await send(
      "triage", "\(call)/$setDisposition",
      [
        "disposition": ["system": "https://fhir.nhs.uk/CodeSystem/pathways-dx-codes", "code": "Dx012"],
        "priority": "C2",
      ])
    let task = try await send("request an ambulance", "\(call)/$requestAmbulance", Sample.ambulance("C2")).reference(
      "task")
    try await send("list the queue", "Task?dispatch-queue=england/RX6")
    try await send("amend the call", "\(call)/$amendEncounter", ["note": "the door is open"])
    try await send("claim", "\(task)/$claimTask", ["holder": "desk"])
    try await send("send a unit", "\(task)/$allocateUnit", ["lease": 1, "unit": .string(unit)])
    for status in ["mobile", "on-scene", "clear"] {
      try await send(
        "a unit's status", "\(task)/$updateUnitStatus", ["status": .string(status), "unit": .string(unit)])
    }
    let item: JSONValue = ["resourceType": "MedicationRequest", "medicationCodeableConcept": ["text": "Paracetamol"]]
    try await send(
      "prescribe", "\(call)/$issuePrescription", ["number": .string("999" + number), "form": "paper", "items": item])
    try await send("read the whole call", "\(call)/$everything")
    try await send("list a patient's calls", "Encounter?patient=\(patient)")
    try await send(
      "close", "\(call)/$closeEncounter",
      ["outcome": ["system": "http://snomed.info/sct", "code": "182992009"], "suppressed": "no practice"])
    try await send("take a known patient's call", "Encounter/$takeCall", taking)
    return counts
  }

  @Test(
    "Sixteen everyday requests take no more round trips than they are known to need", arguments: [(1, 38), (4, 50)])
  func everyday(serverCount: Int, limit: Int) async throws {
    let servers = try (0..<serverCount).map { _ in try newServer() }
    // A server's first requests also read the keys' fingerprint.
    for server in servers {
      _ = try await server.create(Sample.patient("9434765919").with("identifier", nil))
      _ = try await server.send("GET", "Patient?identifier=9434765919")
    }
    // A service's first two tasks also record that it has a queue.
    for (number, unit) in [("9990000018", "A1"), ("9990000034", "A2"), ("9990000042", "A3")] {
      _ = try await everydayRequests(number: number, unit: "england/RX6/\(unit)", through: servers)
    }
    let counts = try await everydayRequests(number: "9990000026", unit: "england/RX6/A4", through: servers)
    #expect(counts.count == 16 && counts.values.allSatisfy { $0 > 0 })
    #expect(counts.values.reduce(0, +) <= limit, "\(counts.sorted { $0.key < $1.key }.map { "\($0) \($1)" })")
  }

  @Test("A patient with 1,000 calls costs at most three times the round trips of one with five")
  func frequentCaller() async throws {
    let server = try newServer()
    let store = EncounterStore(secrets: .encryptedDevelopment) { keyspaces[Int($0.rawValue) - 1] }
    var counts: [[Int]] = []
    for (number, callCount) in [("9990000018", 5), ("9990000026", 1_000)] {
      let patient = try await server.create(Sample.patient(number).with("name", [["family": .string("Test\(number)")]]))
      let calls: [JSONValue] = (1..<callCount).map {
        Sample.encounter.with("id", .string("\(number)-\($0)")).with("status", "finished")
          .with("subject", ["reference": .string(patient)]).with("period", ["start": "2026-01-10T09:00:00Z"])
      }
      for start in stride(from: 0, to: calls.count, by: 20) {
        let agent = Agent(user: "import", role: "", organisation: "", software: "test")
        try await store.perform(
          StoreResources(at: .england, Array(calls[start...].prefix(20))),
          as: Request(by: agent, at: .now, deadline: .seconds(600)))
      }
      let opening = Sample.opening(at: "england/X26").with("newPatient", nil).with("patient", .string(patient))
      let call = try await server.does("Encounter/$openEncounter", opening).reference("encounter")
      let item: JSONValue = ["resourceType": "MedicationRequest", "medicationCodeableConcept": ["text": "Diazepam"]]
      let prescribing = try await rounds {
        try await server.does(
          "\(call)/$issuePrescription", ["number": .string(number), "form": "paper", "items": item])
      }
      let summary = try await rounds { try await server.get("\(call)/$safetySummary") }
      #expect(summary.0.text().contains("Diazepam") && !summary.0.text().contains("unread"))
      let list = try await rounds { try await server.get("Encounter?patient=\(patient)") }
      counts.append([prescribing.1, summary.1, list.1])
    }
    #expect(zip(counts[0], counts[1]).allSatisfy { $1 <= 3 * $0 }, "\(counts)")
  }
}

/// Runs tasks in virtual time. All waiting calls are answered together, as one round, once no task can go on.
private final class RoundCounter: TaskExecutor {
  private struct State {
    var runnable = 0
    var waiting: [CheckedContinuation<Void, Never>] = []
    var rounds = 0
  }

  private let queue = DispatchQueue(label: "round trips")
  private let state = Mutex(State())

  var rounds: Int { state.withLock { $0.rounds } }

  func enqueue(_ job: consuming ExecutorJob) {
    let job = UnownedJob(job)
    state.withLock { $0.runnable += 1 }
    queue.async { [self] in
      job.runSynchronously(on: asUnownedTaskExecutor())
      let answered = state.withLock { state -> [CheckedContinuation<Void, Never>] in
        state.runnable -= 1
        guard state.runnable == 0, !state.waiting.isEmpty else { return [] }
        state.rounds += 1
        defer { state.waiting = [] }
        return state.waiting
      }
      for call in answered { call.resume() }
    }
  }

  /// Waits for the next round. Background tasks, such as the access log's writer, run elsewhere and do not wait.
  func roundTrip() async {
    guard withUnsafeCurrentTask(body: { $0?.unownedTaskExecutor }) == asUnownedTaskExecutor() else { return }
    await withCheckedContinuation { call in state.withLock { $0.waiting.append(call) } }
  }
}
