import QuartetBase
import QuartetEncounters
import QuartetJSON
import QuartetSystem
import QuartetTestSupport
import Testing

@testable import QuartetCLI

@Suite struct GenerateTests {
  private func generate(_ words: String..., in directory: TemporaryDirectory) async throws -> (
    path: String, bytes: [UInt8]
  ) {
    let path = directory.path + "/day.ndjson"
    #expect(try await run(words: ["generate", "--encounters", "200", "--out", path] + words).exit == .ok)
    return (path, try LocalFiles.contents(of: path))
  }

  @Test("Without a time the encounters are of now: a dispatch queue shows minutes")
  func now() async throws {
    let directory = try TemporaryDirectory()
    let shelf = Shelf()
    try await shelf.take(try await generate(in: directory).path)
    let now = FHIRCommands.now()
    var left: [Int64] = []
    for nation in Nation.allCases {
      let service = try #require(Service(nation, "Z\(nation.rawValue)7K2"))
      left += try await shelf.store.dispatchQueue(of: service).compactMap { $0.secondsToBreach(at: now) }
    }
    #expect(left.count > 5)
    // The time to each task's deadline ranges from ten minutes overdue (priority C1) to three hours (C4).
    #expect(left.filter { !(-900...10_800).contains($0) } == [])
  }

  @Test("The same seed and time give the same bytes, and the summary says both")
  func repeatable() async throws {
    let directory = try TemporaryDirectory()
    let first = try await generate("--seed", "4", "--at", "2026-12-01T09:00:00Z", in: directory).bytes
    #expect(try await generate("--seed", "4", "--at", "2026-12-01T09:00:00Z", in: directory).bytes == first)
    #expect(try await generate("--seed", "4", "--at", "2026-12-02T09:00:00Z", in: directory).bytes != first)
    let summary = try await run(
      "generate", "--encounters", "1", "--seed", "4", "--at", "2026-12-01T09:00:00Z", "--out", directory.path + "/one")
    #expect(summary.errors.contains("--seed 4 --at 2026-12-01T09:00:00Z"))
  }

  @Test("What is no time is refused", arguments: ["banana", "2019-12-31T23:59:59Z", "2026-12-01"])
  func noTime(text: String) async throws {
    let refused = try await run("generate", "--encounters", "1", "--at", text)
    #expect(refused.exit == .usage && refused.output.isEmpty)
    #expect(refused.errors.contains("--at takes a time from 2020 on"))
  }
}
