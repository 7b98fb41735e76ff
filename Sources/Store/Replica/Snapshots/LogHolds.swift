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
    var attempts: Int = 1
  }
  /// After so many snapshots for one follower, the fault may be this leader's, so another may take over.
  private static let attemptsMax: Int = 3
  private var holds: [Hold] = []
  /// The followers that have lost their hold for lack of disk space, and have not caught up since.
  private(set) var abandoned: [ReplicaID] = []

  var isEmpty: Bool { holds.isEmpty && abandoned.isEmpty }
  /// A follower that is being sent a snapshot or catches up from one, unless its snapshots keep failing.
  var activeReceiver: ReplicaID? {
    holds.first { !$0.isFruitless && $0.attempts <= Self.attemptsMax && !abandoned.contains($0.replica) }?.replica
  }
  /// The log may be cut through here; nil when nobody minds.
  var cutMax: LogIndex? { holds.map(\.after).min() }

  /// Another snapshot for the same follower takes nothing back: the earlier one may be the one that it installs.
  mutating func begin(_ replica: ReplicaID, after index: LogIndex, at now: Moment) {
    if let place = holds.firstIndex(where: { $0.replica == replica }) {
      holds[place].after = min(holds[place].after, index)
      holds[place].attempts += 1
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
    abandoned.removeAll { match($0) ?? caughtUp >= caughtUp }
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

  /// A follower has received part of its snapshot. If it ignored the previous one, its hold may have expired meanwhile.
  mutating func noteReceipt(by replica: ReplicaID, after index: LogIndex, at now: Moment) {
    guard let place = holds.firstIndex(where: { $0.replica == replica }) else { return begin(replica, after: index, at: now) }
    holds[place].isFruitless = false
  }

  /// A transfer has ended before the follower received any of it.
  mutating func noteIgnored(by replica: ReplicaID) {
    for place in holds.indices where holds[place].replica == replica { holds[place].isFruitless = true }
  }

  /// Ends the holds of the followers that need an entry which has been cut, and returns those followers.
  /// - Parameter reach: how far a follower gets without this log, or nil if that is not known yet.
  mutating func abandon(cutThrough index: LogIndex, reach: (ReplicaID) -> LogIndex?) -> [ReplicaID] {
    var followers: [ReplicaID] = []
    for place in holds.indices where holds[place].after < index {
      guard let reach = reach(holds[place].replica) else { continue }
      if reach < index { followers.append(holds[place].replica) } else { holds[place].after = index }
    }
    holds.removeAll { followers.contains($0.replica) }
    abandoned += followers.filter { !abandoned.contains($0) }
    return followers
  }
}
