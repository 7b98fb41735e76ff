import Glibc
package import QuartetBase
import QuartetNetwork

/// Waits for a condition by checking it at intervals.
///
/// Every function checks at least once, and gives up only after a check that ended at or after the deadline.
package enum Polling {
  /// Returns the first value that `probe` gives, or nil if it gives none in time.
  package static func first<Value>(
    until deadline: Moment, every pause: Interval, _ probe: () async throws -> Value?
  ) async throws -> Value? {
    while true {
      if let value = try await probe() { return value }
      guard Clock.now() < deadline else { return nil }
      try await Task.sleep(nanoseconds: UInt64(pause.nanoseconds))
    }
  }

  /// Returns whether `isDone` came true in time.
  @discardableResult
  package static func wait(
    until deadline: Moment, every pause: Interval, _ isDone: () async throws -> Bool
  ) async throws -> Bool {
    let done: Bool? = try await first(until: deadline, every: pause) { try await isDone() ? true : nil }
    return done != nil
  }

  /// Repeats `attempt` while it throws an error that `mayPass` accepts. At the deadline it throws the last error.
  package static func retry(
    until deadline: Moment, every pause: Interval, if mayPass: (any Error) -> Bool = { _ in true },
    attempt: () async throws -> Void
  ) async throws {
    var failure: (any Error)?
    let succeeded = try await wait(until: deadline, every: pause) {
      do {
        try await attempt()
        return true
      } catch {
        guard mayPass(error) else { throw error }
        failure = error
        return false
      }
    }
    if !succeeded, let failure { throw failure }
  }

  /// Returns whether `isDone` became true in time. This blocks the thread, so do not call it from async code.
  package static func block(until deadline: Moment, every pause: Interval, _ isDone: () -> Bool) -> Bool {
    while !isDone() {
      guard Clock.now() < deadline else { return false }
      usleep(UInt32(pause.nanoseconds / 1_000))
    }
    return true
  }
}
