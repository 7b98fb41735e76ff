import QuartetBase
import QuartetClient
import QuartetModel
import QuartetNetwork
import QuartetWire

/// Limits each OpenID Connect account's write rate at this server.
///
/// Nodes do not know these accounts, and charge them all to the server's quota of 2 MiB/s. Without this limit, one
/// stolen session could use that up, and stop the other dispatchers.
struct AccountWriteQuota: Sendable {
  private static let bytesPerSecond: Int64 = 256 << 10

  private let limiter = RateLimiter<Principal>(unitsPerSecond: bytesPerSecond)

  /// Waits until the account may send this command, or throws if that would take over two seconds.
  func admit(_ body: CommandBody, of account: Principal) async throws(QuartetError) {
    let bytes: Int = Command(envelope: Envelope(), body: body).bytes.count
    guard let wait = limiter.reserve(bytes, for: account, waitMax: .seconds(2), at: Clock.now()) else {
      throw QuartetError(
        code: .overloaded, outcome: .notApplied,
        message: "this account exceeds its quota of \(Self.bytesPerSecond >> 10) KiB/s: retry later")
    }
    if wait > .zero { try? await Task.sleep(for: .nanoseconds(wait.nanoseconds)) }
  }
}
