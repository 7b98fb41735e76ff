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

  @Test("A write under a reserved prefix needs its option, and under --json every line of standard error is JSON")
  func reservedPrefixes() async throws {
    let node = try await Quartet.ephemeral()
    defer { node.stop() }
    let cases: [(line: String, error: String?)] = [
      ("kv put r/Patient/1 x", "reservedPrefix"), ("kv put r/1 x --keyspace system", nil),
      ("kv put r/Patient/1 x --including-reserved", nil), ("kv delete p s --plan", "reservedPrefix"),
      ("kv delete p s --including-reserved", nil), ("cluster verify", nil),
      ("kv delete work/ \u{2013}prefix", "usage"),
      ("encounter show e-abcdefghijklmnopqrstuvwxyz", "not-found"),
    ]
    for (line, error) in cases {
      let words = line.split(separator: " ").map(String.init) + ["--json", "--cluster", node.address]
      let lines = try await run(words: words).errors.split(separator: "\n").map {
        try JSONValue(parsing: Array($0.utf8))
      }
      #expect(lines.allSatisfy { $0["warning"] == nil } && lines.last?["error"]?.string == error, "\(line)")
    }
  }

  @Test("A quoted word keeps every apostrophe, also under an accent, and an argument may not have 31 accents")
  func hostileText() async throws {
    #expect(Array(DevTour.quoted("a'\u{301}b").utf8) == Array("'a'\\''\u{301}b'".utf8))
    #expect(DevTour.quoted("") == "''" && DevTour.quoted("a/b.c") == "a/b.c")
    let refused = try await run(words: ["kv", "get", "a" + String(repeating: "\u{301}", count: 31)])
    #expect(refused.exit == .usage && refused.errors.contains("combining marks"))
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
