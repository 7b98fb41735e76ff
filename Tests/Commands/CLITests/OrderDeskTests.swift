import QuartetBase
import QuartetClient
import QuartetEncounters
import QuartetIdentifiers
import QuartetJSON
import QuartetSystem
import QuartetTestSupport
import QuartetTesting
import Testing

@testable import QuartetCLI

@Suite struct OrderDeskTests {
  private let shift = Shift()

  private func store(_ resource: JSONValue, replaces: Bool = false) async -> EncounterError? {
    let agent = Agent(user: "import", role: "", organisation: "", software: "tests")
    do {
      try await shift.store.perform(
        StoreResources(at: .england, [resource], replaces: replaces),
        as: Request(by: agent, at: FHIRCommands.now(), deadline: .seconds(600)))
      return nil
    } catch {
      return error
    }
  }

  @Test("A list that --limit cuts says so")
  func cutLists() async throws {
    for _ in 1...2 {
      let call = try await shift.call()
      _ = (try await shift.ambulance(for: call), try await shift.item(for: call))
      try await shift.json("callback", "request", call, "--service", "england/X26", "--priority", "callback-4h")
    }
    for line in [
      "dispatch list england/RX6", "callback list england/X26", "encounter list --open england/X26",
      "prescription list FQ111", "outbox list --nation england",
    ] {
      for limit in 1...2 {
        let recorder = Recorder()
        _ = try await shift.run("\(line) --limit \(limit)".split(separator: " ").map(String.init), recorder)
        #expect(recorder.output.split(separator: "\n").count == limit + 1, "\(line)")
        #expect(recorder.errors.contains("there are more") == (limit == 1), "\(line)")
      }
    }
  }

  @Test("The summary and the pharmacy's list show every allergy and a part supply, and assert no absence")
  func safety() async throws {
    let opened = try await shift.json("encounter", "open", "--service", "england/X26")
    let (call, patient) = (try #require(opened["encounter"]).id(), try #require(opened["patient"]).id())
    #expect(try await shift.text("encounter", "safety", call).contains("Nothing about allergies is recorded here"))
    let item = try await shift.item(for: call)
    let substances = ["grass pollen", String(repeating: "plasters ", count: 40), "penicillin"]
    for name in substances { try await shift.json("allergy", "record", patient, "--display", name) }
    let given = try await shift.json(
      "prescription", "dispense", item, "--pharmacy", "FQ111", "--partly", "--quantity", "2 ml")
    #expect(given["allergy_status"] == "active")
    let list = try await shift.text("prescription", "list", "FQ111")
    #expect(list.contains("part: 2 ml"))
    for text in [list, try await shift.text("prescription", "safety", item)] {
      #expect(substances.allSatisfy { text.contains($0.dropLast()) })
    }
    shift.nations[2].intercept { _ in .refused }
    let partial = try await shift.result("encounter", "safety", call)
    #expect(partial.exit == .partly && !partial.output.contains("Nothing") && partial.output.contains("penicillin"))
  }

  @Test("An encounter in error takes back its orders in all nations, and names what is left")
  func inError() async throws {
    let call = try await shift.call()
    let (open, begun) = (try await shift.item(for: call), try await shift.item(for: call))
    try await shift.json("prescription", "dispense", begun, "--pharmacy", "FQ111", "--partly")
    let slot = try await shift.slot(in: "wales").slot
    let booking = try #require(try await shift.json("encounter", "book", slot, "--encounter", call)["appointment"]).id()
    let words = [
      "encounter", "entered-in-error", call, "--reason", "wrong patient", "--request-id",
      String(repeating: "7", count: 32),
    ]
    func left() async throws -> [JSONValue?] {
      try await shift.json(words: words)["warnings"]?.array?.map { $0["about"] } ?? []
    }
    func notes() async throws -> Set<String> {
      Set(try await shift.store.check().faults.map { "\($0.rule) \($0.isNote) \($0.about[0])" })
    }

    shift.nations[Int(Nation.wales.rawValue) - 1].intercept { _ in .refused }
    #expect(try await left() == [[.string("MedicationRequest/\(begun)")], []])
    shift.nations[Int(Nation.wales.rawValue) - 1].intercept(nil)
    #expect(try await notes() == ["17 true Appointment/\(booking)"])
    #expect(try await left() == [[.string("MedicationRequest/\(begun)")]])
    #expect(try await shift.run(words, Recorder()) == .partly)
    #expect(try await notes() == [])
    for item in [open, begun] {
      #expect(
        try await shift.failure("prescription", "dispense", item, "--pharmacy", "FQ111").code == "invalid-transition")
    }
    let other = try await shift.call()
    try await shift.json("encounter", "book", slot, "--encounter", other)

    // If the caller's role may not cancel orders, marking the encounter as entered in error leaves them open. Repeating
    // the command with enough permissions cancels them.
    let standing = try await shift.item(for: other)
    var calls = shift
    calls.role = "call-handling"
    #expect(try await calls.result("encounter", "entered-in-error", other, "--reason", "test").exit == .partly)
    #expect(
      try await shift.failure("prescription", "dispense", standing, "--pharmacy", "FQ111").message.contains("in error"))
    #expect(try await notes().contains("17 true MedicationRequest/\(standing)"))
    #expect(try await shift.result("encounter", "entered-in-error", other, "--reason", "test").exit == .ok)
    let messages = try await shift.store.everything(of: #require(ResourceID(other)))
    let cancellations = messages.filter { $0.json["topic"]?.text().contains("cancel-prescription") == true }
    #expect(cancellations.count { $0.json["status"] == "preparation" } == 1)
    #expect(try await notes() == [])
  }

