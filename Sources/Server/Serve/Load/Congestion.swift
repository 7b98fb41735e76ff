import QuartetBase

/// Tells from the latest operations whether reads take processor time that they need.
///
/// Slow operations alone prove nothing: a slow disk or a lost nation is not helped by refusing reads.
struct Congestion {
  private static let durationMax: Interval = .milliseconds(100)
  private static let delayMax: Interval = .microseconds(500)
  private static let memory: Interval = .seconds(1)

  /// Moving averages of how long an operation takes, and how long it waits for a thread.
  private var duration: Interval = .zero
  private var delay: Interval = .zero
  private var lastSeen: Moment?

  mutating func noteOperation(arrived: Moment, started: Moment, ended: Moment) {
    // No single operation decides.
    duration = (duration * 15 + min(ended - arrived, Self.durationMax * 4)) / 16
    delay = (delay * 15 + min(started - arrived, Self.delayMax * 8)) / 16
    if duration > Self.durationMax, delay > Self.delayMax { lastSeen = ended }
  }

  func isPresent(at now: Moment) -> Bool { lastSeen.map { now - $0 < Self.memory } ?? false }
}
