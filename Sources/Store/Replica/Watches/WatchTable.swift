import QuartetBase
import QuartetModel
import QuartetRights
import QuartetWire

/// The questions of watchers that a leader holds. It only says when to read and from which revision. All rows come from the
/// state file.
struct WatchTable: Sendable {
  static let rangesMax = 4_096
  static let pollsMax = 16_384
  static let waitMax = Interval.seconds(1)
  /// Beyond so many answers with rows in a second, watchers get larger answers later, and writers go first.
  private static let answersPerSecond: Int64 = 2_000
  private static let readingsMax = 32
  /// A watcher that is further behind may cost a reader a whole slice, so such watchers take turns.
  private static let nearRevisions: UInt64 = 1_024
  private static let forgetAfter = Interval.seconds(5)

  struct Poll: Sendable {
    let client: ClientToken
    let caller: Caller?
    let arrived: Moment
    let due: Moment
    /// Its `wait` is zero, so that equal questions share a read.
    var query: ChangeQuery

    /// Call it only if nothing in the range has changed from the question's position through `revision`.
    mutating func advance(to revision: Revision) {
      if revision > query.after { (query.after, query.skip) = (revision, 0) }
    }
  }

  /// One read for all polls with the same question.
  struct Reading: Sendable {
    let query: ChangeQuery
    var polls: [Poll]
    var isFar = false
    /// When the state that is read was the newest. It is nil if nothing vouches for that.
    var basis: Moment?
    /// The revision of that state.
    var revision = Revision.zero
  }

  private struct Watched: Sendable {
    let range: KeyRange
    /// Nothing in the range has changed after this revision.
    var touched: Revision
    var lastAsked: Moment
    /// Invariant: each has a position at or after `touched`.
    var held: [Poll] = []
  }

  private var watched: [Watched] = []
  private var places: [KeyRange: Int] = [:]
  /// The applied revision that `watched` is about.
  private var seen = Revision.zero
  private var ready: [Reading] = []
  private var readings: [(job: UInt64, reading: Reading)] = []
  private var count = 0
  /// The polls of each proven name.
  private(set) var counts: [String: Int] = [:]
  /// Answers are paid for with time. One second's worth may be given in advance.
  private var paidUntil = Moment.zero

  var isInUse: Bool { !watched.isEmpty || count > 0 }

  /// Returns false if there are too many.
  mutating func add(_ poll: Poll, applied revision: Revision) -> Bool {
    if revision != seen { applied(from: seen, through: revision, changing: nil) }
    let range = poll.query.range
    if places[range] == nil, watched.count >= Self.rangesMax { forget(askedBefore: .never) }
    guard count < Self.pollsMax, places[range] != nil || watched.count < Self.rangesMax else { return false }
    if places[range] == nil {
      places[range] = watched.count
      watched.append(Watched(range: range, touched: revision, lastAsked: poll.arrived))
    }
    guard let place = places[range] else { preconditionFailure("a range that was just added is missing") }
    count += 1
    if let name = poll.caller?.writer.name { counts[name, default: 0] += 1 }
    watched[place].lastAsked = poll.arrived
    if poll.query.after >= watched[place].touched { watched[place].held.append(poll) } else { enqueue(poll) }
    return true
  }

  private mutating func enqueue(_ poll: Poll) {
    // Equal questions come close together, and a long search would cost more than a second read.
    if let place = ready.indices.suffix(16).last(where: { ready[$0].query == poll.query }) {
      ready[place].polls.append(poll)
    } else {
      ready.append(Reading(query: poll.query, polls: [poll]))
    }
  }

  /// - Parameter keys: ascending. Nil stands for any key.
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

  /// Returns the question to read as `job`, or nil if none may begin now.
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

  mutating func finishReading(_ job: UInt64) -> Reading? {
    guard let place = readings.firstIndex(where: { $0.job == job }) else { return nil }
    uncount(readings[place].reading.polls)
    return readings.remove(at: place).reading
  }

  /// Takes the polls whose wait is over. The position of each is as far as it is known without a read.
  mutating func takeDue(at now: Moment) -> [Poll] {
    var due: [Poll] = []
    for place in watched.indices where watched[place].held.contains(where: { $0.due <= now }) {
      for var poll in watched[place].held where poll.due <= now {
        poll.advance(to: seen)
        due.append(poll)
      }
      watched[place].held.removeAll { $0.due <= now }
    }
    // They keep their place in the line for a while, but their clients must hear something.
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

  private mutating func uncount(_ polls: [Poll]) {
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
  mutating func takeAll() -> [Poll] {
    defer { self = WatchTable() }
    return watched.flatMap(\.held) + (ready + readings.map(\.reading)).flatMap(\.polls)
  }
}
