import QuartetBase

/// Estimates how long the free disk space will last, from the rate of growth over the last day.
struct SpaceForecast {
  private static let pause = Interval.seconds(600)
  /// The period over which growth is measured. A whole day covers both the peak hours and the night.
  private static let window = Interval.seconds(24 * 3_600)
  /// The minimum period for a forecast. Over a shorter one, fluctuations in the Raft log's size would dominate.
  private static let shortestWindow = Interval.seconds(3_600)
  private static let horizon = Interval.seconds(365 * 24 * 3_600)

  /// The amount of free space below which the node refuses new data.
  private let lowSpaceBytes: UInt64
  private var samples: [(at: Moment, free: UInt64)] = []
  private var due: Moment

  /// Delays the first sample, because a node allocates its disk reserve at start-up, which would look like growth.
  init(lowSpaceBytes: UInt64, at now: Moment) {
    self.lowSpaceBytes = lowSpaceBytes
    due = now + Self.pause
  }

  /// Records the free space, and returns the estimated time until it is low. Returns nil if there are too few samples,
  /// or if the space will last for more than a year.
  mutating func timeLeft(free: UInt64, at now: Moment) -> Interval? {
    if now >= due {
      // Start afresh if there is more free space than at the oldest sample, as after a disk was enlarged. Otherwise the
      // older samples would hide the growth for up to a day.
      if let oldest = samples.first, free > oldest.free { samples = [] }
      samples.removeAll { now - $0.at > Self.window }
      samples.append((now, free))
      due = now + Self.pause
    }
    guard let oldest = samples.first, now - oldest.at >= Self.shortestWindow, free < oldest.free else { return nil }
    let usable = free - min(free, lowSpaceBytes)
    let left = Double((now - oldest.at).nanoseconds) * Double(usable) / Double(oldest.free - free)
    return left < Double(Self.horizon.nanoseconds) ? Interval(nanoseconds: Int64(left)) : nil
  }
}
