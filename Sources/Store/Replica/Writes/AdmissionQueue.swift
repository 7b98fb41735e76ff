import QuartetBase
import QuartetModel
import QuartetRights

/// The writes of one keyspace that wait at its leader for room in the log. Callers take turns by cost, as in weighted
/// fair queueing.
///
/// Each caller has a lane, in which its writes keep their order. The next write is the one whose lane would have used the
/// least work after it. A caller that has used little therefore goes first, however much the others have queued.
struct AdmissionQueue: Sendable {
  /// Names a lane. Lease renewals have their own, so that they never wait behind their caller's other writes.
  struct Owner: Hashable, Sendable {
    let requester: Requester
    let isRenewal: Bool
  }

  /// A write from its arrival until it is applied.
  struct Write: Sendable {
    let client: ClientToken
    /// It is emptied when the write leaves the queue.
    var command: [UInt8]
    let commandBytes: Int
    let caller: Caller?
    let owner: Owner
    /// From its work if it meets few and small rows, to the upper bound.
    let work: ClosedRange<Int>
    let hasWideRead: Bool
    /// After this moment it is refused, because its answer would probably come too late.
    let expires: Moment
    /// The credit that it takes to be charged the lower figure, or 0 if there is no difference.
    let risk: Int
    /// What its lane was charged when its turn came. It is 0 if it has not waited.
    var advance: Int = 0

    // ``UnappliedWork`` sets the following when the write is proposed.
    var index: LogIndex = .zero
    var proposed: Moment = .zero
    /// The room that it takes in the log, or its real work once the leader has applied it.
    var charge: Int = 0
    /// The unapplied work when it was proposed, including its own.
    var backlog: Int = 0

    fileprivate var account: Account { Account(requester: owner.requester, risk: risk) }
    fileprivate var memory: Int { commandBytes + UnappliedWork.plainWrite }
  }

  /// A caller has separate credit for writes with ranges. Otherwise one cheap range would pay for dozens of writes that
  /// read large values.
  fileprivate struct Account: Hashable, Sendable {
    let requester: Requester
    let risk: Int
  }

  private struct Lane: Sendable {
    let owner: Owner
    var writes: ArraySlice<Write> = []
    var memory: Int = 0
    var waitingWork: Int = 0
    /// The work that it has used, on the scale of ``AdmissionQueue/fairShare``.
    var used: Int
    /// The work that has left the lane since it was last empty, and when that was.
    var progress: (work: Int, since: Moment) = (0, .zero)
  }

  /// An array, so that writes are released in the same order in every run.
  private var lanes: [Lane] = []
  private var places: [Owner: Int] = [:]
  private var memory: Int = 0
  /// The work that each lane would have used by now if all had been served equally. A new lane starts here.
  private var fairShare: Int = 0
  /// The lanes that may go next, last one first. ``beginTurns()`` fills it.
  private var turns: [(rank: Int, place: Int)] = []
  /// The real work of the costliest recent write.
  private var peak: Int = 0
  /// For how many more writes each caller is trusted to meet few and small rows, and when that last changed.
  private var credits: [Account: (count: Int, at: Moment)] = [:]
  /// The credit of a new caller, and the most that a caller can have.
  static let creditRange: ClosedRange<Int> = 1...256

  var isEmpty: Bool { memory == 0 }

  /// Returns the room that a write takes in the log.
  ///
  /// Most writes cost a thousandth of their upper bound, which would let only a few into the log. So a caller has credit for
  /// the lower figure. Like TCP's slow start, it doubles while that figure proves right, and ends when it does not.
  func charge(for write: Write) -> Int {
    write.risk == 0 || write.risk <= credit(for: write) ? write.work.lowerBound : write.work.upperBound
  }

  private func credit(for write: Write) -> Int { credits[write.account]?.count ?? Self.creditRange.lowerBound }

  mutating func changeCredit(for write: Write, by change: Int, at now: Moment) {
    credits[write.account] = (min(max(credit(for: write) + change, 0), Self.creditRange.upperBound), now)
  }

  /// Returns the work that a write is expected to take. While its caller has any credit, that is no more than other writes
  /// have lately taken, because among cheap writes its upper bound would put it last for seconds.
  private func estimate(for write: Write) -> Int {
    guard write.risk > 0, credit(for: write) > 0 else { return write.work.upperBound }
    return min(max(peak, write.work.lowerBound), charge(for: write))
  }

