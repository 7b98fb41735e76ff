import QuartetBase
import QuartetEncounters
import QuartetJSON
import Testing

@testable import QuartetCLI

@Suite("Lists show what is not known")
struct ListingTests {
  private let shift = Shift()

  private func store(_ resources: JSONValue...) async throws {
    let agent = Agent(user: "u", role: "", organisation: "", software: "tests 1")
    _ = try await shift.store.perform(
      StoreResources(at: .england, resources),
      as: Request(by: agent, at: try #require(Instant("2026-01-10T12:00:00Z"))))
  }

  private func organisation(_ code: String) -> JSONValue {
    ["identifier": ["system": .string(Vocabulary.odsCode), "value": .string(code)]]
  }

  @Test("A partial time stands as the record has it, and one that is not known as such")
  func times() async throws {
    func call(_ id: String, _ period: JSONValue) -> JSONValue {
      [
        "resourceType": "Encounter", "id": .string(id), "status": "in-progress", "class": ["code": "VR"],
        "serviceProvider": organisation("X26"), "period": period,
      ]
    }
    try await store(
      call("a", ["start": "2026-03"]), call("b", .object([])),
      [
        "resourceType": "MedicationRequest", "id": "m", "status": "active", "intent": "order",
        "dispenseRequest": ["performer": organisation("FA565")],
      ])
    let calls = try await shift.text("encounter", "list", "--open", "england/x26").split(separator: "\n")
    #expect(calls.count == 3)
    #expect(calls[1].contains("2026-03 ") && calls[2].contains("unknown"))
    let json = try await shift.json("encounter", "list", "--open", "england/X26")
    #expect(json["encounters"]?.array?.map { $0["start"] } == ["2026-03", .null])
    #expect(try await shift.text("encounter", "show", "a").contains("2026-03"))
    #expect(try await shift.text("prescription", "list", "fa565", "--nation", "england").contains("unknown"))
    let items = try await shift.json("prescription", "list", "FA565", "--nation", "england")["items"]
    #expect(items?[0]?["issued"] == .null)
  }

  @Test("--changed lists a service's calls of a period")
  func changedCalls() async throws {
    let call: String = try await shift.call(at: "england/X26")
    _ = try await shift.call(at: "england/X26")
    _ = try await shift.call(at: "england/RX6")
    let words: [String] = ["encounter", "list", "--changed", "england/X26", "--since", "2020-01-01T00:00:00Z"]
    #expect(try await shift.json(words: words)["encounters"]?.array?.count == 2)
    #expect(try await shift.json(words: words + ["--before", "2021-01-01T00:00:00Z"])["encounters"] == [])
    let recorder: Recorder = Recorder()
    #expect(try await shift.run(words + ["--limit", "1"], recorder) == .ok)
    #expect(recorder.output.contains(call) && recorder.errors.contains("raise --limit"))
  }

  @Test("An ambulance of unknown urgency, waiting since an unknown time")
  func queue() async throws {
    try await store([
      "resourceType": "Task", "id": "t", "status": "requested", "intent": "order",
      "code": ["coding": [["system": .string(Vocabulary.taskKind), "code": "dispatch"]]],
      "input": [
        [
          "type": ["coding": [["system": .string(Vocabulary.taskInput), "code": "service"]]],
          "valueIdentifier": ["system": .string(Vocabulary.odsCode), "value": "RX6"],
        ]
      ],
    ])
    let line = try #require(try await shift.text("dispatch", "list", "england/RX6").split(separator: "\n").last)
    #expect(line.split(separator: " ").filter { $0 == "unknown" }.count == 3, "rank, time and place")
    #expect(!line.contains("1970"))
    let item = try await shift.json("dispatch", "list", "england/RX6")["queue"]?[0]
    #expect(item?["rank"] == .null)
    #expect(item?["since"] == .null)
  }

  @Test("Slots of a service without an id in the directory are found by the id of its record")
  func slots() async throws {
    try await store(
      ["resourceType": "HealthcareService", "id": "hs-2", "name": "Urgent care"],
      ["resourceType": "Schedule", "id": "s", "actor": [["reference": "HealthcareService/hs-2"]]],
      [
        "resourceType": "Slot", "id": "a", "status": "free", "schedule": ["reference": "Schedule/s"],
        "start": "2026-01-10T14:00:00Z", "end": "2026-01-10T14:15:00Z",
      ])
    for word in ["hs-2", "HealthcareService/hs-2"] {
      let found = try await shift.json(
        "appointment", "search", word, "--nation", "england", "--at", "2026-01-10T12:00:00Z")
      #expect(found["slots"]?.array?.count == 1)
    }
  }
}
