import QuartetBase

/// Measures how long an index has stood still although it should advance.
struct StallTimer: Sendable {
  private var stuckAt: LogIndex?
  private(set) var duration: Interval = .zero

  mutating func observe(_ index: LogIndex, goal: LogIndex, after elapsed: Interval) {
    let isBehind = index < goal
    duration = isBehind && index == stuckAt ? duration + elapsed : .zero
    stuckAt = isBehind ? index : nil
  }
}
