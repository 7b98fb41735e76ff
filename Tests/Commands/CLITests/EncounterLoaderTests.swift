import QuartetBase
import QuartetClient
import QuartetEncounters
import QuartetJSON
import QuartetTestSupport
import QuartetTesting
import Testing

@testable import QuartetCLI

@Suite struct EncounterLoaderTests {
  @Test("Timeouts do not end the loading, but a refusal does")
  func timeouts() async {
    var attempts = 0
    let error = await #expect(throws: QuartetError.self) {
      try await EncounterLoader.retrying {
        attempts += 1
        throw QuartetError(code: attempts < 7 ? .deadlineExceeded : .unauthorised, outcome: .unknown, message: "")
      }
    }
    #expect(attempts == 7 && error?.code == .unauthorised)
  }

  @Test(
    "Encounters that 'quartet dev' loads are of now; it goes on after a break, and after another version",
    .hangLimit)
  func load() async throws {
    let quartet = try await Quartet.ephemeral()
    defer { quartet.stop() }
    let loader = EncounterLoader(client: quartet.client, indexKeys: .development) { _ in }
    let store = EncounterStore(quartet.client)
    func queue() async throws -> [Int64] {
      var left: [Int64] = []
      for nation in Nation.allCases {
        let service = try #require(Service(nation, "Z\(nation.rawValue)7K2"))
        left += try await store.dispatchQueue(of: service).compactMap { $0.secondsToBreach(at: FHIRCommands.now()) }
      }
      return left
    }
    func setMark(count: Int, keepingDelay: Bool) async throws {
      let system = quartet.keyspace("system")
      let bytes = try #require(try await system.get(Key("dev/encounters")).value?.value?.bytes)
      var mark = try JSONValue(parsing: bytes)
      mark.setMember("count", to: .integer(count))
      if !keepingDelay { mark.setMember("delay", to: nil) }
      _ = try await system.put(Key("dev/encounters"), mark.serialized())
    }

    try await loader.load(from: 0, to: 40)
    #expect(try await loader.loaded() == 40)
    let first = try await queue()
    #expect(!first.isEmpty && first.allSatisfy { (-600...10_800).contains($0) })

    // Simulate a load that was interrupted before it saved its count, and rerun it after a dispatcher has claimed a
    // task.
    let waiting = try await store.dispatchQueue(of: try #require(Service(.england, "Z17K2")))
    let desk = Agent(user: "desk 1", role: "dispatcher", organisation: "", software: "tests")
    let claim = ClaimTask(try #require(waiting.first).task, holder: "desk 1")
    _ = try await store.perform(claim, as: Request(by: desk, at: FHIRCommands.now()))
    try await setMark(count: 0, keepingDelay: true)
    try await loader.load(from: 0, to: 40)
    #expect(try await queue().count == first.count)
    #expect(try await store.read(R4.Task.self, claim.task).resource.status == .received)

    // Load more encounters, in which patients from the first batch call again.
    try await setMark(count: 40, keepingDelay: false)
    try await loader.load(from: 40, to: 160)
    let second = try await queue()
    #expect(second.count > first.count && second.allSatisfy { (-600...10_800).contains($0) })
    #expect(try await store.check().faults == [])
  }
}
