import QuartetBase
import QuartetModel
import QuartetRights

/// Decides for one group's leader which writes go into the log now, which wait, and which are refused. The decision is
/// local, and changes no entry.
struct WriteAdmission: Sendable {
  typealias Write = AdmissionQueue.Write

  enum Verdict {
    case propose, wait, refuse
  }

  /// What to do with the waiting write whose turn it is.
  enum Turn {
    /// Answer with ``finishTurn(of:isProposed:)``.
    case propose(Write)
    case refuse(Write)
  }

  private var queue = AdmissionQueue()
  private var unapplied = UnappliedWork()
  /// Whether a waiting write may have room at the end of this turn.
  private(set) var mayHaveRoom = false

  /// The first entry whose charge is not settled.
  var firstIndex: LogIndex? { unapplied.firstIndex }
  var hasFollowerBacklog: Bool { unapplied.hasFollowerBacklog }

  /// - Parameter capacity: the most unapplied work that the log may hold.
  mutating func admit(_ write: Write, capacity: Int, beside completions: CompletionTable, at now: Moment) -> Verdict {
    unapplied.capacity = capacity
    let work: Int = queue.charge(for: write)
    if queue.isEmpty, unapplied.hasRoom(for: work), !isHeldBack(write, work: work, by: completions) { return .propose }
    mayHaveRoom = true
    return queue.add(write, capacity: capacity, at: now) ? .wait : .refuse
  }

  /// Whether a write must wait for something that only its kind needs. Other callers' writes may pass it meanwhile.
  private func isHeldBack(_ write: Write, work: Int, by completions: CompletionTable) -> Bool {
    if write.hasWideRead, !completions.hasRoom(for: write.owner.requester) { return true }
    return work >= UnappliedWork.costlyWork && unapplied.areFollowersBehind
  }

  mutating func noteProposal(of write: Write, as index: LogIndex, at now: Moment) {
    unapplied.truncate(from: index)
    unapplied.add(write, work: queue.charge(for: write), as: index, at: now)
    if write.risk > 0 { queue.changeCredit(for: write, by: -write.risk, at: now) }
  }

  // MARK: Waiting writes

  mutating func noteRoom() { mayHaveRoom = true }

  /// Orders the waiting writes for ``nextTurn(beside:at:)``. Returns false if there are none.
  mutating func beginTurns() -> Bool {
    mayHaveRoom = false
    guard !queue.isEmpty else { return false }
    queue.beginTurns()
    return true
  }

  /// Returns nil if no write waits, or if the log has no room for the next one.
  mutating func nextTurn(beside completions: CompletionTable, at now: Moment) -> Turn? {
    while let write = queue.next {
      if now > write.expires {
        queue.removeNext(charging: 0)
        return .refuse(write)
      }
      let work: Int = queue.charge(for: write)
      guard isHeldBack(write, work: work, by: completions) else {
        return unapplied.hasRoom(for: work) ? .propose(write) : nil
      }
      queue.skipNext()
    }
    return nil
  }

  mutating func finishTurn(of write: Write, isProposed: Bool) {
    queue.removeNext(charging: isProposed ? write.advance : 0)
  }

  /// Removes and returns the expired writes, or all waiting writes if this node is not the leader.
  mutating func takeExpired(isLeader: Bool, at now: Moment) -> [Write] {
    let expired: [Write] = queue.takeWaiting { !isLeader || now > $0.expires }
    queue.forgetIdleCallers(at: now)
    mayHaveRoom = true
    return expired
  }

  mutating func forget(connection: UInt64) { _ = queue.takeWaiting { $0.client.connection == connection } }

  // MARK: Entries

  /// Forgets the entries from `index` on, because Raft has refused or truncated them.
  mutating func forgetEntries(from index: LogIndex) { unapplied.truncate(from: index) }

  mutating func noteFollowersApplied(through index: LogIndex, at now: Moment) {
    unapplied.followersApplied(through: index, at: now)
  }

  /// Corrects the charges of the entries through `index`.
  /// - Parameter realWork: returns the work that an entry took, or nil if it is not known.
  mutating func settle(through index: LogIndex, since began: Moment, at now: Moment, realWork: (Write) -> Int?) {
    mayHaveRoom = true
    unapplied.applied(through: index, since: began, at: now) { entry in
      guard let work = realWork(entry) else { return entry.charge }
      // A write has taken its room in the log, even if it then did less.
      queue.settle(entry.owner, advance: entry.advance, work: max(work, entry.work.lowerBound))
      // A repeated write, or one whose session has expired, is not evaluated, so it says nothing about the next ones.
      if entry.risk > 0, work > entry.commandBytes + Evaluation.Cost().work {
        let change: Int = work <= entry.work.lowerBound ? 2 * entry.risk : -AdmissionQueue.creditRange.upperBound
        queue.changeCredit(for: entry, by: change, at: now)
      }
      return work
    }
  }
}
