import QuartetBase

/// Detects when reads are starving operations of CPU time.
///
/// The server counts as congested if recent operations were slow and also waited for a thread. Slowness alone is not
/// enough, because refusing reads does not help with a slow disk or an unreachable nation.
struct CongestionDetector {
  private static let durationMax: Interval = .milliseconds(100)
  private static let delayMax: Interval = .microseconds(500)
  private static let memory: Interval = .seconds(1)

  /// Moving averages of how long an operation takes, and how long it waits for a thread.
  private var duration: Interval = .zero
  private var delay: Interval = .zero
  private var lastSeen: Moment?

  mutating func noteOperation(arrived: Moment, started: Moment, ended: Moment) {
    // Cap each sample, so that a single outlier cannot signal congestion.
    duration = (duration * 15 + min(ended - arrived, Self.durationMax * 4)) / 16
    delay = (delay * 15 + min(started - arrived, Self.delayMax * 8)) / 16
    if duration > Self.durationMax, delay > Self.delayMax { lastSeen = ended }
  }

  func isPresent(at now: Moment) -> Bool { lastSeen.map { now - $0 < Self.memory } ?? false }
}
