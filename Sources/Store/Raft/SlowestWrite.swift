import QuartetBase

/// Remembers the slowest write that a peer has reported in the last 10 to 20 seconds.
struct SlowestWrite: Hashable, Sendable {
  private static let period: Interval = .seconds(10)

  private var periodBegan: Moment = .zero
  private var present: Interval = .zero
  private var previous: Interval = .zero

  var age: Interval { max(present, previous) }

  mutating func note(_ age: Interval, at now: Moment) {
    if now - periodBegan >= Self.period {
      previous = now - periodBegan < Self.period * 2 ? present : .zero
      present = .zero
      periodBegan = now
    }
    present = max(present, age)
  }
}
