extension Instant {
  /// Returns the period of British Summer Time: from the last Sunday of March to the last Sunday of October, each at
  /// 01:00 UTC. Returns nil for years before 1996, which had different rules.
  package static func summerTime(in year: Int) -> Range<Instant>? {
    guard year >= 1996, let start = lastSunday(year, "03"), let end = lastSunday(year, "10") else { return nil }
    return start..<end
  }

  private static func lastSunday(_ year: Int, _ month: String) -> Instant? {
    guard let last = Instant("\(year)-\(month)-31T01:00:00Z") else { return nil }
    // 1970 began on a Thursday.
    let weekday = (last.milliseconds / 86_400_000 + 4) % 7
    return last.adding(seconds: -weekday * 86_400)
  }
}
