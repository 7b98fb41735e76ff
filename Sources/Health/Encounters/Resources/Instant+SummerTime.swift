import QuartetBase

extension Instant {
  /// The time that clocks in the UK show, with its zone: `2026-07-01T09:00:00+01:00`, and `…Z` in winter.
  package var shown: String {
    let year = CivilDate(daysSince1970: Int(milliseconds / 86_400_000)).year
    guard Self.summerTime(in: year)?.contains(self) == true else { return description }
    return "\(adding(seconds: 3_600).description.dropLast())+01:00"
  }

  /// The UK's date and time for people: `01/07/2026 09:00`.
  package var clockText: String {
    let text: String = shown
    return text.prefix(10).split(separator: "-").reversed().joined(separator: "/") + " " + text.dropFirst(11).prefix(5)
  }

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
