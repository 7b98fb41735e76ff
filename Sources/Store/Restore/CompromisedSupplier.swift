package import QuartetAdministration
import QuartetBackup
import QuartetBase

/// A supplier whose nodes may have run an attacker's program (`--compromised`).
///
/// Such a node can write any file on its own storage. As leader, it can also write any cluster metadata into the other
/// nodes' files. So its nodes are known only from the operator's cluster file, never from the sources.
package struct CompromisedSupplier {
  package let name: String
  /// The access rules to restore. If nil, those of the recovery point are restored.
  let rules: ApprovedRules?
  private let ownNodes: Set<String>
  private let otherNodes: Set<String>
  /// A warning for each source that was left out.
  private(set) var warnings: [String] = []

  /// - Parameter suppliers: each node's supplier, by the node's name.
  package init(_ name: String, suppliers: [String: String], rules: ApprovedRules?) throws {
    let label: String = Principal.label(ofSupplier: name)
    let own: [String: String] = suppliers.filter { Principal.label(ofSupplier: $0.value) == label }
    guard let known = own.values.first else {
      throw ArchiveError(
        .refused,
        "the cluster file has no node of a supplier '\(name)', only of "
          + "\(Set(suppliers.values).sorted().joined(separator: ", ")). "
          + "Give --cluster a cluster or topology file from before the attack")
    }
    self.name = known
    self.rules = rules
    ownNodes = Set(own.keys)
    otherNodes = Set(suppliers.keys).subtracting(ownNodes)
  }

  /// Returns the sources that the supplier could not write to, as far as their names and writers show.
  /// - Parameter excluded: the writers and series that the operator has excluded, and so accounted for.
  package mutating func trusted(among paths: [String], excluded: [String]) throws -> [String] {
    var kept: [String] = []
    for path in paths {
      guard let reason = try objection(to: path, excluded: excluded) else {
        kept.append(path)
        continue
      }
      warnings.append("'\(path)' is left out, because \(reason)")
    }
    guard !kept.isEmpty else {
      throw ArchiveError(.notThere, (["no source is left: add another supplier's"] + warnings).joined(separator: "\n"))
    }
    return kept
  }

  private func objection(to path: String, excluded: [String]) throws -> String? {
    // Decide by the path before reading anything, as in `survivors/NODE` and `storage/NODE/repository/CLUSTER`.
    let names: [String] = path.split(separator: "/").map(String.init)
    let owner: String? = names.last { ownNodes.contains($0) || otherNodes.contains($0) }
    if let owner, ownNodes.contains(owner) { return "it belongs to \(owner) of supplier \(name)" }

    var isAccountedFor: Bool = owner != nil
    if !SurvivingNode.isDataDirectory(path) {
      let series: [BackupSeries] = try BackupRepository.inSight(of: [path]).flatMap { $0.series.values.joined() }
      let own: [BackupSeries] = series.filter { ownNodes.contains($0.name.node) }
      // Backups are not signed, so a writer can also forge files under the other writers' names.
      if let node = own.filter({ !excluded.contains(where: $0.hasTitle) }).map(\.name.node).min() {
        return "\(node) of supplier \(name) could write to it. If it could reach only its own files there, "
          + "add --without \(node)"
      }
      if !own.isEmpty { isAccountedFor = true }
    }
    guard isAccountedFor else {
      throw ArchiveError(
        .refused,
        "the supplier of '\(path)' is unknown: put it in a directory that is named after its node in the cluster file, "
          + "or leave it out")
    }
    return nil
  }
}
