import QuartetBase

/// Tells how long the free space lasts at the pace of the last day.
struct SpaceForecast {
  private static let pause = Interval.seconds(600)
  /// A whole day holds the peak hours and the night.
  private static let window = Interval.seconds(24 * 3_600)
  /// Over a shorter time the log's growing and shrinking would decide.
  private static let shortestWindow = Interval.seconds(3_600)
  private static let horizon = Interval.seconds(365 * 24 * 3_600)

  /// New data is refused when less is free.
  private let lowSpaceBytes: UInt64
  private var samples: [(at: Moment, free: UInt64)] = []
  private var due: Moment

  /// The first sample waits, because a node takes its reserve at the start.
  init(lowSpaceBytes: UInt64, at now: Moment) {
    self.lowSpaceBytes = lowSpaceBytes
    due = now + Self.pause
  }

  /// Takes a measurement. Returns nil if too little is known, or if the space lasts for more than a year.
  mutating func timeLeft(free: UInt64, at now: Moment) -> Interval? {
    if now >= due {
      // Space was added or freed, which would hide the growth until that sample is a day old.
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
