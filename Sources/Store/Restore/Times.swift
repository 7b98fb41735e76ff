import QuartetBase
import QuartetModel

extension [WallTime] {
  var latest: WallTime? { self.max { $0.milliseconds < $1.milliseconds } }
  var earliest: WallTime? { self.min { $0.milliseconds < $1.milliseconds } }
}

extension StateRow {
  /// Returns false for a row without a time, as all rows are below feature level 2.
  func isStamped(after time: WallTime) -> Bool {
    guard let written = stamp?.time else { return false }
    return written.milliseconds > time.milliseconds
  }
}
