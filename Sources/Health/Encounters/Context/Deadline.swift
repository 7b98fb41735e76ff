import QuartetBase
import QuartetClient

/// When a request's reads must end: ten steps of five seconds each are no answer within five.
package struct Deadline: Sendable {
  private enum Limit {
    case end(ContinuousClock.Instant)
    case eachRead(Interval)
  }

  private let limit: Limit

  init(_ interval: Interval) { limit = .end(ContinuousClock.now + .nanoseconds(max(interval.nanoseconds, 0))) }

  /// A limit for each read of a job whose length depends on the data.
  init(eachRead interval: Interval) { limit = .eachRead(interval) }

  /// What is left; nil when it has passed.
  var left: Interval? {
    switch limit {
    case .eachRead(let interval): return interval
    case .end(let end):
      let left = end - ContinuousClock.now
      guard left > .zero else { return nil }
      let (seconds, attoseconds) = left.components
      return Interval(nanoseconds: seconds * 1_000_000_000 + attoseconds / 1_000_000_000)
    }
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
