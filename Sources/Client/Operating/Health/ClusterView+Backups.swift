import QuartetAdministration
package import QuartetBase
package import QuartetWire

/// The lines and warnings about backups in `quartet cluster status`.
extension ClusterView {
  private static let lagMax = Interval.seconds(60)

  /// The nodes that answer and have a `[backup]` table.
  package var writers: [(node: NodeAnswer, backup: BackupStatus)] {
    nodes.compactMap { node in
      guard let backup = node.status?.facts.backup, !backup.keyspaces.isEmpty else { return nil }
      return (node, backup)
    }
  }

  /// Returns the name of a reachable node that encrypts backups to the key with this hash, or nil if there is none.
  package func backupWriter(usingKey hash: Digest) -> String? {
    writers.first { writer in writer.backup.keyspaces.contains { $0.keys.contains(hash) } }?.node.name
  }

  package var backupLines: [String] {
    guard !keyspaces.isEmpty else { return [] }
    guard !writers.isEmpty else {
      return ["No \(nodes.allSatisfy { $0.status != nil } ? "" : "reachable ")node writes backups."]
    }
    let lags = writers.map { node, backup in
      backup.keyspaces.contains { $0.revision == .zero }
        ? "\(node.name) has no full copy yet" : "\(node.name) is \(Quantities.text(backup.lag)) behind"
    }
    return ["Backups: \(lags.joined(separator: ", "))."]
  }

  var backupWarnings: [String] {
    writerWarnings + Disagreement.ofBackupKeys(writers.map { ($0.node.name, $0.backup) })
      + [loneWriterWarning].compactMap(\.self)
  }

  /// A warning if too few suppliers write backups, because ransomware at one could destroy them all. A cluster without
  /// TLS, or that of `quartet dev`, may have no backups at all.
  var loneWriterWarning: String? {
    let members = writers.map(\.node).filter { $0.row == nil || $0.row?.state == .member }
    let suppliers = Set(members.map(\.file.supplier))
    let needed = rows.setUp?.backupSuppliers ?? SetUpRow.safeBackupSuppliers
    guard suppliers.count < needed else { return nil }
    let scope = nodes.allSatisfy { $0.status != nil } ? "" : "among the reachable nodes, "
    guard let supplier = suppliers.first else {
      let isDevelopment: Bool = nodes.contains { $0.file.pid != 0 }
      guard usesTLS == true, !isDevelopment, !keyspaces.isEmpty else { return nil }
      return "\(scope)no node writes backups: see 'Set up backups' in BACKUP.md"
    }
    return "\(scope)only supplier \(supplier) writes backups (\(WriteProblem.list(members.map(\.name)))). "
      + "Enable backups at a second supplier: see 'Set up backups' in BACKUP.md"
  }

  private var writerWarnings: [String] {
    writers.compactMap { node, backup in
      if !backup.problem.isEmpty { return "\(node.name) cannot write its backups: \(backup.problem)" }
      guard backup.lag > Self.lagMax else { return nil }
      let late = backup.keyspaces.filter { $0.lag > Self.lagMax }.map(\.name)
      if late.allSatisfy(cutOffKeyspaces.contains) {
        return "the backups of \(node.name) are \(Quantities.text(backup.lag)) behind, but only in "
          + "\(WriteProblem.list(late)), which seems to be partitioned"
      }
      let cause = backup.keyspaces.contains(where: \.isCopying) ? "a full copy is being written, or " : ""
      return
        "the backups of \(node.name) are \(Quantities.text(backup.lag)) behind: \(cause)its storage is slow or hangs, "
        + "or the node has no contact with a leader"
    }
  }
}
