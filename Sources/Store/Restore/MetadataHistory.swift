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
  /// What `newest` was at the end of each cluster before the one that is being read.
  private var earlierEnds: [RestoredMetadata.Rows] = []
  /// The values that distrusted writers set after the recovery point. They are reported, but not restored.
  private(set) var ignored: RestoredMetadata.Rows = [:]
  /// The rows that distrusted writers set or deleted after the recovery point.
  private var ignoredKeys: Set<ControlKey> = []
  /// The last writer of each row that changed after the recovery point.
  private(set) var writers: [ControlKey: String] = [:]
  private(set) var activities: [String: PrincipalChanges] = [:]
  /// The rows at the recovery point that a distrusted principal wrote.
  private(set) var suspect: [ControlKey: Stamp] = [:]
  /// The keys under `c/` at the recovery point that are no known kind of cluster metadata.
  private(set) var unknownKeys: Set<Key> = []

  init(distrusting distrusted: [Principal]) { self.distrusted = distrusted }

  /// The metadata at the end of the restored cluster's sources, and then at the end of each later cluster's.
  var ends: [RestoredMetadata.Rows] { earlierEnds + [newest] }

  func distrusts(_ writer: String) -> Bool { distrusted.contains { $0.description == writer } }

  mutating func takeThroughPoint(_ rows: [StateRow]) {
    for row in rows {
      guard let key = ControlKey(row.key) else {
        if row.value == nil { unknownKeys.remove(row.key) }
        if row.value != nil, ControlKey.range.contains(row.key) { unknownKeys.insert(row.key) }
        continue
      }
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
        ignoredKeys.insert(key)
      } else {
        newest[key] = value
      }
    }
  }

  mutating func beginLaterCluster() { earlierEnds.append(newest) }

  /// Records the changes to access in one revision of a later cluster. Its members and settings are of no concern.
  mutating func takeFromLaterCluster(_ rows: [StateRow]) {
    let changes: [StateRow] = rows.filter { row in
      guard let key = ControlKey(row.key) else { return false }
      // A restore without `--distrust` has repeated the thief's changes under its own name.
      return key.isAccessRule && !(row.isWrittenByRestore && ignoredKeys.contains(key))
    }
    takeAfterPoint(changes)
  }

  /// Removes the grants and tokens that are not among `live` from the newest metadata.
  mutating func withdrawAccess(except live: Set<ControlKey>) {
    for key in newest.keys where !live.contains(key) {
      if case .grant = key { newest[key] = nil }
      if case .token = key { newest[key] = nil }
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
