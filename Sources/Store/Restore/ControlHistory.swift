import QuartetAdministration
import QuartetBase
import QuartetModel

/// The control rows at the point of a restore, and as they were when the sources end.
struct ControlHistory {
  private(set) var atPoint: RestoredControl.Rows = [:]
  private(set) var newest: RestoredControl.Rows = [:]
  /// Who has last changed each row after the point.
  private(set) var writers: [ControlKey: String] = [:]
  let distrusted: [Principal]
  /// The rows that each distrusted name has changed after the point.
  private(set) var ignored: [Principal: Set<ControlKey>] = [:]

  init(distrusting distrusted: [Principal]) { self.distrusted = distrusted }

  mutating func takeThroughPoint(_ rows: [StateRow]) {
    for row in rows {
      guard let key = ControlKey(row.key) else { continue }
      atPoint[key] = row.value
      newest[key] = row.value
    }
  }

  mutating func takeAfterPoint(_ rows: [StateRow]) {
    for row in rows {
      guard let key = ControlKey(row.key) else { continue }
      let writer = row.stamp?.writer.name ?? ""
      if let name = distrusted.first(where: { $0.description == writer }) {
        ignored[name, default: []].insert(key)
      } else {
        newest[key] = row.value
        writers[key] = writer
      }
    }
  }
}
