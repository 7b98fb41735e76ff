import QuartetModel
import QuartetWire

/// Holds over-quota writes while a reader thread checks whether they are retries of writes that were already applied.
///
/// A retry gets its stored result and never enters the Raft log. So retries succeed despite the quota, but cannot be
/// used to flood the log.
struct RepeatChecks: Sendable {
  struct PendingRetryCheck: Sendable {
    let client: ClientToken
    let name: String
    /// The resource whose quota was exceeded, or nil if the keyspace as a whole is full.
    let resource: SharedResource?
    let bodyChecksum: UInt64
    /// The write, if it is a transaction whose answer may have to be completed from the history.
    let wideTransaction: Transaction?
    /// The error to return if the write is not a retry.
    let refusal: Failure
  }

  /// The most pending checks per caller. A single client has no more writes than this in flight.
  private static let checksOfNameMax: Int = 1_024

  private var checks: [UInt64: PendingRetryCheck] = [:]
  private var counts: [String: Int] = [:]

  /// Registers a check. Returns false if the caller already has too many pending.
  mutating func add(_ check: PendingRetryCheck, as job: UInt64) -> Bool {
    guard counts[check.name, default: 0] < Self.checksOfNameMax else { return false }
    counts[check.name, default: 0] += 1
    checks[job] = check
    return true
  }

  mutating func take(_ job: UInt64) -> PendingRetryCheck? {
    guard let check = checks.removeValue(forKey: job) else { return nil }
    let left = counts[check.name, default: 1] - 1
    counts[check.name] = left > 0 ? left : nil
    return check
  }
}
