import QuartetAdministration
import QuartetBase
import QuartetModel

/// Tracks the cluster metadata during a restore, both at the recovery point and at the end of the sources. Later
/// changes by principals that were named with `--distrust` are kept apart.
struct MetadataHistory {
  /// The metadata keys that one principal changed after the recovery point.
  struct PrincipalChanges {
    var keys: Set<ControlKey> = []
    var isIgnored: Bool = false
  }

  let distrusted: [Principal]
  private(set) var atPoint: RestoredMetadata.Rows = [:]
  /// The metadata at the end of the sources, without distrusted writers' changes after the recovery point.
  private(set) var newest: RestoredMetadata.Rows = [:]
  /// The values that distrusted writers set after the recovery point. They are reported, but not restored.
  private(set) var ignored: RestoredMetadata.Rows = [:]
  /// The last writer of each row that changed after the recovery point.
  private(set) var writers: [ControlKey: String] = [:]
  private(set) var activities: [String: PrincipalChanges] = [:]
  /// The rows at the recovery point that a distrusted principal wrote.
  private(set) var suspect: [ControlKey: Stamp] = [:]

  init(distrusting distrusted: [Principal]) { self.distrusted = distrusted }

  func distrusts(_ writer: String) -> Bool { distrusted.contains { $0.description == writer } }

  mutating func takeThroughPoint(_ rows: [StateRow]) {
    for row in rows {
      guard let key = ControlKey(row.key) else { continue }
      atPoint[key] = row.value
      newest[key] = row.value
      let isSuspect = row.value != nil && distrusts(row.stamp?.writer.name ?? "")
      suspect[key] = isSuspect ? row.stamp : nil
    }
  }

  /// Records the metadata changes of one revision after the recovery point.
  mutating func takeAfterPoint(_ rows: [StateRow]) {
    let changes = rows.compactMap { row in ControlKey(row.key).map { (key: $0, value: row.value) } }
    guard !changes.isEmpty else { return }
    let writer = rows[0].stamp?.writer.name ?? ""
    let isIgnored = distrusts(writer) || owesRoleToDistrusted(writer)

    for (key, value) in changes {
      activities[writer, default: PrincipalChanges()].keys.insert(key)
      writers[key] = writer
      if isIgnored {
        activities[writer]?.isIgnored = true
        ignored[key] = value
      } else {
        newest[key] = value
      }
    }
  }

  /// True if `writer` must have been made an administrator by a principal named with `--distrust`. Only administrators
  /// can write metadata. So if the trusted metadata does not give `writer` that role, it came from one of the
  /// distrusted changes.
  private func owesRoleToDistrusted(_ writer: String) -> Bool {
    guard activities.values.contains(where: \.isIgnored), Principal(writer) != nil else { return false }
    let trusted = RestoredMetadata.parsed(newest)
    guard !trusted.grants.isEmpty else { return false }
    return !trusted.administrators.contains { $0 == writer || ($0.hasSuffix("/") && writer.hasPrefix($0)) }
  }
}
