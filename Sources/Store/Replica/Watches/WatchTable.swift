import QuartetBase
import QuartetModel
import QuartetRights
import QuartetWire

/// The watchers' long polls that are pending at a leader.
///
/// The table decides when to read changes and from which revision. It stores no rows: all of them come from the state
/// file.
struct WatchTable: Sendable {
  static let rangesMax = 4_096
  static let pollsMax = 16_384
  static let waitMax = Interval.seconds(1)
  /// The rate limit on replies that carry rows. Above it, watchers get fewer and larger replies, so that writes keep
  /// priority.
  private static let answersPerSecond: Int64 = 2_000
  private static let readingsMax = 32
  /// A read of changes that starts more than this many revisions in the past may occupy a reader thread for a long
  /// time, so only one such read runs at a time.
  private static let nearRevisions: UInt64 = 1_024
  private static let forgetAfter = Interval.seconds(5)

  struct PendingLongPoll: Sendable {
    let client: ClientToken
    let caller: Caller?
    let arrived: Moment
    let due: Moment
    /// The query, with `wait` set to zero so that otherwise equal queries can share a read.
    var query: ChangeQuery

    /// Moves the poll's position forward. Call this only if nothing in its range has changed between that position and
    /// `revision`.
    mutating func advance(to revision: Revision) {
      if revision > query.after { (query.after, query.skip) = (revision, 0) }
    }
  }

  /// One read of the state file, shared by polls with the same query.
  struct PendingChangeRead: Sendable {
    let query: ChangeQuery
    var polls: [PendingLongPoll]
    var isFar = false
    /// A moment at which the state being read was known to be up to date, or nil if there is none.
    var basis: Moment?
    /// The applied revision when the read began.
    var revision = Revision.zero
  }

  private struct WatchedRange: Sendable {
    let range: KeyRange
    /// Nothing in the range has changed after this revision.
    var touched: Revision
    var lastAsked: Moment
    /// The polls that wait for a change in this range. Invariant: each has already received all changes through the
    /// revision `touched`.
    var held: [PendingLongPoll] = []
  }

  private var watched: [WatchedRange] = []
  private var places: [KeyRange: Int] = [:]
  /// The last applied revision that `watched` reflects.
  private var seen = Revision.zero
  private var ready: [PendingChangeRead] = []
  private var readings: [(job: UInt64, reading: PendingChangeRead)] = []
  private(set) var count = 0
  /// The number of pending polls per authenticated caller.
  private(set) var counts: [String: Int] = [:]
  /// Limits the rate of replies. Each reply moves this time further into the future, and no new read starts while it is
  /// a second or more ahead of the clock.
  private var paidUntil = Moment.zero

  var isInUse: Bool { !watched.isEmpty || count > 0 }

  /// Adds a poll. Returns false if the limit on polls or watched ranges is reached.
  mutating func add(_ poll: PendingLongPoll, applied revision: Revision) -> Bool {
    if revision != seen { applied(from: seen, through: revision, changing: nil) }
    let range = poll.query.range
    if places[range] == nil, watched.count >= Self.rangesMax { forget(askedBefore: .never) }
    guard count < Self.pollsMax, places[range] != nil || watched.count < Self.rangesMax else { return false }
    if places[range] == nil {
      places[range] = watched.count
      watched.append(WatchedRange(range: range, touched: revision, lastAsked: poll.arrived))
    }
    guard let place = places[range] else { preconditionFailure("the poll's range is missing from the watch table") }
    count += 1
    if let name = poll.caller?.writer.name { counts[name, default: 0] += 1 }
    watched[place].lastAsked = poll.arrived
    if poll.query.after >= watched[place].touched { watched[place].held.append(poll) } else { enqueue(poll) }
    return true
  }

  private mutating func enqueue(_ poll: PendingLongPoll) {
    // Look for an equal query among the last 16 only. Equal queries arrive close together, and a longer search would
    // cost more than a second read.
    if let place = ready.indices.suffix(16).last(where: { ready[$0].query == poll.query }) {
      ready[place].polls.append(poll)
    } else {
      ready.append(PendingChangeRead(query: poll.query, polls: [poll]))
    }
  }

