import QuartetBase
import QuartetClient

/// A moment after which nothing is begun. Whoever asks several questions makes one of its time-out at the entry, and gives
/// each question what is left: ten steps of five seconds each are no answer within five.
struct Deadline: Sendable {
  private let end: ContinuousClock.Instant

  init(_ interval: Interval) { end = ContinuousClock.now + .nanoseconds(max(interval.nanoseconds, 0)) }

  /// What is left; nil when it has passed.
  var left: Interval? {
    let left = end - ContinuousClock.now
    guard left > .zero else { return nil }
    let (seconds, attoseconds) = left.components
    return Interval(nanoseconds: seconds * 1_000_000_000 + attoseconds / 1_000_000_000)
  }

  /// The same as a time-out: with none left, what is asked ends at once and says why.
  var rest: Interval { left ?? .zero }

  var reading: ReadOptions { ReadOptions(timeout: rest) }
}

extension Request {
  /// The same with what is left of the time.
  func within(_ deadline: Deadline) -> Request {
    var request = self
    request.deadline = deadline.rest
    return request
  }
}
