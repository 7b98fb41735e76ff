import QuartetBase
import QuartetClient
import QuartetEncounters
import QuartetModel
import QuartetNetwork
import QuartetNode
import QuartetTestSupport
import QuartetTopology
import QuartetWire
import Testing

@testable import QuartetServerSupport

/// Data directories of a node that ran version 0.1.0, once stopped and once killed.
@Suite("What was stored before", .serialized)
struct StoredBeforeTests {
  static let folder = #filePath.split(separator: "/").dropLast().reduce("") { $0 + "/" + $1 } + "/Stored"

  private struct Row: Hashable {
    let words: [String]
    init(_ words: [String]) { self.words = words }
    init(_ row: KeyValue) {
      words = [
        "\(row.modRevision.rawValue)", "\(row.createRevision.rawValue)", "\(row.version)",
        row.value.map { "\($0.digest)" } ?? "",
      ]
    }
  }

  private func expected(_ name: String, _ keyspace: String) -> Set<Row> {
    let lines = LabFiles.text(of: Self.folder + "/0.1.0/one-node-rows.txt").split(separator: "\n").map {
      $0.split(separator: " ")
    }
    return Set(
      lines.filter { $0[0] == name && $0[1] == keyspace }.map { Row($0.dropFirst(2).map(String.init)) })
  }

  private func with(_ name: String, _ body: (QuartetClient) async throws -> Void) async throws {
    let directory = try LabFiles.temporaryDirectory()
    defer { try? LabFiles.remove(directory) }
    try LabFiles.run("tar", "-xzf", "\(Self.folder)/0.1.0/one-node-\(name).tar.gz", "-C", directory)
    let backups = try LabCluster.Options.backingUp(to: directory).settings.map {
      "\($0.key.dropFirst(7)) = \($0.value)"
    }
    try await Self.run(in: directory, settings: "[backup]\n" + backups.joined(separator: "\n")) { client, _ in
      try await body(client)
    }
    let binary = try #require(Lab.binary)
    // Restoring from the backup and from the old data directory must both give the same data.
    try LabFiles.run(
      "sh", "-c", "cd \(directory) && mkdir old && tar -xzf \(Self.folder)/0.1.0/one-node-\(name).tar.gz -C old")
    for sources in ["backups --key backup.key", "--from-node old/data"] {
      try LabFiles.run("sh", "-c", "cd \(directory) && rm -r data && \(binary) restore \(sources) --into data")
      try await Self.run(in: directory, settings: "") { client, _ in try await body(client) }
    }
  }

  /// Runs a node on `directory`/data, and gives `body` a client and the node's address.
  static func run(in directory: String, settings: String, _ body: (QuartetClient, String) async throws -> Void)
    async throws
  {
    let configuration = try NodeConfiguration(
      parsing: """
        name = "england-1"
        nation = "england"
        supplier = "A"
        data = "\(directory)/data"
        [listen]
        client = "127.0.0.1:0"
        peer = "127.0.0.1:0"
        http = "127.0.0.1:0"
        [storage]
        reserve = 1MiB
        [diagnostics]
        log-level = "error"
        \(settings)
        """)
    let node = try NodeServer.start(configuration)
    defer {
      node.stop()
      _ = node.wait()
    }
    let client = try QuartetClient(nodes: [node.client.description], options: .init(timeout: .hangLimit))
    defer { client.close() }
    if case let status = try await client.status(at: node.client.description), status.cluster.isZero {
      var founder = ClusterFounder(nodes: [
        .init(
          name: "england-1", nation: "england", supplier: "A", client: "\(node.client)", peer: "\(node.peer)",
          http: "\(node.http)")
      ])
      founder.restoration = Restoration(holders: [status.store], starts: status.facts.restored)
      _ = try await founder.found()
    }
    try await body(client, node.client.description)
  }

  @Test("A stopped node's data opens whole, with its versions and the outcome of a request", .hangLimit)
  func stopped() async throws {
    try await with("stopped") { client in
      for keyspace in ["england", "wales"] {
        let rows = try await client.keyspace(keyspace).range(RangeQuery(range: .all)).value.items
        #expect(Set(rows.map(Row.init)) == expected("stopped", keyspace))
        #expect(!rows.isEmpty)
      }
      let wales = client.keyspace("wales")
      #expect(try await wales.history("greeting").value.items.count == 2)
      let request = try #require(Identifier("8f14e45fceea467fa0d66f1a2b3c4d5e"))
      guard case .applied = try await wales.outcome(of: request).value else {
        Issue.record("the request is forgotten")
        return
      }
      // Check only England: the other nations also hold plain keys, which count as faults. Its only finding is a note
      // that asks for an index rebuild.
      let report = try await EncounterStore(client).check()
      #expect(report.resources == 18)
      #expect(
        report.faults.filter { $0.nation == .england }.map { "\($0)".hasPrefix("note of rule 15") } == [true],
        "\(report.faults)")
    }
  }

  @Test("A killed node's data has every acknowledged write", .hangLimit)
  func killed() async throws {
    try await with("killed") { client in
      let rows = try await client.keyspace("wales").range(RangeQuery(range: KeyRange(prefix: "later/"))).value.items
      #expect(Set(rows.map(Row.init)) == expected("killed", "wales"))
      #expect(rows.count == 5)
      try await client.keyspace("wales").put("now", "here")
    }
  }
}
