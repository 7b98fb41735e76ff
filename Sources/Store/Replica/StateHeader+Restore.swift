import QuartetBase
import QuartetModel

extension StateHeader {
  /// The revisions at which the last restore has written rows of its own. They lie between the
  /// revisions that it skipped and the first entry of the log.
  var restoreRevisions: ClosedRange<Revision>? {
    guard let lastSkipped = skipped.last?.upperBound, lastSkipped.rawValue < base else { return nil }
    return Revision(lastSkipped.rawValue + 1)...Revision(base)
  }
}
