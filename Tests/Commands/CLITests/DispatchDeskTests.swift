import QuartetBase
import QuartetClient
import QuartetEncounters
import QuartetIdentifiers
import QuartetJSON
import QuartetModel
import QuartetSystem
import QuartetTestSupport
import QuartetTesting
import Testing

@testable import QuartetCLI

@Suite struct DispatchDeskTests {
  private let shift = Shift()

  @Test("A call that went to a mistyped service is warned of, named when it is sent again, listed, and can be moved")
  func wrongQueue() async throws {
    let call = try await shift.call()
    func send(to service: String, _ id: String) async throws -> (exit: ExitCode, output: String, errors: String) {
      try await shift.result(
        "encounter", "dispatch", call, "--service", service, "--priority", "C1", "--to", "the pier", "--request-id",
        String(repeating: id, count: 32))
    }
    let first = try await send(to: "england/RX66", "1")
    #expect(first.exit == .ok && first.errors.contains("the first task for england/RX66"))
    let task = String(first.output.dropLast())
    // The repeat of a request gives the same warning.
    for _ in 1...2 {
      let second = try await send(to: "england/RX6", "2")
      #expect(second.exit == .partly && second.errors.contains("england/RX66 already has an open task"))
      #expect(second.errors.contains("quartet dispatch move Task/\(task) --to-service england/RX6"))
    }
    #expect(
      try await shift.json("dispatch", "queues")["queues"] == [
        ["service": "england/RX66", "kind": "dispatch", "waiting": 1, "rank": 0]
      ])
    try await shift.json("dispatch", "move", "Task/\(task)", "--to-service", "england/RX6", "--reason", "mistyped")
    #expect(try await shift.json("dispatch", "list", "england/RX6")["queue"]?[0]?["place"] == "the pier")
    try await shift.json("dispatch", "stand-down", task, "--reason", "went by car")
    let next = try await send(to: "england/RX6", "3")
    #expect(next.exit == .ok && next.errors.isEmpty, "the service is known, though its queue was empty")
    #expect(try await shift.store.check().faults == [])
  }

  @Test("The repeat of a request that an older program carried out changes no row")
  func repeatOfOlderRequest() async throws {
    let words = [
      "encounter", "dispatch", try await shift.call(), "--service", "england/RX6", "--priority", "C1", "--to",
      "the pier",
      "--request-id", String(repeating: "1", count: 32),
    ]
    try await shift.json(words: words)
    shift.nations[0].damage([.delete(KeyRange(prefix: "quartet/queues/"), wantsPrevious: false)])
    let before = shift.nations[0].rows
    try await shift.json(words: words)
    #expect(shift.nations[0].rows == before)
  }

  @Test(
    "A busy unit is refused however its callsign is typed, and the command's claim is released",
    arguments: [
      ("A1", "a1"), ("A1", "A-1"), ("A-1", "a 1"), ("RX-61B", "RX61-B"),
    ])
  func busyUnit(sent: String, typed: String) async throws {
    let first = try await shift.ambulance(for: try await shift.call())
    let second = try await shift.ambulance(for: try await shift.call())
    try await shift.json("encounter", "allocate", first, "--unit", sent)
    #expect(try await shift.failure("encounter", "allocate", second, "--unit", typed).code == "invariant")
    #expect(try await shift.json("dispatch", "list", "england/RX6")["queue"]?[0]?["claimed_by"] == .null)
    #expect(try await shift.text("dispatch", "where", "england/RX6", typed) == first + "\n")
    try await shift.json("dispatch", "unit", first, "--unit", typed, "--status", "on-scene")
    let units = try #require(try await shift.json("dispatch", "units", "england/RX6")["units"]?.array)
    #expect(units.map { [$0["unit"], $0["status"], $0["place"]] } == [[.string(sent), "on-scene", "the pier"]])
    try await shift.json("encounter", "allocate", second, "--unit", "A1-1")
  }

  @Test("A refused allocation can be repeated under its request id, and then has one effect")
  func repeatedAfterRefusal() async throws {
    let first = try await shift.ambulance(for: try await shift.call())
    let second = try await shift.ambulance(for: try await shift.call())
    let id = "2c3e1a520b1d4f7e9a515f2d8c1b9e77"
    try await shift.json("encounter", "allocate", first, "--unit", "A1")
    for _ in 0..<2 {
      #expect(
        try await shift.failure("encounter", "allocate", second, "--unit", "A1", "--request-id", id).code == "invariant"
      )
    }
    try await shift.json("dispatch", "stand-down", first, "--reason", "not needed")
    let done = try await shift.json("encounter", "allocate", second, "--unit", "A1", "--request-id", id)
    let again = try await shift.json("encounter", "allocate", second, "--unit", "A1", "--request-id", id)
    #expect(done["task"] != nil && again["task"] == done["task"])
  }

  @Test("A late crew or desk cannot take a task from its successor, and nobody can once the patient is on board")
  func reject() async throws {
    let task = try await shift.ambulance(for: try await shift.call())
    try await shift.json("encounter", "allocate", task, "--unit", "A1")
    try await shift.json("dispatch", "reject", task, "--unit", "A-1", "--lease", "1", "--reason", "broken down")
    try await shift.json("dispatch", "claim", task)
    #expect(
      try await shift.failure("dispatch", "reject", task, "--lease", "1", "--reason", "late").code == "lease-lost")
    #expect(try await shift.failure("dispatch", "reject", task, "--reason", "blind").code == "invalid")
    try await shift.json("dispatch", "reject", task, "--lease", "2", "--reason", "no unit is free")
    try await shift.json("encounter", "allocate", task, "--unit", "B2")
    #expect(try await shift.failure("dispatch", "reject", task, "--unit", "A1", "--reason", "late").code == "conflict")
    try await shift.json("dispatch", "unit", task, "--unit", "B2", "--status", "conveying")
    #expect(
      try await shift.failure("dispatch", "reject", task, "--unit", "B2", "--reason", "late").message.contains(
        "on board"))
  }

  @Test(
    "Closing a call with an ambulance's priority warns if none was asked for, or if it was stood down",
    arguments: [false, true])
  func close(isAsked: Bool) async throws {
    let call = try await shift.call()
    try await shift.json("encounter", "triage", call, "--disposition", "Dx011", "--priority", "C1")
    if isAsked {
      try await shift.json("dispatch", "stand-down", try await shift.ambulance(for: call), "--reason", "went by car")
    }
    let closed = try await shift.json("encounter", "close", call, "--outcome", "19712007", "--tell", "A81001")
    #expect(closed["warnings"]?[0]?["code"] == (isAsked ? "not-reached" : "no-ambulance"))
  }

  @Test(
    "A second callback is merged into the first, and a repeat caller's is due within four hours",
    arguments: ["primary-care-24h", "self-care"])
  func callbacks(priority: String) async throws {
    let patient = try #require(
      try await shift.json("patient", "register", "--nation", "england", "--number", "9434765919")["patient"]
    ).id()
    var call = ""
    for _ in 1...3 { call = try await shift.call(at: "england/X26", "--patient", patient) }
    func request(_ service: String, _ priority: String) async throws -> (exit: ExitCode, output: String, errors: String)
    {
      try await shift.result("callback", "request", call, "--service", service, "--priority", priority)
    }
    func left(_ service: String) async throws -> [Int64] {
      try #require(try await shift.json("callback", "list", service)["queue"]?.array).compactMap {
        $0["seconds_left"]?.int64
      }
    }
    let callback = String(try await request("england/X26", priority).output.dropLast())
    #expect(try await left("england/X26").map { (3_600...14_400).contains($0) } == [true])
    #expect(try await request("england/X26", "callback-20m").output.contains("merged"))
    #expect(try await request("england/X26", "routine").exit == .ok)
    #expect(try await left("england/X26").map { $0 <= 1_200 } == [true])
    let elsewhere = try await request("england/X27", "routine")
    #expect(elsewhere.exit == .partly && elsewhere.errors.contains("quartet callback move Task/\(callback)"))
    try await shift.json("callback", "move", callback, "--to-service", "england/X27", "--reason", "mistyped")
    #expect(try await left("england/X27").map { $0 <= 1_200 } == [true])
    #expect(try await shift.store.check().faults == [])
  }
}
