import QuartetBase

/// Spaces out the checks of one nation's queues while the server is congested, so that more polls share each check.
///
/// Congestion is judged from how long checks take, including their wait for a thread. The measure is the quickest recent
/// check, because a distant leader is slow without any congestion.
struct CheckPace {
  /// The least time from the start of one check to the start of the next, while the server is congested.
  static let interval: Interval = .milliseconds(30)
  /// How long congestion counts after it was last seen. Pacing relieves it, and would otherwise end at once.
  private static let memory: Interval = .seconds(1)
  /// The delay that is tolerated in addition to twice the quickest check.
  private static let margin: Interval = .milliseconds(2)

  private var quickest: Interval?
  /// The moving average of how much longer than the quickest one a check takes.
  private var delay: Interval = .zero
  private var lastStart: Moment = .zero
  private var congestedUntil: Moment = .zero

  /// How long the next check must wait. It is zero unless the server is congested.
  func pause(at now: Moment) -> Interval { now < congestedUntil ? max(lastStart + Self.interval - now, .zero) : .zero }

  /// - Parameter due: when the check could have started, if a thread had been free.
  mutating func noteCheck(due: Moment, started: Moment, ended: Moment) {
    let duration: Interval = ended - due
    let least: Interval = min(quickest ?? duration, duration)
    let tolerated: Interval = least + Self.margin
    // Each sample is capped, so that a few outliers cannot signal congestion.
    let excess: Interval = min(duration - least, tolerated * 4)
    delay = (delay * 15 + excess) / 16
    if delay > tolerated { congestedUntil = ended + Self.memory }
    // The quickest time drifts upwards, so that it follows a leader that moves further away.
    quickest = least + excess / 64
    lastStart = started
  }
}
