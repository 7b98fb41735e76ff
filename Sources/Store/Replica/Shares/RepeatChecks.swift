import QuartetModel
import QuartetWire

/// Holds the writes that are over their share while a reader finds out whether they were applied before.
///
/// A repeat is answered from the state and never enters the log. So repeats are not refused, and yet nobody can
/// flood the log with them.
struct RepeatChecks: Sendable {
  struct Check: Sendable {
    let client: ClientToken
    let name: String
    /// The share that is met, if that is the cause.
    let resource: SharedResource?
    let bodyChecksum: UInt64
    /// The answer if it is no repeat.
    let refusal: Failure
  }

  /// One client has no more writes under way.
  private static let checksOfNameMax: Int = 1_024

  private var checks: [UInt64: Check] = [:]
  private var counts: [String: Int] = [:]

  /// Returns false if too many of the name wait.
  mutating func add(_ check: Check, as job: UInt64) -> Bool {
    guard counts[check.name, default: 0] < Self.checksOfNameMax else { return false }
    counts[check.name, default: 0] += 1
    checks[job] = check
    return true
  }

  mutating func take(_ job: UInt64) -> Check? {
    guard let check = checks.removeValue(forKey: job) else { return nil }
    let left = counts[check.name, default: 1] - 1
    counts[check.name] = left > 0 ? left : nil
    return check
  }
}
