import QuartetBase
import QuartetRaft

/// Decides when a group's state is committed. The log is durable already, so no answer waits for that.
///
/// A commit writes every changed page whole. Batches that share one write the pages that they have in common once.
struct CommitPace {
  /// New keys begin with their minute, so the pages that they touch repeat within seconds, however large the store is.
  private static let interval: Interval = .seconds(2)
  /// Reads wait while a held batch is applied, so a larger one is committed by itself.
  private static let batchBytesMax: Int = 512 << 10
  /// What is held must fit SQLite's cache, and is stored again after a rollback.
  private static let heldBytesMax: Int = 4 << 20
  /// An entry counts for so much besides its payload.
  private static let entryBytes: Int = 256

  private var due: Moment = .never
  private var heldBytes: Int = 0

  /// Returns whether the batch of these entries is to be held.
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

  /// Returns true once when the held batches are to be committed.
  mutating func takeDueCommit(at now: Moment) -> Bool {
    guard now >= due else { return false }
    self = CommitPace()
    return true
  }
}
