public import QuartetBase

/// The bounds of a gateway.
public struct GatewayLimits: Hashable, Sendable {
  /// Requests under way that need the store; one more is answered 429.
  public var requestsMax = 1_024
  /// Bytes that these hold, of bodies and of rows gathered; beyond it new ones are answered 429.
  public var bytesMax = 256 << 20
  /// Watches that are open; one more is answered 429.
  public var watchesMax = 2_048
  /// `/readyz?sync` under way; one more is answered 503.
  public var syncsMax = 16
  /// Bytes of one answer to a range, exceeded by one page at most. A longer one ends there and says `more` if it was
  /// asked for with a limit, and is refused without. The HTTP server must be able to hold it for one peer.
  public var rangeBytesMax = 64 << 20
  /// Keys of a range whose rows the gateway has to hold because it sorts or filters them; a larger one is refused.
  public var sortKeysMax = 100_000
  /// Bytes of the same.
  public var sortBytesMax = 16 << 20
  /// Keys of one page.
  public var pageKeysMax = Limits.rangeKeysMax
  /// Without `X-Timeout-Ms`: what the Booking and Referral Standard allows for any request.
  public var timeout = Interval.seconds(5)
  /// The most that `X-Timeout-Ms` may ask for.
  public var timeoutMax = Interval.seconds(60)
  /// How old a serializable read's answer may be without `X-Max-Age-Ms`.
  public var maxAge = Interval.seconds(10)
  /// The most that `X-Max-Age-Ms` may ask for.
  public var maxAgeMax = Interval.seconds(24 * 3_600)
  /// How long a write with `X-Request-ID` is remembered without `X-Keep-For-Seconds`.
  public var keepFor = Limits.keepForNamed
  /// How soon the reactor must answer for the node to count as alive.
  public var aliveWithin = Interval.seconds(1)
  /// Between two tries of `/readyz?sync`.
  public var syncPause = Interval.milliseconds(50)

  public init() {}
}
