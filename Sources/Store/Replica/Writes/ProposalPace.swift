import QuartetBase

/// How many proposals may wait at a leader: what it does in half a second when it has enough to do.
///
/// Whoever waits longer is executed after its caller has given up. Once that happens to everybody, a cluster works at full
/// speed for nobody, and goes on so for as long as callers come again: with time-outs of a second and twice the load that it
/// could serve, none of 84,000 writes was answered in time.
struct ProposalPace {
  /// However slow it is: fewer would make small batches, and one commit costs much the same for one entry as for a thousand.
  static let least = 1_024
  private static let span = Interval.milliseconds(250)

  /// Since when something has always waited; nil: nothing does.
  private var busySince: Moment?
  private var settled = 0
  /// Anything while nothing is known: all that waited for a leader comes at once.
  private(set) var allowed = Int.max

  /// So many were answered, and so many are left.
  mutating func settled(_ count: Int, leaving waiting: Int, at now: Moment) {
    // What a leader did that has nothing left to do tells what it was asked, not what it can do: after a quiet hour the first
    // thousand callers would leave no room for the next.
    guard waiting > 0 else {
      self = ProposalPace()
      return
    }
    guard let start = busySince else {
      busySince = now
      return
    }
    settled += count
    let elapsed = now - start
    guard elapsed >= Self.span else { return }
    allowed = max(Self.least, Int(Int64(settled) * 500_000_000 / elapsed.nanoseconds))
    busySince = now
    settled = 0
  }
}
