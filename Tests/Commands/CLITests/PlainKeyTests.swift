import QuartetBase
import QuartetClient
import QuartetEncounters
import QuartetJSON
import QuartetModel
import QuartetSystem
import QuartetTestSupport
import QuartetTesting
import QuartetTopology
import Testing

@testable import QuartetCLI

@Suite("Plain keys on the command line", .hangLimit)
struct PlainKeyTests {
  @Test("No example of 'kv' uses a reserved prefix")
  func examples() {
    let words = ([KVCommands.spec] + KVCommands.spec.children).flatMap(\.examples).flatMap {
      $0.command.split(separator: " ")
    }
    #expect(words.count > 100 && words.filter { word in ReservedPrefixes.all.contains { word.hasPrefix($0) } } == [])
  }

  @Test("A write under a reserved prefix warns, and under --json every line of standard error is JSON")
  func warnings() async throws {
    let node = try await Quartet.ephemeral()
    defer { node.stop() }
    let directory = try TemporaryDirectory.make(prefix: "transaction")
    let file = "\(directory)/transaction.json"
    try LocalFiles.replace(file, with: Array(#"{"success":[{"put":"mine","value":""},{"put":"q/1","value":""}]}"#.utf8))
    defer { try? LocalFiles.remove(directory) }
    let cases: [(line: String, warnings: [String])] = [
      ("kv put r/Patient/1 x", ["reserved-prefix"]), ("kv put rota/1 x", []), ("kv put r/1 x --keyspace system", []),
      ("kv txn \(file)", ["reserved-prefix"]), ("kv delete r/Patient/1", ["reserved-prefix"]),
      ("kv delete r/Patient/1", []), ("kv delete p s", ["reserved-prefix"]), ("cluster verify", []),
      ("encounter show e-abcdefghijklmnopqrstuvwxyz", []),
    ]
    for (line, warnings) in cases {
      let words = line.split(separator: " ").map(String.init) + ["--json", "--cluster", node.address]
      let lines = try await run(words: words).errors.split(separator: "\n").map {
        try JSONValue(parsing: Array($0.utf8))
      }
      #expect(lines.compactMap { $0["warning"]?.string } == warnings, "\(line)")
      if line.hasPrefix("encounter") { #expect(lines.last?["error"] == "not-found" && lines.last?["code"] == 1) }
    }
  }

  @Test(
    "What the command line lacks leads somewhere",
    arguments: [
      ("lease grant 10", "Swift client"), ("lock name", "Swift client"), ("kv lock name", "Swift client"),
      ("kv put a b --ttl 10", "Swift client"), ("completion bash", "'quartet help --completions'"),
    ])
  func deadEnds(line: String, hint: String) async throws {
    #expect(try await run(words: line.split(separator: " ").map(String.init)).errors.contains(hint))
  }

  @Test("Settings of the wrong kind are named as such, without advice to change them")
  func wrongSettings() async throws {
    let node = "name = \"england-1\"\nnation = \"england\"\nsupplier = \"A\"\ndata = \"/var/lib/quartet\"\n"
    let directory = try TemporaryDirectory.make(prefix: "settings")
    let file = "\(directory)/node.conf"
    try LocalFiles.replace(file, with: Array(node.utf8))
    defer { try? LocalFiles.remove(directory) }
    let asCluster = try await run("kv", "get", "a", "--cluster", file).errors
    #expect(asCluster.contains("the settings of one node") && !asCluster.contains("remove"))
    let asTopology = #expect(throws: SettingsError.self) { try TopologyFile(parsing: node) }
    #expect(asTopology?.problems.map(\.what) == ["this file has the settings of one node"])
    let topology = try LocalFiles.text(of: "\(ProjectFiles.root)/cluster/five-nodes.topology")
    let asNode = #expect(throws: SettingsError.self) { try NodeConfiguration(parsing: topology) }
    #expect(asNode?.problems.map(\.what) == ["this is the topology file of a cluster"])
  }
}
