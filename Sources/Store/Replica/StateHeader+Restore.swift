import QuartetBase
import QuartetModel

extension StateHeader {
  /// The revisions of the rows that the last restore created itself, such as placeholders for the requests that it
  /// undid. Nil if there are none.
  ///
  /// A restore leaves a gap in the revisions after the backup's rows (`skipped`). Its own rows follow that gap, and
  /// precede the new cluster's first log entry.
  var restoreRevisions: ClosedRange<Revision>? {
    guard let lastSkipped = skipped.last?.upperBound, lastSkipped.rawValue < base else { return nil }
    return Revision(lastSkipped.rawValue + 1)...Revision(base)
  }
}
