import QuartetBase
import QuartetWire
import Testing

@testable import QuartetOperating

@Suite("What must be the same on all nodes")
struct DisagreementTests {
  private static func settings(history: Int64? = 60, etcd: String = "off") -> SharedSettings {
    SharedSettings(history: history.map { .seconds($0) }, others: [.init("service.etcd-keyspace", etcd)])
  }

  private func warnings(withOneNodeAt other: SharedSettings) -> [String] {
    var nodes = MadeUpCluster().view.nodes
    for position in nodes.indices { nodes[position].status?.facts.settings = position == 1 ? other : Self.settings() }
    return ClusterView(nodes: nodes).warnings
  }

  @Test("Equal settings raise no warning")
  func agreement() {
    #expect(warnings(withOneNodeAt: Self.settings()) == [])
  }

  @Test("The node that differs is named first")
  func oneDiffers() {
    #expect(
      warnings(withOneNodeAt: Self.settings(etcd: "wales")) == [
        "the setting service.etcd-keyspace differs between nodes: wales on england-2; "
          + "off on england-1, scotland-1, wales-1 and northern-ireland-1. Give all nodes the same value"
      ])
  }

  @Test("The nodes with the longest retention hold compaction back, and off is the longest")
  func retention() {
    let short = warnings(withOneNodeAt: Self.settings(history: 8)).joined()
    #expect(short.contains("8s on england-2;") && short.contains("and northern-ireland-1 hold compaction back."))
    let off = warnings(withOneNodeAt: Self.settings(history: nil)).joined()
    #expect(off.contains("off on england-2;") && off.contains("england-2 holds compaction back for ever"))
  }

  @Test("Backup keys are compared for each keyspace, and only if they are known")
  func backupKeys() {
    func writer(_ node: String, wales: [UInt8], others: [UInt8]) -> (node: String, backup: BackupStatus) {
      var backup = BackupStatus()
      backup.keyspaces = ["england", "wales"].map { name in
        var keyspace = BackupStatus.Keyspace(name: name)
        keyspace.keys = (name == "wales" ? wales : others).map { Digest(of: [$0]) }
        return keyspace
      }
      return (node, backup)
    }
    let usual = [writer("a", wales: [1], others: [2]), writer("b", wales: [1], others: [2])]
    #expect(Disagreement.ofBackupKeys(usual + [writer("old", wales: [], others: [])]) == [])
    let warnings = Disagreement.ofBackupKeys(usual + [writer("c", wales: [3], others: [2])])
    #expect(warnings.count == 1 && warnings[0].hasPrefix("the backup key of wales differs"), "\(warnings)")
    #expect(warnings.joined().contains("\(Digest(of: [3]).description.prefix(16)) on c;"))
  }
}
