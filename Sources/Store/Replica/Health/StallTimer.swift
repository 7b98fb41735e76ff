import QuartetBase

/// Detects stalls by timing how long a log index, such as the applied index, takes to reach a target. The target is
/// fixed until it is reached, even if the log keeps growing.
struct StallTimer: Sendable {
  private var awaited: LogIndex = .zero
  private var present: Interval = .zero
  private var previous: Interval = .zero

  /// How long the index has been stalled: the wait for the current target or for the previous one, whichever is longer.
  /// Without the previous wait, a lasting backlog would look healthy each time a new target is set.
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
