import QuartetBase
import QuartetModel

extension [WallTime] {
  var latest: WallTime? { self.max { $0.milliseconds < $1.milliseconds } }
  var earliest: WallTime? { self.min { $0.milliseconds < $1.milliseconds } }
}

extension StateRow {
  /// The writer's name in the rows that a restore writes itself. No principal can have this name.
  static let restoreWriter: String = "restore"

  var isWrittenByRestore: Bool { stamp?.writer.name == Self.restoreWriter }

  /// Whether the row was written after `time`. False if it has no timestamp, as is the case below feature level 2.
  func isStamped(after time: WallTime) -> Bool {
    guard let written = stamp?.time else { return false }
    return written.milliseconds > time.milliseconds
  }
}
