import QuartetBase
import QuartetModel
import QuartetRaft
import QuartetRights
import QuartetWire

/// Reads of one group from arrival to answer.
///
/// A linearizable read: asked (a nonce is out) → waiting (an index came; not yet applied) → running (a reader thread has
/// it). All that arrive in one turn share one nonce.
///
/// An answer holds for every read that arrived before its question was asked. So a repeated question carries no reads, and
/// the earlier one stays open. Otherwise no read would succeed where answers take longer than the pause between questions.
struct ReadTable {
  struct Pending {
    var client: ClientToken
    var request: ReadRequest
    var arrived: Moment
    var caller: Caller?
    /// If it is set, it is answered in place of the request's query.
    var changes: ChangeQuery?
    /// What the answer will be as fresh as: the moment at which the question was sent whose answer it rests on.
    var basis: Moment = .zero
    /// What vouches for `basis`.
    var witness = Witness.leader
    /// Rests on the leader's lease, which is checked again at the answer.
    var byLease = false
    /// What was applied when a reader got it: an answer from an older state is none.
    var atLeast = Revision.zero
    /// Its client is gone, so it gets no further slice.
    var isAbandoned = false
    var mayBeStale: Bool { if case .stale = request.consistency { true } else { false } }
    /// Whether it asks for the state at an earlier revision, which the answer then carries.
    var isPinned: Bool { request.query.revision > .zero }
  }

  /// What tells the age of a stale answer.
  enum Witness: Equatable {
    /// A leader confirmed the state after the read arrived.
    case leader
    /// A leader confirmed the state earlier, and this node's running clock has measured the time since.
    case runningClock
    /// The same, but the state has reached a revision whose age the client knows.
    case client
    /// No leader has confirmed the state since the start. It holds everything that was committed before this date.
    case date(WallTime)
  }

  var queued: [Pending] = []
  var asked: [(nonce: ReadNonce, at: Moment, reads: [Pending])] = []
  var waiting: [(index: LogIndex, read: Pending)] = []
  /// By the number of their job.
  var running: [UInt64: Pending] = [:]
  /// Answered "ask again"; they go out with the next tick or leader.
  var retrying: [Pending] = []
  var freshness = FreshnessMarks()
  /// When `freshness` began to be kept.
  var agesKeptSince: Moment
  var counter: UInt64 = 0

  var count: Int {
    queued.count + waiting.count + running.count + retrying.count + asked.reduce(0) { $0 + $1.reads.count }
  }
  var isIdle: Bool { asked.isEmpty && retrying.isEmpty && waiting.isEmpty && queued.isEmpty }

  /// Whether a caller waits for what is applied. A question of the replica's own, how fresh its state is, has none.
  var isAwaited: Bool {
    !waiting.isEmpty || !queued.isEmpty || !retrying.isEmpty || asked.contains { !$0.reads.isEmpty }
  }

  mutating func nextNonce(_ replica: ReplicaID, _ bootCount: UInt64) -> ReadNonce {
    counter += 1
    return ReadNonce(replica: replica, bootCount: bootCount, counter: counter)
  }

  /// Forgets how old the state is: this node's clock has lost time since.
  mutating func forgetAges(at now: Moment) {
    agesKeptSince = now
    freshness = FreshnessMarks()
    retrying += asked.flatMap(\.reads)
    asked = []
  }

  /// Takes a question with its reads. A confirmation also takes the earlier questions, whose reads it serves too.
  mutating func take(_ nonce: ReadNonce, isConfirmed: Bool) -> (at: Moment, reads: [Pending])? {
    guard let position = asked.firstIndex(where: { $0.nonce == nonce }) else { return nil }
    let found = asked.remove(at: position)
    guard isConfirmed, position > 0 else { return (found.at, found.reads) }
    defer { asked.removeFirst(position) }
    return (found.at, asked[..<position].flatMap(\.reads) + found.reads)
  }

  mutating func takeRunning(_ job: UInt64) -> Pending? { running.removeValue(forKey: job) }

  /// Takes those whose index is applied.
  mutating func takeReady(_ applied: LogIndex) -> [Pending] {
    guard waiting.contains(where: { $0.index <= applied }) else { return [] }
    let ready = waiting.filter { $0.index <= applied }.map(\.read)
    waiting.removeAll { $0.index <= applied }
    return ready
  }

  /// Takes every read that no reader thread has.
  mutating func takeUnstarted() -> [Pending] {
    let unstarted = queued + retrying + waiting.map(\.read) + asked.flatMap(\.reads)
    queued = []
    retrying = []
    waiting = []
    for position in asked.indices { asked[position].reads = [] }
    return unstarted
  }

  /// Takes every read that has waited beyond `limit`; answers still out for them are dropped.
  mutating func takeOverdue(at now: Moment, limit: Interval) -> [Pending] {
    func isOverdue(_ read: Pending) -> Bool { now - read.arrived > limit }
    var overdue = retrying.filter(isOverdue) + waiting.map(\.read).filter(isOverdue)
    retrying.removeAll(where: isOverdue)
    waiting.removeAll { isOverdue($0.read) }
    for position in asked.indices {
      overdue += asked[position].reads.filter(isOverdue)
      asked[position].reads.removeAll(where: isOverdue)
    }
    // Questions without reads tell the age of the state, which even a slow answer improves.
    asked.removeAll { now - $0.at > max(limit, .seconds(1)) }
    return overdue
  }

  /// When to ask again: at once after the answer "ask again", or if reads wait and no question was asked for `limit`.
  func repetitionDue(after limit: Interval) -> Moment {
    guard retrying.isEmpty else { return .zero }
    guard let newest = asked.last, asked.contains(where: { !$0.reads.isEmpty }) else { return .never }
    return newest.at + limit
  }

  /// Forgets the reads of a client that is gone, but for those that a reader thread has or will get: they count until it
  /// has done them, or clients that come and go would fill its queue without end.
  mutating func drop(connection: UInt64) {
    for job in running.filter({ $0.value.client.connection == connection }).keys { running[job]?.isAbandoned = true }
    queued.removeAll { $0.client.connection == connection }
    waiting.removeAll { $0.read.client.connection == connection }
    retrying.removeAll { $0.client.connection == connection }
    for position in asked.indices { asked[position].reads.removeAll { $0.client.connection == connection } }
  }
}
