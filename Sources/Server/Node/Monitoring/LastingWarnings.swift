import QuartetBase
import QuartetNetwork
import Synchronization

/// Logs the problems that any thread of the node meets, and keeps them as warnings for as long as they recur.
final class LastingWarnings: Sendable {
  /// It is longer than the pause between two attempts at the node's periodic tasks.
  static let lifetime: Interval = .seconds(15)
  /// Slow requests name their callers, of which there may be thousands.
  private static let countMax: Int = 16

  private let log: NodeLog
  private let lastSeen: Mutex<[String: Moment]> = Mutex([:])

  init(log: NodeLog) { self.log = log }

  /// Logs a problem, and warns of it in the same words.
  func report(_ text: String) {
    log.warning(text)
    keep(text, at: Clock.now())
  }

  func keep(_ warning: String, at now: Moment) {
    lastSeen.withLock { lastSeen in
      lastSeen[warning] = now
      if lastSeen.count > Self.countMax, let oldest = lastSeen.min(by: { $0.value < $1.value }) {
        lastSeen[oldest.key] = nil
      }
    }
  }

  func current(at now: Moment) -> [String] {
    lastSeen.withLock { $0.filter { now - $0.value <= Self.lifetime }.keys.sorted() }
  }
}
