import QuartetJSON
import QuartetTestSupport
import Testing

@testable import QuartetServerSupport

extension ClusterScenarios {
  /// These benchmarks run `quartet` commands and read their output, so a change to a command can break them.
  @Suite("The benchmarks of maintenance", .serialized, .long("clusters"))
  struct MaintenanceBenchmarks {
    @Test(
      "Each runs to its end, and reports the memory of its command",
      arguments: [
        ("backup --rounds 1 --keys 100", "memory of the restore"),
        ("upkeep --keys 1000", "memory of the restore"),
        ("archive --rounds 1 --workload calls --encrypt --keys 200", "peak memory of the job, MB"),
      ])
    func reports(scenario: String, figure: String) async throws {
      let directory = try LabFiles.temporaryDirectory()
      defer { try? LabFiles.remove(directory) }
      let line = "strain \(scenario) --nodes 3 --seconds 1 --warm-up 0 --clients 4 --json --data"
      let words = [try #require(Lab.binary) + "-bench"] + line.split(separator: " ").map(String.init) + [directory]
      let bench = try LabProcess(words, output: "\(directory)/out", errors: "\(directory)/err", environment: [:])
      defer { bench.destroy() }
      // Exit code 1 is a missed goal, which depends on the machine's speed.
      let code = try await bench.end()
      try #require(code <= 1, "\(LabFiles.text(of: "\(directory)/err"))")
      let report = try JSONValue(parsing: LabFiles.bytes(of: "\(directory)/out"))
      let goal = report["goals"]?.array?.first { $0["goal"]?.string?.hasPrefix(figure) == true }
      let measured = try #require((goal?["measured"] ?? report["figures"]?[figure])?.number)
      let megabytes = try #require(Double(measured.description))
      #expect(megabytes > 1)
    }
  }
}
