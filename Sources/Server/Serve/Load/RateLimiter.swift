import QuartetBase
import Synchronization

/// Limits the rate of work for each key, with a burst of one second (the generic cell rate algorithm).
final class RateLimiter<Key: Hashable & Sendable>: Sendable {
  private let unitsPerSecond: Int64
  /// For each key, the time by which its reserved work would be done at the allowed rate.
  private let busyUntil = Mutex<[Key: Moment]>([:])

  init(unitsPerSecond: Int64) { self.unitsPerSecond = unitsPerSecond }

  /// Reserves work, and returns how long it must wait. Reserves nothing and returns nil if that exceeds `waitMax`.
  func reserve(_ units: Int, for key: Key, waitMax: Interval, at now: Moment) -> Interval? {
    busyUntil.withLock { busyUntil in
      if busyUntil[key] == nil { busyUntil = busyUntil.filter { $0.value > now } }
      let start: Moment = max(busyUntil[key] ?? now, now)
      let wait: Interval = max(start - now - .seconds(1), .zero)
      guard wait <= waitMax else { return nil }
      busyUntil[key] = start + Interval.seconds(Int64(units)) / unitsPerSecond
      return wait
    }
  }
}
