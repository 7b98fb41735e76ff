import QuartetAdministration
import QuartetBase
import QuartetClient
import QuartetModel
import QuartetNetwork
import QuartetSystem
import QuartetTestSupport
import QuartetTesting
import QuartetTopology
import QuartetWire
import Testing

@testable import QuartetCLI
@testable import QuartetOperating

@Suite("Draining nodes and suppliers")
struct DrainTests {
  private func find(_ name: String, isSupplier: Bool = false) throws -> Drain {
    try Drain.find(name, isSupplier: isSupplier, members: MadeUpCluster.rows(), rows: ControlRows())
  }

  private func rows(draining drain: Drain, nodes: [NodeRow] = []) throws -> ControlRows {
    let change = try drain.beginning(in: ControlRows(), by: Principal("h/person/ada"), at: .zero)
    return try ControlRows(
      ControlRows().transaction([change] + nodes.map { .node($0) }).success.compactMap { operation -> KeyValue? in
        guard case .put(let key, let value, _) = operation else { return nil }
        return KeyValue(key: key, value: value, createRevision: .zero, modRevision: .zero, version: 1)
      })
  }

  private func node(_ name: String, of supplier: String) throws -> NodeRow {
    let node = NodeDescription(
      id: try #require(NodeID(name)), nation: .england, supplier: try #require(Supplier(supplier)))
    return try NodeRow(node: node, store: Identifier(high: 9, low: 9))
  }

  private func drained(in rows: ControlRows) -> [String] {
    (MadeUpCluster.names + ["england-3"]).compactMap { NodeID($0) }.filter(rows.isDrained).map(\.name)
  }

  @Test("A supplier's drain covers its founders and later nodes, but not a successor at another supplier")
  func supplier() throws {
    let drain = try find("a", isSupplier: true)
    #expect(drained(in: try rows(draining: drain)) == ["england-1", "england-2"])
    let later = try rows(draining: drain, nodes: [node("england-1", of: "C"), node("england-3", of: "A")])
    #expect(drained(in: later) == ["england-2", "england-3"])
    #expect(later.drains[drain.target]?.by == "h/person/ada")
  }

  @Test("A node's drain outlasts its replacement, and can be undone after its removal")
  func departed() throws {
    let drain = try find("England-1")
    let successor = try node("england-1", of: "C")
    #expect(drained(in: try rows(draining: drain, nodes: [successor])) == ["england-1"])
    let removed = try rows(draining: drain, nodes: [successor.with(state: .removed)])
    let found = try Drain.find("england-1", isSupplier: false, members: [], rows: removed)
    #expect(found.nodes.isEmpty)
    #expect(try found.ending(in: removed) == .deletion(.drain(drain.target)))
  }

  @Test("Refusals have names")
  func refusals() throws {
    func code(_ attempt: () throws -> Any) -> String? { #expect(throws: OperatingError.self) { try attempt() }?.code }
    let ofSupplier = try rows(draining: find("A", isSupplier: true))
    #expect(code { try find("A") } == "unknownNode")
    #expect(code { try find("wales-1", isSupplier: true) } == "unknownSupplier")
    #expect(code { try find("england-1").ending(in: ofSupplier) } == "supplierDrained")
  }

  @Test("A drained leader is reported with its cause, also if only its followers answer")
  func pending() {
    func causes(_ cluster: MadeUpCluster, _ drained: [String]) -> Set<PendingHandOver.Cause> {
      Set(cluster.view.pendingHandOvers(from: drained).map(\.cause))
    }
    #expect(causes(MadeUpCluster(down: ["england-2"]), ["england-2"]).isEmpty)
    #expect(causes(MadeUpCluster(), ["england-1"]) == [.notHandedOver])
    #expect(causes(MadeUpCluster(down: ["england-1"]), ["england-1"]) == [.notHandedOver])
    #expect(causes(MadeUpCluster(leaders: [:]), ["england-1"]) == [.noLeader])
    #expect(causes(MadeUpCluster(), MadeUpCluster.names) == [.allVotersDrained])
    #expect(causes(MadeUpCluster(down: ["england-1"]), Array(MadeUpCluster.names[1...])) == [.noOtherVoterReady])
  }

  @Test("The only node of a cluster is drained and goes on leading, and status shows it")
  func command() async throws {
    let store = try await Quartet.ephemeral()
    defer { store.stop() }
    let directory = try TemporaryDirectory()
    defer { withExtendedLifetime(directory) {} }
    let path = directory.path + "/cluster.json"
    let node = ClusterFile.Node(try await store.client.cluster().nodes[0])
    try ClusterFile(nodes: [node]).write(to: path)
    func cluster(_ words: String...) async throws -> (exit: ExitCode, output: String, errors: String) {
      try await run(words: ["cluster"] + words + ["--cluster", path])
    }

    #expect(try await cluster("drain").exit == .usage)
    #expect(try await cluster("drain", node.name, "--supplier", node.supplier).exit == .usage)
    let drained = try await cluster("drain", node.name, "--json")
    #expect(drained.exit == .partly && drained.output.contains("allVotersDrained"), "\(drained)")
    let isShown = try await Polling.wait(until: Clock.now() + .hangLimit, every: .milliseconds(20)) {
      try await cluster("status").output.contains("'quartet cluster drain \(node.name) --undo'")
    }
    #expect(isShown)
    #expect(try await cluster("status", "--json").output.contains(#""drained": true"#))
    #expect(try await cluster("drain", node.name, "--undo").output.hasPrefix("Done"))
    #expect(try await cluster("drain", node.name, "--undo").output.hasPrefix("Nothing to undo"))
  }
}
