import QuartetBase
import QuartetModel
import QuartetReplica
import QuartetStorage

/// A history that one keyspace can be restored from: a ``BackupFileChain`` or the ``SurvivingHistory``.
protocol RestoreSource {
  var outline: RestoreSourceSummary { get }

  /// Returns the last revision at or before `time`, or nil if the stored timestamps do not determine it.
  func revision(at time: WallTime) throws -> Revision?

  /// Returns the rows of one revision.
  func rows(at revision: Revision) throws -> [StateRow]

  /// Calls `take` for each batch of rows after `position`, in order, with the state's header from the time when that
  /// batch was exported.
  func read(after position: Revision, _ take: (RowBatch, StateHeader) throws -> Void) throws
}

extension RowBatch {
  /// Whether a compaction record shows that the keyspace had passed `floor`, its oldest restorable revision, by `time`.
  /// That record is the only evidence if the revision at the floor was a deletion, which the compaction has removed.
  func hasCompaction(above floor: Revision, by time: WallTime) -> Bool {
    compactions.contains { $0.revision > floor && $0.stamp.time.milliseconds <= time.milliseconds }
  }
}

/// Describes the revisions that a source holds.
///
/// ```
/// 0 ............ floor ================= reach ............ end
///    compacted          can be restored         has gaps
/// ```
struct RestoreSourceSummary {
  /// The node that wrote the backup, or "the survivors".
  var name: String
  /// The first revision that can be restored. Compaction has removed rows of earlier ones.
  var floor = Revision.zero
  /// The last revision that can be restored.
  var reach = Revision.zero
  /// The last revision that the source has rows of. It is above `reach` if there is a gap.
  var end = Revision.zero
  /// The newest state header in the source.
  var header: StateHeader?
  /// The cluster's time of the last row, and that row's revision. They are zero if that is not known.
  var time = WallTime.zero
  var timedRevision = Revision.zero
  /// The last revision that is known to be committed, so the source has every acknowledged write up to it. Later
  /// revisions come from surviving nodes' log entries that may never have been committed.
  var certain = Revision.zero
  /// The source claims to hold all writes from before this time.
  var asOf: WallTime?
  /// Like `asOf`, but by the backup writer's own clock. It is later than `asOf` if the whole cluster was idle.
  var claimedAsOf = WallTime.zero
  /// The state digests and last committed row of the surviving nodes. A backup series leaves these empty, because its
  /// file labels hold them.
  var digests: [StateDigest] = []
  var lastCertainRow: StateRow?

  var canRestoreAnything: Bool { floor <= reach && reach > .zero }

  func canRestore(_ revision: Revision) -> Bool { floor <= revision && revision <= reach }

  /// Returns true if `revision` lies in a gap left by an earlier restore. A restored cluster continues numbering far
  /// above its recovery point, so the revisions in between do not exist.
  func hasSkipped(_ revision: Revision) -> Bool {
    guard let header else { return false }
    return header.skipped.contains { $0.contains(revision) }
  }
}
