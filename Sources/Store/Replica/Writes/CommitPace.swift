import QuartetBase
import QuartetRaft

/// Decides when applied batches are committed to a group's SQLite state file. Replies do not wait for this, because the
/// Raft log is already durable.
///
/// A commit rewrites every changed page in full. Holding several batches in one open transaction writes their common
/// pages only once.
struct CommitPace {
  /// The longest delay before a commit. A few seconds are enough for many writes to share a page, however large the
  /// file is, because new keys start with their minute of creation and so sort next to each other.
  private static let interval: Interval = .seconds(2)
  /// A batch larger than this is committed at once, because reads are blocked while a batch is applied in the shared
  /// open transaction.
  private static let batchBytesMax: Int = 512 << 10
  /// The limit on uncommitted data, which must fit in SQLite's cache and is written again after a rollback.
  private static let heldBytesMax: Int = 4 << 20
  /// The overhead counted for each entry, in addition to its payload.
  private static let entryBytes: Int = 256

  private var due: Moment = .never
  private var heldBytes: Int = 0

  /// Returns true if these entries should stay in the open transaction, or false if they should be committed at once.
  mutating func holds(_ entries: [Entry], at now: Moment) -> Bool {
    let bytes = entries.reduce(0) { $0 + Self.entryBytes + $1.payload.count }
    guard bytes <= Self.batchBytesMax, heldBytes + bytes <= Self.heldBytesMax else {
      self = CommitPace()
      return false
    }
    heldBytes += bytes
    due = min(due, now + Self.interval)
    return true
  }

  /// Returns true, and resets the timer, if the open transaction is due to be committed.
  mutating func takeDueCommit(at now: Moment) -> Bool {
    guard now >= due else { return false }
    self = CommitPace()
    return true
  }
}
