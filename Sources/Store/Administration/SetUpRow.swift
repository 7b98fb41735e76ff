package import QuartetBase
import QuartetJSON

/// The row `c/set-up`, which `cluster init` writes for a new cluster with TLS. It records the risks that were accepted.
///
/// Its presence also gives the nodes a default retention. The row holds no duration, so forging it cannot destroy
/// recent history.
public struct SetUpRow: Hashable, Sendable {
  /// How long a node keeps history if its settings do not say.
  package static let history: Interval = .seconds(35 * 86_400)
  /// With backups at two suppliers, ransomware at one cannot destroy them all.
  package static let safeBackupSuppliers: Int = 2

  /// How many suppliers must write backups.
  package var backupSuppliers: Int = Self.safeBackupSuppliers
  /// The failures that stop writes despite a survival goal, such as "supplier A".
  package var acceptedLosses: [String] = []

  package init() {}

  /// Ignores invalid fields, because nodes of 0.8.0 do not read this row, and all nodes must agree on whether the
  /// metadata is valid.
  init(from bytes: [UInt8]) {
    let json: JSONValue? = try? JSONValue(parsing: bytes)
    if let count = json?["backup_suppliers"]?.int64 { backupSuppliers = Int(count) }
    acceptedLosses = json?["accepted_losses"]?.array?.compactMap(\.string) ?? []
  }

  var bytes: [UInt8] {
    let json: JSONValue = [
      "backup_suppliers": .integer(backupSuppliers), "accepted_losses": .array(acceptedLosses.map { .string($0) }),
    ]
    return json.serialized()
  }
}
