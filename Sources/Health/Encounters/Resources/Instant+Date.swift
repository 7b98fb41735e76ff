public import FoundationEssentials

extension Instant {
  /// Rounds to the nearest millisecond. Returns nil outside the years 1970 to 9999.
  @_disfavoredOverload
  public init?(_ date: Date) {
    guard let milliseconds = Int64(exactly: (date.timeIntervalSince1970 * 1_000).rounded()) else { return nil }
    self.init(milliseconds: milliseconds)
  }
}

extension Date {
  @_disfavoredOverload
  public init(_ instant: Instant) { self.init(timeIntervalSince1970: Double(instant.milliseconds) / 1_000) }
}
