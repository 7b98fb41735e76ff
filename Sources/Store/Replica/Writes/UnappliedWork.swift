import QuartetBase
import QuartetModel

/// The work that a leader has proposed in one keyspace, and that is not yet applied. It decides whether the log has room
/// for a write.
///
/// Entries are applied in order, so each write waits for all the work before it in the log. Work is measured as in
/// ``QuartetModel/Evaluation/Cost/work``.
struct UnappliedWork: Sendable {
  struct Entry: Sendable {
    let index: LogIndex
    let owner: AdmissionQueue.Owner
    let commandBytes: Int
    /// The lower figure, the risk and the advance of its ``AdmissionQueue/Write``.
    let expected: (work: Int, risk: Int, advance: Int)
    /// The upper bound on its work, or its real work once the leader has applied it.
    var work: Int
    let proposed: Moment
    /// The unapplied work when it was proposed, including its own.
    let backlog: Int
  }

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
  private var recentThroughput: Int = .max
  private var entries: [Entry] = []
  private var total: Int = 0
  /// The costly entries that the leader has applied, and some follower has not.
  private var followerBacklog: [Entry] = []

  var firstIndex: LogIndex? { entries.first?.index }
  var hasFollowerBacklog: Bool { !followerBacklog.isEmpty }
  var areFollowersBehind: Bool { followerBacklog.reduce(0) { $0 + $1.work } > 8 * capacity }

  /// A write must leave as much room as it takes, so that a cheaper one still fits.
  func hasRoom(for work: Int) -> Bool {
    // A commit takes about as long for one small entry as for a thousand, so slow disks must not shrink their batches.
    let isPaced: Bool = work >= Self.costlyWork || entries.count >= Limits.appendEntriesMax
    let limit: Int = isPaced ? min(max(recentThroughput, capacity / 8), capacity) : capacity
    return total + 2 * min(work, limit / 3) <= limit
  }

  mutating func add(_ write: AdmissionQueue.Write, work: Int, as index: LogIndex, at now: Moment) {
    total += work
    entries.append(
      Entry(
        index: index, owner: write.owner, commandBytes: write.command.count,
        expected: (write.work.lowerBound, write.risk, write.advance),
        work: work, proposed: now, backlog: total))
  }

  /// Forgets the entries from `index` on, because Raft has refused or truncated them.
  mutating func truncate(from index: LogIndex) {
    while let last = entries.last, last.index >= index { total -= entries.removeLast().work }
  }

  /// Takes out the entries through `index`. `realWork` is called with each in turn.
  mutating func applied(through index: LogIndex, at now: Moment, realWork: (Entry) -> Int) {
    let count: Int = entries.firstIndex { $0.index > index } ?? entries.count
    guard count > 0 else { return }
    for place in 0..<count {
      total -= entries[place].work
      let isCostly: Bool = entries[place].work >= Self.costlyWork
      entries[place].work = realWork(entries[place])
      if isCostly { followerBacklog.append(entries[place]) }
    }
    let took: Interval = max(now - entries[count - 1].proposed, .microseconds(1))
    let throughput = Int(Int64(entries[count - 1].backlog) * Self.target.nanoseconds / took.nanoseconds)
    // A quick entry shows only that the leader can do at least this much.
    recentThroughput = took > Self.target ? throughput : max(recentThroughput, throughput)
    entries.removeFirst(count)
  }

  mutating func followersApplied(through index: LogIndex, at now: Moment) {
    followerBacklog.removeAll { $0.index <= index || now - $0.proposed > Self.memory }
  }
}
