import QuartetBenchmarking
import QuartetCLI
import Testing

@Suite("The harness's command line")
struct CommandLineTests {
  private func help(_ words: String...) throws -> String {
    guard case .help(let page) = try BenchCommand.parse(words) else { return "" }
    return page
  }

  @Test func takesTheSpellingsOfQuartetAndOfReleases() throws {
    let released = try RunOptions(["--seconds", "120", "--timeout", "1500", "--keys", "20000", "--workload", "ycsb-a"])
    #expect(released.seconds == 120 && released.timeout == 1_500)
    #expect(
      try RunOptions(["--seconds=2 min", "--timeout", "1.5s", "--keys", "20,000", "--workload", "YCSB_A"]) == released)
    #expect(try RunOptions(["--clients", "1", "--clients", "2", "--json", "--json"]).clients == 2)
  }

  @Test(arguments: BenchCommand.root.children.map(\.name))
  func everyCommandHasExamplesThatParse(name: String) throws {
    let spec = try #require(BenchCommand.root.children.first { $0.name == name })
    #expect(try help("help", name).contains("Usage: quartet-bench \(name)") && !spec.examples.isEmpty)
    for example in spec.examples {
      let words = example.command.matches(of: /'([^']*)'|[^\s\\]+/).map { String($0.1 ?? $0.0) }
      guard case .perform(let command, let parsed) = try BenchCommand.parse(Array(words.dropFirst())) else {
        throw CancellationError()
      }
      #expect(command.rawValue == name)
      if command == .faults { _ = try FaultOptions(parsed) } else { _ = try RunOptions(command, parsed) }
    }
  }

  @Test func helpDefinesEveryWorkloadAndOnlyItsOwnOptions() throws {
    let page = try help("run", "--help")
    for name in Workload.names + ["calls", "winter-weekend"] { #expect(page.contains("\n  \(name)  ")) }
    #expect(!page.contains("--kills"))
  }

  @Test(arguments: [
    "--seconds 1.5s", "--scale 1e300 --workload winter-weekend", "--fault-at 10 --kill leader", "--chart x.svg",
    "--fault-command a --fault-command b", "--fault-command a --kill node", "--kill nation --target etcd",
    "--tls-certificate a.pem", "--token-file t --cluster c", "--fhir http://fhir.example.org",
    "--fhir fhir.example.org",
    "--fhir https://a:b@fhir.example.org", "--require p99", "--require p99<250", "--require p999<1s",
    "--require failed=none", "--require put.gap<1s", "--require=", "--kills 3",
  ])
  func refuses(line: String) {
    #expect(throws: QuartetBenchmarking.UsageError.self) { try RunOptions(line.split(separator: " ").map(String.init)) }
  }

  @Test func readsServers() throws {
    let options = try RunOptions(["--fhir", "https://A.example.org/q/fhir/R4/", "--fhir", "http://[::1]:7403"])
    #expect(options.fhirServers.map(\.address) == ["a.example.org:443", "[::1]:7403"])
    #expect(options.fhirServers.map(\.pathPrefix) == ["/q", ""])
    #expect(options.isWinter && options.isClinical && options.usesRunningCluster)
  }
}
