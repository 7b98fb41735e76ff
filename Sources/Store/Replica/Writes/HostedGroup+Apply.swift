import QuartetBase
import QuartetRaft

extension HostedGroup {
  /// Bytes of entries in one batch: large enough to share a commit, small enough to answer soon.
  static let batchBytes = 4 << 20

  /// A leader's followers get its entries together. If they also applied them together, whoever shares a processor or a
  /// disk with them would wait for all of them at once: each has its own eighth of the time.
  private static let turns: Int64 = 8

  /// When a rest ends that begins now: at most `length` later.
  static func endOfRest(_ length: Interval, turn: Int64, from now: Moment) -> Moment {
    let period = length.nanoseconds
    guard period > 0 else { return now }
    let gone = (now.nanoseconds - period / turns * turn) % period
    return now + Interval(nanoseconds: gone < 0 ? -gone : period - gone)
  }

  /// What the state thread could do next.
  enum Applicable {
    case nothing
    /// The entries are below the memory tail.
    case load(LogLoad)
    case apply([Entry])
  }

  /// Whether ``takeApplicable(_:at:)`` may have something to say. Mutating, though it changes nothing: asked of every group
  /// in every turn, it would copy each of them otherwise.
  var mayApplyMore: Bool {
    mutating get { applicable > applied || restEnds != .never }
  }

  /// What can be applied now; entries that nobody waits for gather first.
  ///
  /// Asked in every turn while entries gather, so it must not copy the group: it asks no method of itself.
  ///
  /// - Parameters:
  ///   - rest: how long entries may gather at most.
  ///   - countMax: how many may.
  mutating func takeApplicable(if mayApply: Bool, restingFor rest: Interval, countMax: UInt64, at now: Moment) -> Applicable {
    let rested = restEnds
    restEnds = .never
    let through = applicable
    guard through > applied, !isApplying, loadingToApply == nil, mayApply else { return .nothing }
    let from = applied + 1
    // Clients wait for a leader's state, for that of a read here, and for that of a write that was proposed here; without
    // a leader they will wait for whoever becomes one, and the leader itself waits for its successor. A snapshot that is here
    // waits until all that is committed is in the state that it is compared with.
    let isAwaited =
      raft.role == .leader || raft.leader == nil || raft.isSuccessor || reads.isAwaited || proposals.count > 0
      || receiving?.phase == .waiting
    if !isAwaited, through - from < countMax, gatheredBytes < Self.batchBytes / 4 * 3 {
      let turn = (replica.rawValue &+ UInt64(group.rawValue)) % UInt64(Self.turns)
      let end = min(rested, Self.endOfRest(rest, turn: Int64(turn), from: now))
      guard end <= now else {
        restEnds = end
        return .nothing
      }
    }
    let entries = raft.entries(from: from, through: through, bytesMax: Self.batchBytes)
    // What did not fit does not rest.
    if entries.last?.index == through { gatheredBytes = 0 }
    guard let first = entries.first, first.index == from else {
      let load = LogLoad(peer: replica, from: from, through: through, bytesMax: Self.batchBytes)
      loadingToApply = load
      return .load(load)
    }
    return .apply(entries)
  }
}
