import QuartetAdministration
import QuartetBase
import QuartetModel

/// The control rows at the point of a restore, and as they were when the sources end.
struct ControlHistory {
  /// What one name has changed after the point.
  struct Activity {
    var keys: Set<ControlKey> = []
    var isIgnored: Bool = false
  }

  let distrusted: [Principal]
  private(set) var atPoint: RestoredControl.Rows = [:]
  /// The rows at the end, without the changes that are ignored.
  private(set) var newest: RestoredControl.Rows = [:]
  /// The values that ignored changes have given to rows.
  private(set) var ignored: RestoredControl.Rows = [:]
  /// The last writer of each row that was changed after the point.
  private(set) var writers: [ControlKey: String] = [:]
  private(set) var activities: [String: Activity] = [:]
  /// The rows at the point that a distrusted name has written.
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

  /// Takes the rows of one revision.
  mutating func takeAfterPoint(_ rows: [StateRow]) {
    let changes = rows.compactMap { row in ControlKey(row.key).map { (key: $0, value: row.value) } }
    guard !changes.isEmpty else { return }
    let writer = rows[0].stamp?.writer.name ?? ""
    let isIgnored = distrusts(writer) || owesRoleToDistrusted(writer)

    for (key, value) in changes {
      activities[writer, default: Activity()].keys.insert(key)
      writers[key] = writer
      if isIgnored {
        activities[writer]?.isIgnored = true
        ignored[key] = value
      } else {
        newest[key] = value
      }
    }
  }

  /// Only an administrator can write control rows. A writer who is none without the ignored changes was made one by
  /// a thief.
  private func owesRoleToDistrusted(_ writer: String) -> Bool {
    guard activities.values.contains(where: \.isIgnored), Principal(writer) != nil else { return false }
    let trusted = RestoredControl.parsed(newest)
    guard !trusted.grants.isEmpty else { return false }
    return !trusted.administrators.contains { $0 == writer || ($0.hasSuffix("/") && writer.hasPrefix($0)) }
  }
}
