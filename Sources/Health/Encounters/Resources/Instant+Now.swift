import QuartetBase
import QuartetNetwork

extension Instant {
  /// The time by this machine's clock.
  @_disfavoredOverload
  public static var now: Instant {
    guard let now = Instant(milliseconds: Clock.wall().milliseconds) else {
      preconditionFailure("Linux keeps its clock between the years 1970 and 2262")
    }
    return now
  }
}
