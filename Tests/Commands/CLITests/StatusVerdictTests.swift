import QuartetBase
import QuartetWire
import Testing

@testable import QuartetCLI
@testable import QuartetOperating

struct StatusVerdictTests {
  private let abroad = ["england": "wales-1", "wales": "wales-1"]

  @Test("A lost supplier is named, with what that means and what to do")
  func lostSupplier() throws {
    let view = MadeUpCluster(down: ["england-1", "england-2"], leaders: abroad).view
    #expect(view.verdict == "Degraded: supplier A is down. Writes continue. One more failure stops them.")
    try expectGolden(StatusScreen(view: view).lines.page, "status-screen.txt")
  }

  @Test("Only a cluster without any fault or warning is healthy")
  func verdicts() {
    let cases: [(MadeUpCluster, String)] = [
      (MadeUpCluster(), "Healthy: all 5 nodes are up."),
      (MadeUpCluster(refusals: [:], warnings: ["its clock is wrong"]), "Working, with 1 warning:"),
      (MadeUpCluster(lowOnSpace: ["england-2"]), "Degraded: england-2 is low on disk space."),
      (MadeUpCluster(sick: ["england-2": "wales"]), "Degraded: england-2 is not serving."),
      (MadeUpCluster(lag: ["england-2": 50_000]), "Degraded: england-2 is not caught up."),
      (MadeUpCluster(refusals: ["wales": "writes do not complete"]), "Unavailable. Writes to wales fail"),
      (MadeUpCluster(down: Set(MadeUpCluster.names)), "Unknown:"),
    ]
    for (cluster, start) in cases {
      #expect(cluster.view.verdict.hasPrefix(start))
      #expect((cluster.view.nextStep == nil) == start.hasPrefix("Healthy"))
    }
  }

  @Test("A node that may be in a crash loop is not healthy")
  func restart() {
    var nodes = MadeUpCluster().view.nodes
    nodes[1].status?.uptime = .seconds(4)
    let view = ClusterView(nodes: nodes)
    #expect(view.verdict.hasPrefix("Working, with a recent restart") && view.nextStep?.contains("england-2") == true)
    nodes[1].status?.bootCount = 1
    #expect(ClusterView(nodes: nodes).verdict.hasPrefix("Healthy"))
  }

  @Test("A node is not called down while the leaders hear it, or while there is no leader to ask")
  func unconfirmed() {
    var nodes = MadeUpCluster().view.nodes
    nodes[1].status = nil
    #expect(ClusterView(nodes: nodes).verdict.hasPrefix("Degraded: england-2 is unreachable from here."))
    let minority = MadeUpCluster(down: ["england-1", "england-2", "wales-1"], leaders: [:]).view
    #expect(minority.verdict.hasPrefix("Unavailable: supplier A and wales-1 are unreachable from here."))
    #expect(minority.nextStep?.contains("'Quorum loss'") == true)
  }

  @Test("Seven nodes fit 80 × 24, and warnings that do not fit are counted", arguments: [0, 1, 30])
  func fits(warningCount: Int) {
    let warnings = (0..<warningCount).map { "\($0) " + String(repeating: "a long\t\u{1B} warning ", count: 40) }
    var nodes = MadeUpCluster(lowOnSpace: ["scotland-1"], refusals: [:], warnings: warnings).view.nodes
    for name in ["wales-2", String(repeating: "n", count: 60)] {
      var file = nodes[0].file
      file.name = name
      nodes.append(NodeAnswer(file: file, status: nil, failure: "connection refused"))
    }
    let lines = StatusScreen(view: ClusterView(nodes: nodes)).lines
    #expect(lines.count <= 23 && lines.page.split(separator: "\n").allSatisfy { $0.count <= 80 })
    if warningCount == 30 { #expect(lines.last?.hasPrefix("Not shown: 3") == true) }
  }
}