  /// Returns false if the write would wait too long, or take memory that other callers may need.
  /// - Parameter capacity: that of the log. Four times as many bytes may wait here.
  mutating func add(_ write: Write, capacity: Int, at now: Moment) -> Bool {
    let known: Int? = places[write.owner]
    let own: Int = if let known { lanes[known].memory } else { 0 }
    guard memory + own + 2 * write.memory <= 4 * capacity else { return false }
    let place: Int = known ?? lanes.count
    if known == nil {
      places[write.owner] = place
      lanes.append(Lane(owner: write.owner, used: fairShare))
    }
    if lanes[place].writes.isEmpty {
      lanes[place].progress = (0, now)
      lanes[place].used = max(lanes[place].used, fairShare)
    }
    // The lane is assumed to keep its pace. It is credited with a full log, because writes leave it in batches.
    let rounds = Double(lanes[place].waitingWork) / Double(lanes[place].progress.work + capacity)
    guard (now - lanes[place].progress.since).seconds * rounds <= (write.expires - now).seconds else { return false }
    lanes[place].writes.append(write)
    account(for: write, in: place, sign: 1)
    return true
  }

  private mutating func account(for write: Write, in place: Int, sign: Int) {
    memory += sign * write.memory
    lanes[place].memory += sign * write.memory
    lanes[place].waitingWork += sign * write.work.lowerBound
  }

  // MARK: Turns

  /// Puts the lanes in the order of their turns. It must precede the calls of ``next``.
  mutating func beginTurns() {
    turns.removeAll(keepingCapacity: true)
    for place in lanes.indices { if let rank = rank(of: place) { turns.append((rank, place)) } }
    turns.sort(by: >)
  }

  private func rank(of place: Int) -> Int? { lanes[place].writes.first.map { lanes[place].used + estimate(for: $0) } }

  var next: Write? {
    guard var write = turns.last.flatMap({ lanes[$0.place].writes.first }) else { return nil }
    write.advance = estimate(for: write)
    return write
  }

  /// Passes over the lane of ``next`` until turns begin again.
  mutating func skipNext() { turns.removeLast() }

  /// Takes ``next`` out of its lane, and charges the lane for it.
  mutating func removeNext(charging work: Int) {
    let place: Int = turns.removeLast().place
    let first: Int = lanes[place].writes.startIndex
    account(for: lanes[place].writes[first], in: place, sign: -1)
    lanes[place].progress.work += lanes[place].writes[first].work.lowerBound
    // A slice keeps the elements before its start, so release the bytes now.
    lanes[place].writes[first].command = []
    lanes[place].writes.removeFirst()
    // A lane that was passed over must not save up more than one turn.
    lanes[place].used = max(lanes[place].used + work, fairShare)
    guard let rank = rank(of: place) else { return }
    var low: Int = 0
    var high: Int = turns.count
    while low < high {
      let middle: Int = (low + high) / 2
      if turns[middle] > (rank, place) { low = middle + 1 } else { high = middle }
    }
    turns.insert((rank, place), at: low)
  }

  /// Replaces a write's advance by the work that it took.
  mutating func settle(_ owner: Owner, advance: Int, work: Int) {
    guard !lanes.isEmpty else { return }
    peak = max(peak, work)
    fairShare += (work + lanes.count - 1) / lanes.count
    if let place = places[owner] { lanes[place].used += work - advance }
  }

  // MARK: Removal

  mutating func takeWaiting(where isTaken: (Write) -> Bool) -> [Write] {
    var taken: [Write] = []
    for place in lanes.indices where lanes[place].writes.contains(where: isTaken) {
      for write in lanes[place].writes where isTaken(write) {
        taken.append(write)
        account(for: write, in: place, sign: -1)
      }
      lanes[place].writes = lanes[place].writes.filter { !isTaken($0) }[...]
    }
    return taken
  }

  /// Forgets the empty lanes that have used no more than their share, or all lanes if no write waits.
  mutating func forgetIdleCallers(at now: Moment) {
    if !credits.isEmpty { credits = credits.filter { now - $0.value.at < UnappliedWork.memory } }
    peak -= peak / 16
    guard let least = lanes.lazy.map(\.used).min() else { return }
    fairShare = isEmpty ? 0 : max(fairShare, least)
    lanes = isEmpty ? [] : lanes.filter { !$0.writes.isEmpty || $0.used > fairShare }
    places = Dictionary(uniqueKeysWithValues: lanes.enumerated().map { ($1.owner, $0) })
  }
}
