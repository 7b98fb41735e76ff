import QuartetBase
import QuartetRaft

/// Followers for whom a leader does not cut its log: they take in a snapshot, or catch up from one.
///
/// A snapshot is old when it arrives. Were the log cut meanwhile beyond the place at which the follower goes on, it would
/// need the next snapshot, and under load never catch up (trap 22). So the hold begins before the first page is copied, and
/// ends when the follower is no further behind than any that was away for a while, or when nothing is heard of it.
struct LogHolds: Sendable {
  private struct Hold {
    var replica: ReplicaID
    /// It needs the entries after this one.
    var after: LogIndex
    var lastProgress: Moment
    /// The last snapshot for it came to nothing, not a byte of it taken: another one is no progress.
    var isFruitless = false
  }
  private var holds: [Hold] = []

  var isEmpty: Bool { holds.isEmpty }
  /// The log may be cut through here; nil when nobody minds.
  var cutMax: LogIndex? { holds.map(\.after).min() }

  /// Another snapshot for the same follower takes nothing back: the earlier one may be the one that it installs.
  mutating func begin(_ replica: ReplicaID, after index: LogIndex, at now: Moment) {
    if let place = holds.firstIndex(where: { $0.replica == replica }) {
      holds[place].after = min(holds[place].after, index)
      if !holds[place].isFruitless { holds[place].lastProgress = now }
    } else {
      holds.append(Hold(replica: replica, after: index, lastProgress: now))
    }
  }

  /// Looks how far everybody is.
  /// - Parameters:
  ///   - match: what a follower is known to hold; nil for one that is none.
  ///   - isReceiving: whether its snapshot is under way; then patience is the transfer's matter.
  ///   - caughtUp: whoever holds this much is let go.
  mutating func review(
    match: (ReplicaID) -> LogIndex?, isReceiving: (ReplicaID) -> Bool, caughtUp: LogIndex, patience: Interval, at now: Moment
  ) {
    for place in holds.indices.reversed() {
      if isReceiving(holds[place].replica), !holds[place].isFruitless {
        holds[place].lastProgress = now
        continue
      }
      guard let match = match(holds[place].replica) else {
        holds.remove(at: place)
        continue
      }
      if match > holds[place].after {
        holds[place].after = match
        holds[place].lastProgress = now
      }
      if match >= caughtUp || now - holds[place].lastProgress > patience { holds.remove(at: place) }
    }
  }

  /// A follower has taken some of its snapshot, or has let one pass without taking any.
  mutating func note(_ replica: ReplicaID, takes: Bool) {
    for place in holds.indices where holds[place].replica == replica { holds[place].isFruitless = !takes }
  }

  mutating func removeAll() { holds = [] }
}
