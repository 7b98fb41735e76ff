import QuartetBase
import QuartetModel

/// The work that a leader has proposed in one keyspace, and that is not yet applied. It decides whether the log has room
/// for a write.
///
/// Entries are applied in order, so each write waits for all the work before it in the log. Work is measured as in
/// ``QuartetModel/Evaluation/Cost/work``.
struct UnappliedWork: Sendable {
  /// The work of a put of a few bytes.
  static let plainWrite: Int = 4 * Evaluation.Cost.lookupWork
  /// A write is costly if it may take this much work.
  static let costlyWork: Int = 512 << 10
  /// The log holds no more work than the leader has recently finished in this time.
  private static let target: Interval = .milliseconds(250)
  /// For how long a costly entry counts against a follower, so that one that hangs cannot stop costly writes.
  static let memory: Interval = .seconds(10)

  /// The limit on a fast node. A slow one keeps at least an eighth, and a follower may lag by eight times as much.
  var capacity: Int = 0
  /// The work that the leader finishes in the target time, from proposal to result.
  private var recentThroughput: Int = .max
  /// The same without the time for the commit. It begins at 0, so that a first burst cannot fill a slow leader's log.
  private var applyThroughput: Int = 0
  private var entries: [AdmissionQueue.Write] = []
  private var total: Int = 0
  /// The costly entries that the leader has applied, and some follower has not.
  private var followerBacklog: [AdmissionQueue.Write] = []

  var firstIndex: LogIndex? { entries.first?.index }
  var hasFollowerBacklog: Bool { !followerBacklog.isEmpty }
  var areFollowersBehind: Bool { followerBacklog.reduce(0) { $0 + $1.charge } > 8 * capacity }

  /// A write must leave as much room as it takes, so that a cheaper one still fits.
  func hasRoom(for work: Int) -> Bool {
    // A commit takes about as long for one small entry as for a thousand, so slow disks must not shrink their batches.
    let slowsCommit: Bool = work >= Self.costlyWork || entries.count >= Limits.appendEntriesMax
    let throughput: Int = slowsCommit ? min(recentThroughput, applyThroughput) : applyThroughput
    let limit: Int = min(max(throughput, capacity / 8), capacity)
    return total + 2 * min(work, limit / 3) <= limit
  }

  mutating func add(_ write: AdmissionQueue.Write, work: Int, as index: LogIndex, at now: Moment) {
    total += work
    var entry: AdmissionQueue.Write = write
    entry.command = []
    entry.index = index
    entry.proposed = now
    entry.charge = work
    entry.backlog = total
    entries.append(entry)
  }

  /// Forgets the entries from `index` on, because Raft has refused or truncated them.
  mutating func truncate(from index: LogIndex) {
    while let last = entries.last, last.index >= index { total -= entries.removeLast().charge }
  }

  /// Takes out the entries through `index`. `realWork` is called with each in turn.
  /// - Parameter began: when the leader began to apply them.
  mutating func applied(
    through index: LogIndex, since began: Moment, at now: Moment, realWork: (AdmissionQueue.Write) -> Int
  ) {
    let count: Int = entries.firstIndex { $0.index > index } ?? entries.count
    guard count > 0 else { return }
    var work: Int = 0
    for place in 0..<count {
      total -= entries[place].charge
      let isCostly: Bool = entries[place].charge >= Self.costlyWork
      entries[place].charge = realWork(entries[place])
      work += entries[place].charge
      if isCostly { followerBacklog.append(entries[place]) }
    }
    Self.update(&recentThroughput, with: entries[count - 1].backlog, in: now - entries[count - 1].proposed)
    // A large batch shows the leader's real speed, even if it ends within the target time.
    if work >= capacity / 8 { applyThroughput = 0 }
    Self.update(&applyThroughput, with: work, in: now - began)
    entries.removeFirst(count)
  }

  private static func update(_ throughput: inout Int, with work: Int, in time: Interval) {
    // Without a least time, one small put that ends within a tick of the clock would open the whole log.
    let measured = Int(Int64(work) * target.nanoseconds / max(time, .microseconds(100)).nanoseconds)
    // Quick work shows only that the leader can do at least this much.
    throughput = time > target ? measured : max(throughput, measured)
  }

  mutating func followersApplied(through index: LogIndex, at now: Moment) {
    followerBacklog.removeAll { $0.index <= index || now - $0.proposed > Self.memory }
  }
}
