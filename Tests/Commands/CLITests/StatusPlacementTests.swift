import QuartetBase
import QuartetRaft
import QuartetTopology
import QuartetWire
import Testing

@testable import QuartetAdministration
@testable import QuartetOperating

@Suite("What status says of the backups of a nation that is ruled at home")
struct StatusPlacementTests {
  private let voters = ["england-1", "england-2", "wales-1"]

  /// Returns a view in which England has a local quorum and its third node was removed. Only a Welsh node writes
  /// backups.
  private func view(_ cluster: MadeUpCluster, lag: Interval) throws -> ClusterView {
    let members = try MadeUpCluster.rows()
    let third = NodeDescription(
      id: try #require(NodeID("england-3")), nation: .england, supplier: members[0].node.supplier)
    let removed = try NodeRow(node: third, store: Identifier(high: 2, low: 1)).with(state: .removed)
    let replicas = members.enumerated().map {
      GroupRow.Replica(replica: ReplicaID(UInt64($0 + 1)), node: $1.node.id, store: $1.store, role: .voter)
    }
    let group = try GroupRow(members: replicas).placing(Set(voters.compactMap { NodeID($0) }), by: HomeRule(.england))
    var backup = BackupStatus()
    backup.keyspaces = [.init(name: "england"), .init(name: "wales")]
    backup.keyspaces[0].lag = lag
    return cluster.view { status, facts in
      status.detail.controlRevision = Revision(5)
      status.detail.members = [.init(name: status.node, nation: "", supplier: "", client: "", peer: "", http: "")]
      status.groups[1].voters = voters
      facts.rows.rows = (members + [removed]).map { .init(key: ControlKey.node($0.node.id).key, value: $0.bytes) }
      facts.rows.rows.append(.init(key: ControlKey.group(keyspace: "england").key, value: group.bytes))
      if status.node == "wales-1" { facts.backup = backup }
    }
  }

  @Test("A removed node does not hide that the nation has no writer")
  func removedWriter() throws {
    let warnings = try view(MadeUpCluster(), lag: .zero).placementWarnings
    #expect(warnings.contains { $0.hasPrefix("no node in england writes backups") }, "\(warnings)")
  }

  @Test("A writer abroad is not blamed for the cut")
  func lagOfCut() throws {
    let cut = MadeUpCluster(down: ["england-1", "england-2"], leaders: ["wales": "wales-1"])
    let warnings = try view(cut, lag: .seconds(90)).backupWarnings
    #expect(warnings.contains { $0.hasSuffix("only in england, which seems to be partitioned") }, "\(warnings)")
  }
}
