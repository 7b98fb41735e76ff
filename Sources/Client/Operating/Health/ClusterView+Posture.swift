import QuartetAdministration

extension ClusterView {
  /// The protections that the cluster lacks by somebody's choice.
  package var postureLines: [String] {
    guard usesTLS != false else {
      return ["Insecure: the cluster has no TLS, so every local user has full access. Store no real patients."]
    }
    guard let setUp = rows.setUp else { return [] }
    var accepted: [String] = []
    if !setUp.acceptedLosses.isEmpty {
      accepted.append("writes need not survive the loss of \(setUp.acceptedLosses.joined(separator: " or "))")
    }
    if Set(writers.map(\.node.file.supplier)).count < SetUpRow.safeBackupSuppliers,
      setUp.backupSuppliers < SetUpRow.safeBackupSuppliers
    {
      accepted.append(setUp.backupSuppliers == 0 ? "no backups are needed" : "one supplier's backups are enough")
    }
    return accepted.isEmpty ? [] : ["Accepted at set-up: \(accepted.joined(separator: "; "))."]
  }
}