  @Test("Any pharmacy may begin to dispense, and only that one may go on")
  func onePharmacy() async throws {
    let item = try await shift.item(for: try await shift.call(at: "wales/7A1AU"))
    #expect(
      try await shift.json("prescription", "list", "FQ111")["items"]?[0]?["item"]
        == .string("MedicationRequest/\(item)"))
    for _ in 1...2 {
      try await shift.json("prescription", "dispense", item, "--pharmacy", "FXX99", "--partly")
      #expect(
        try await shift.failure("prescription", "dispense", item, "--pharmacy", "FQ111").message.contains(
          "FXX99 has already dispensed part"))
    }
    try await shift.json("prescription", "dispense", item, "--pharmacy", "FXX99")
    #expect(try await shift.store.check().faults == [])
  }

  @Test("An import cannot dispense, issue or book a second time, nor take a status back")
  func imports() async throws {
    let call = try await shift.call()
    let item = try await shift.item(for: call)
    let issued = try await shift.store.read(R4.MedicationRequest.self, try #require(ResourceID(item))).resource.json
    let dispense: JSONValue = [
      "resourceType": "MedicationDispense", "id": "d", "status": "completed",
      "authorizingPrescription": [["reference": .string("MedicationRequest/\(item)")]],
    ]
    #expect(await store(dispense)?.rule == 16)
    let number = try #require(issued["groupIdentifier"])
    #expect(
      await store(["resourceType": "MedicationRequest", "id": "m", "status": "active", "identifier": [number]])?.rule
        == 3)
    let slot: JSONValue = ["reference": .string("Slot/\(try await shift.slot().slot)")]
    #expect(await store(["resourceType": "Appointment", "id": "a", "status": "booked", "slot": [slot]])?.rule == 2)
    #expect(await store(["resourceType": "Encounter", "id": "e", "status": "finished"]) == nil)
    #expect(await store(["resourceType": "Encounter", "id": "e", "status": "planned"], replaces: true)?.rule == 6)
    #expect(await store(["resourceType": "Encounter", "id": "e", "status": "entered-in-error"], replaces: true) == nil)
  }

  @Test("A schedule has one slot at a time, until that is withdrawn")
  func slots() async throws {
    let (slot, schedule) = try await shift.slot()
    func publish(_ from: String, _ id: String) -> [String] {
      [
        "appointment", "publish", "--nation", "england", "--schedule", schedule, "--from", from, "--request-id",
        String(repeating: id, count: 32),
      ]
    }
    #expect(try await shift.failure(words: publish("1/7/2090 09:00", "1")).code == "duplicate")
    #expect(try await shift.failure(words: publish("1/7/2090 09:01", "2")).code == "duplicate")
    try await shift.json("appointment", "withdraw", slot, "--reason", "clinic closed")
    #expect(
      try await shift.failure("encounter", "book", slot, "--encounter", try await shift.call()).code == "conflict")
    try await shift.json(words: publish("1/7/2090 09:00", "3"))
    #expect(try await shift.json(words: publish("1/7/2090 09:00", "3"))["repeat"] == true)
    let booked = try await shift.slot().slot
    try await shift.json("encounter", "book", booked, "--encounter", try await shift.call())
    #expect(try await shift.failure("appointment", "withdraw", booked, "--reason", "closed").message.contains("booked"))
    #expect(try await shift.store.check().faults == [])
  }

  @Test("Tables show UK time, JSON keeps UTC, and a slot that is over can be booked only from paper")
  func times() async throws {
    let slot = try await shift.slot(from: "1/7/2020 09:00").slot
    let search = ["appointment", "search", "2000777", "--nation", "england", "--at", "1/7/2020 00:00"]
    let recorder = Recorder()
    _ = try await shift.run(search, recorder)
    #expect(recorder.output.contains("2020-07-01T09:00:00+01:00"))
    #expect(try await shift.json(words: search)["slots"]?[0]?["start"] == "2020-07-01T08:00:00Z")
    let booking = ["encounter", "book", slot, "--encounter", try await shift.call()]
    #expect(try await shift.failure(words: booking).message.contains("the slot is over"))
    #expect(
      try await shift.json(words: booking + ["--at", "\(FHIRCommands.now())"])["warnings"]?[0]?["code"] == "slot-over")
    let edges = ["2026-03-29T00:59:59Z", "2026-03-29T01:00:00Z", "2026-10-25T00:59:59Z", "2026-10-25T01:00:00Z"]
    #expect(
      edges.compactMap { Instant($0)?.shown } == [
        edges[0], "2026-03-29T02:00:00+01:00", "2026-10-25T01:59:59+01:00", edges[3],
      ])
  }

  @Test("A file cannot bring the marks that only operations write")
  func marks() async throws {
    let directory = try TemporaryDirectory()
    defer { withExtendedLifetime(directory) {} }
    func file(_ json: JSONValue) throws -> String {
      try LocalFiles.replace(directory.path + "/f.json", with: json.serialized())
      return directory.path + "/f.json"
    }
    let item: JSONValue = [
      "resourceType": "MedicationRequest", "medicationCodeableConcept": ["text": "paracetamol"],
      "extension": [["url": "https://quartet.example/StructureDefinition/given-out-partly", "valueBoolean": true]],
    ]
    let refused = try await shift.failure(
      "encounter", "prescribe", try await shift.call(), "--items", try file(item), "--paper", "1")
    #expect(refused.message.contains("are reserved for Quartet"))
    let other = try #require(
      try await shift.json("patient", "register", "--nation", "wales", "--number", "9434765919")["patient"])
    for kind in ["replaced-by", "replaces"] {
      let patient = try file([
        "resourceType": "Patient",
        "link": [["type": .string(kind), "other": ["reference": other["reference"] ?? .null]]],
      ])
      #expect(
        try await shift.failure("patient", "register", "--nation", "wales", "--patient-file", patient).message.contains(
          "only a merge"))
      #expect(
        try await shift.failure("patient", "amend", try other.id(), "--expect-version", "1", "--patient-file", patient)
          .message.contains(
            "only a merge"))
    }
    let amended = try await shift.json(
      "patient", "amend", try other.id(), "--expect-version", "1", "--patient-file",
      try file(R4.Patient(PatientNumber("9434765919"), isVerified: true).json))
    #expect(amended["patient"]?["version"] == 2)
  }

  @Test("A corrected number finds its patient, and the wrong one is free for its owner")
  func correctNumber() async throws {
    let register = ["patient", "register", "--nation", "wales", "--number", "9434765919", "--verified"]
    let patient = try #require(try await shift.json(words: register)["patient"]).id()
    let correct = [
      "patient", "correct-number", patient, "9434765870", "--verified", "--request-id",
      String(repeating: "5", count: 32),
    ]
    try await shift.json(words: correct)
    #expect(try await shift.store.holder(of: try PatientNumber("9434765870"))?.text == patient)
    let owner = try #require(try await shift.json(words: register)["patient"]).id()
    #expect(try await shift.json(words: correct)["repeat"] == true)
    #expect(try await shift.store.holder(of: try PatientNumber("9434765919"))?.text == owner)
    #expect(try await shift.failure("patient", "correct-number", owner, "9434765870", "--verified").code == "duplicate")
    #expect(try await shift.store.check().faults == [])
  }

  @Test("An encounter is moved on, and its message goes through the outbox")
  func outbox() async throws {
    let call = try await shift.call()
    try await shift.json("encounter", "move", call, "leave")
    #expect(try await shift.json("encounter", "show", call)["encounter"]?["status"] == "onleave")
    try await shift.json("encounter", "move", call, "come-back")
    try await shift.json("encounter", "close", call, "--outcome", "19712007", "--tell", "A81001")
    _ = try await shift.item(for: try await shift.call())
    func due(_ more: String...) async throws -> [String] {
      try #require(try await shift.json(words: ["outbox", "list", "--nation", "england"] + more)["messages"]?.array).map
      { try #require($0["message"]).id() }
    }
    let (letter, token) = (
      try #require(try await due("--channel", "pem").first), try #require(try await due("--channel", "eps").first)
    )
    try await shift.json("outbox", "claim", letter)
    try await shift.json(
      "outbox", "put-back", letter, "--lease", "1", "--due", "\(FHIRCommands.now().adding(seconds: 3_600))")
    #expect(try await due() == [token])
    try await shift.json("outbox", "claim", token)
    try await shift.json("outbox", "acknowledge", token, "--lease", "1")
    #expect(try await due("--within", "2h") == [letter])
    try await shift.json("outbox", "give-up", letter, "--reason", "told by telephone")
    #expect(try await due("--within", "2h") == [])
  }
}
