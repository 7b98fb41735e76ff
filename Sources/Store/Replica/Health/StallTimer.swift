import QuartetBase

/// Detects stalls by timing how long a log index, such as the applied index, takes to reach a target. The target is
/// fixed until it is reached, even if the log keeps growing.
struct StallTimer: Sendable {
  private var awaited: LogIndex = .zero
  private var present: Interval = .zero
  private var previous: Interval = .zero

  /// The longer of the current and previous waits, so that a lasting backlog does not look healthy each time a new wait
  /// begins.
  var duration: Interval { max(present, previous) }

  mutating func observe(_ index: LogIndex, goal: LogIndex, after elapsed: Interval) {
    if index >= goal {
      self = StallTimer()
    } else if index < awaited {
      present = present + elapsed
    } else {
      previous = present
      present = .zero
      awaited = goal
    }
  }
}
