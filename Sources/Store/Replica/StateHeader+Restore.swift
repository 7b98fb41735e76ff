import QuartetBase
import QuartetModel

extension StateHeader {
  /// The revisions of the rows that the last restore itself wrote, as opposed to those it copied from a backup. They
  /// lie between the revisions that the restore skipped and the first log entry. Nil if there are none.
  var restoreRevisions: ClosedRange<Revision>? {
    guard let lastSkipped = skipped.last?.upperBound, lastSkipped.rawValue < base else { return nil }
    return Revision(lastSkipped.rawValue + 1)...Revision(base)
  }
}
