import QuartetAdministration
import QuartetBase
import QuartetModel
import QuartetRaft
import Testing

@testable import QuartetOperating
@testable import QuartetReplica

@Suite("A cluster that is found below level 5")
struct OwnUpgradeTests {
  private func states(of cluster: VirtualCluster) -> [(written: UInt16, recorded: UInt16?, era: UInt32)] {
    cluster.nodes.compactMap(\.process?.replicas).map {
      ($0.groups[0].header.featureLevel, $0.control.rows.level, $0.groups[0].raft.committedEra)
    }
  }

  @Test("It writes level 5 at once, and begins an era only when every member is connected", arguments: 1...3)
  func raises(level: UInt16) throws {
    let cluster = try VirtualCluster(level: level, down: ["wales-1"])
    cluster.run(for: .seconds(20))
    #expect(states(of: cluster).count == 4)
    #expect(states(of: cluster).allSatisfy { $0.written == 5 && $0.recorded == nil && $0.era == 0 })
    #expect(cluster.view.warnings.contains { $0.hasPrefix("the upgrade is not finished") })

    try cluster.start("wales-1")
    cluster.run(for: .seconds(20))
    #expect(states(of: cluster).allSatisfy { $0.written == 5 && $0.recorded == 5 && $0.era == 1 })
    #expect(cluster.takesWrite() && !cluster.view.warnings.contains { $0.hasPrefix("the upgrade is not finished") })
  }
}
