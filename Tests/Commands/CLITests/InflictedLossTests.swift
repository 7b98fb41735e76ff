import QuartetBase
import QuartetTopology
import Testing

@testable import QuartetCLI
@testable import QuartetOperating

@Suite("What status says may be lost, against what happens when it is lost")
struct InflictedLossTests {
  enum Trouble: CaseIterable {
    case none
    case nodeDown
    case supplierCutOff
    /// The supplier's nodes stop answering before the election. The new leader never gets a message from them, although
    /// their connections stay open.
    case supplierSilentBeforeTheElection
    case followersWithoutLink
    case diskFull
    case allCutOff

    func cluster() throws -> VirtualCluster {
      let cluster = try VirtualCluster()
      try cluster.lead(from: "england-1")
      switch self {
      case .none: break
      case .nodeDown: cluster.kill(["wales-1"])
      case .supplierCutOff: for name in ["scotland-1", "wales-1"] { cluster.cut(name) }
      case .supplierSilentBeforeTheElection:
        for name in ["scotland-1", "wales-1"] { cluster.mute(name) }
        try cluster.lead(from: "england-2")
      case .followersWithoutLink:
        cluster.cut("wales-1", from: ["england-2", "scotland-1", "northern-ireland-1"])
      case .diskFull: cluster.fillDisk("northern-ireland-1")
      case .allCutOff: for name in MadeUpCluster.names { cluster.cut(name) }
      }
      cluster.run(for: .milliseconds(200))
      return cluster
    }
  }

  private func survives(_ trouble: Trouble, _ lost: Set<String>) throws -> Bool {
    let cluster = try trouble.cluster()
    cluster.kill(lost.sorted())
    return cluster.takesWrite()
  }

  private func choices(of count: Int, among names: [String] = MadeUpCluster.names) -> [Set<String>] {
    guard count > 0 else { return [[]] }
    return names.indices.flatMap { place in
      choices(of: count - 1, among: Array(names[(place + 1)...])).map { $0.union([names[place]]) }
    }
  }

  private func nodes(of value: String, in values: [String]) -> Set<String> {
    Set(zip(MadeUpCluster.names, values).filter { $1 == value }.map(\.0))
  }

  @Test("Every loss that it allows is borne, and one more node is not", arguments: Trouble.allCases)
  func compare(_ trouble: Trouble) throws {
    let view = try trouble.cluster().view
    #expect(try survives(trouble, []) == view.writesPossible)
    guard view.writesPossible else { return }
    let margin = try #require(view.keyspaces.first).margin
    let allowed =
      choices(of: margin.nodes) + margin.suppliers.map { nodes(of: $0.name, in: MadeUpCluster.suppliers) }
      + margin.nations.map { nodes(of: "\($0)", in: MadeUpCluster.nations) }
      + MadeUpCluster.names.filter(view.bearsLoss).map { [$0] }
    for lost in Set(allowed) { #expect(try survives(trouble, lost), "\(lost.sorted()) by '\(view.marginLine)'") }
    #expect(try choices(of: margin.nodes + 1).contains { try !survives(trouble, $0) }, "\(view.marginLine)")
    for supplier in margin.harmfulSuppliers {
      #expect(try !survives(trouble, nodes(of: supplier.name, in: MadeUpCluster.suppliers)), "\(supplier)")
    }
  }

  @Test("Nodes that run and cannot reach each other are not told to wait for an election")
  func noElection() throws {
    let summary = try Trouble.allCutOff.cluster().view.summary
    #expect(
      summary.contains("1 of 5 voters are available, 3 are needed. 4 more are running but not participating"),
      "\(summary)")
  }

  @Test("A node that has started and waits is not named as one to bring back")
  func waitingNode() throws {
    let cluster = try VirtualCluster()
    cluster.kill(["england-1", "england-2", "wales-1"])
    try cluster.start("england-2")
    cluster.run(for: .seconds(2))
    let summary = cluster.view.summary
    #expect(summary.contains("bring back 1 of england-1 and wales-1. 1 more is running"), "\(summary)")
    #expect(!summary.contains("never return"))
  }
}