  /// Queues a read for the polls whose range has changed.
  /// - Parameter keys: the changed keys, sorted, or nil if any key may have changed.
  mutating func applied(from before: Revision, through revision: Revision, changing keys: [Key]?) {
    let keys = before == seen ? keys : nil
    for place in watched.indices where keys.map({ Self.any(of: $0, in: watched[place].range) }) ?? true {
      watched[place].touched = revision
      let polls = watched[place].held
      watched[place].held = polls.filter { $0.query.after >= revision }
      for var poll in polls where poll.query.after < revision {
        poll.advance(to: seen)
        enqueue(poll)
      }
    }
    seen = revision
  }

  private static func any(of keys: [Key], in range: KeyRange) -> Bool {
    var (low, high) = (0, keys.count)
    while low < high {
      let middle = (low + high) / 2
      if keys[middle] < range.start { low = middle + 1 } else { high = middle }
    }
    return low < keys.count && range.contains(keys[low])
  }

  /// Starts the next queued read as `job`, and returns its query. Returns nil if none may start yet.
  mutating func beginReading(job: UInt64, basis: Moment?, at now: Moment) -> ChangeQuery? {
    guard !ready.isEmpty, readings.count < Self.readingsMax, paidUntil < now + .seconds(1) else { return nil }
    let isFarBusy = readings.contains { $0.reading.isFar }
    let oldestNear = Revision(seen.rawValue - min(seen.rawValue, Self.nearRevisions))
    guard let place = ready.firstIndex(where: { !isFarBusy || $0.query.after >= oldestNear }) else { return nil }
    var reading = ready.remove(at: place)
    (reading.isFar, reading.basis, reading.revision) = (reading.query.after < oldestNear, basis, seen)
    paidUntil = max(paidUntil, now) + .seconds(1) * Int64(reading.polls.count) / Self.answersPerSecond
    readings.append((job, reading))
    return reading.query
  }

  mutating func finishReading(_ job: UInt64) -> PendingChangeRead? {
    guard let place = readings.firstIndex(where: { $0.job == job }) else { return nil }
    uncount(readings[place].reading.polls)
    return readings.remove(at: place).reading
  }

  /// Removes and returns the polls that have timed out. Each poll is first advanced past the revisions that are known
  /// not to have changed its key range.
  mutating func takeDue(at now: Moment) -> [PendingLongPoll] {
    var due: [PendingLongPoll] = []
    for place in watched.indices where watched[place].held.contains(where: { $0.due <= now }) {
      for var poll in watched[place].held where poll.due <= now {
        poll.advance(to: seen)
        due.append(poll)
      }
      watched[place].held.removeAll { $0.due <= now }
    }
    // Polls that are queued for a read get 300 ms of grace. After that they time out too, because their clients need a
    // reply.
    let latest = now - .milliseconds(300)
    for place in ready.indices {
      due += ready[place].polls.filter { $0.due <= latest }
      ready[place].polls.removeAll { $0.due <= latest }
    }
    ready.removeAll { $0.polls.isEmpty }
    uncount(due)
    forget(askedBefore: now - Self.forgetAfter)
    return due
  }

  private mutating func uncount(_ polls: [PendingLongPoll]) {
    count -= polls.count
    for name in polls.lazy.compactMap(\.caller?.writer.name) {
      let left = counts[name, default: 1] - 1
      counts[name] = left > 0 ? left : nil
    }
  }

  private mutating func forget(askedBefore moment: Moment) {
    let before = watched.count
    watched.removeAll { $0.held.isEmpty && $0.lastAsked < moment }
    guard watched.count < before else { return }
    places = Dictionary(uniqueKeysWithValues: watched.enumerated().map { ($1.range, $0) })
  }

  /// Empties the table. The results of reads that are under way are dropped.
  mutating func takeAll() -> [PendingLongPoll] {
    defer { self = WatchTable() }
    return watched.flatMap(\.held) + (ready + readings.map(\.reading)).flatMap(\.polls)
  }
}
