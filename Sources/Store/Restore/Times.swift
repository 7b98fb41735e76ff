import QuartetBase
import QuartetModel

extension [WallTime] {
  var latest: WallTime? { self.max { $0.milliseconds < $1.milliseconds } }
  var earliest: WallTime? { self.min { $0.milliseconds < $1.milliseconds } }
}

extension StateRow {
  /// Whether the row was written after `time`. False if it has no timestamp, as is the case below feature level 2.
  func isStamped(after time: WallTime) -> Bool {
    guard let written = stamp?.time else { return false }
    return written.milliseconds > time.milliseconds
  }
}
