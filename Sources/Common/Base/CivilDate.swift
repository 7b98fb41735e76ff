/// A date in the Gregorian calendar, from the year 1 on, without a time of day or a time zone.
///
/// It does its own arithmetic, because `gmtime_r` and `timegm` are slower, and count leap seconds if `$TZ` says so.
package struct CivilDate: Hashable, Sendable, CustomStringConvertible {
  package let year: Int
  package let month: Int
  package let day: Int

  /// Returns nil if there is no such day in the years 1 to 9999.
  package init?(year: Int, month: Int, day: Int) {
    guard (1...9999).contains(year), (1...12).contains(month), day >= 1, day <= Self.days(inMonth: month, of: year)
    else { return nil }
    self.year = year
    self.month = month
    self.day = day
  }

  /// Converts a day count to a date. The arithmetic starts each year in March, so that the leap day comes last and one
  /// linear formula gives the start of every month.
  package init(daysSince1970 days: Int) {
    let sinceEra = days + 719_468
    let era = (sinceEra < 0 ? sinceEra - 146_096 : sinceEra) / 146_097
    let dayOfEra = sinceEra - era * 146_097
    let yearOfEra = (dayOfEra - dayOfEra / 1_460 + dayOfEra / 36_524 - dayOfEra / 146_096) / 365
    let dayOfYear = dayOfEra - (365 * yearOfEra + yearOfEra / 4 - yearOfEra / 100)
    let marchMonth = (5 * dayOfYear + 2) / 153
    day = dayOfYear - (153 * marchMonth + 2) / 5 + 1
    month = marchMonth < 10 ? marchMonth + 3 : marchMonth - 9
    year = yearOfEra + 400 * era + (month <= 2 ? 1 : 0)
  }

  package var daysSince1970: Int {
    let marchYear = month <= 2 ? year - 1 : year
    let era = marchYear / 400
    let yearOfEra = marchYear % 400
    let dayOfYear = (153 * (month > 2 ? month - 3 : month + 9) + 2) / 5 + day - 1
    return era * 146_097 + yearOfEra * 365 + yearOfEra / 4 - yearOfEra / 100 + dayOfYear - 719_468
  }

  /// - Parameter month: 1 to 12.
  package static func days(inMonth month: Int, of year: Int) -> Int {
    let isLeap = year % 4 == 0 && (year % 100 != 0 || year % 400 == 0)
    return [31, isLeap ? 29 : 28, 31, 30, 31, 30, 31, 31, 30, 31, 30, 31][month - 1]
  }

  /// The date in ISO 8601 form, such as `2026-01-10`.
  package var description: String {
    "\(padded(Int64(max(year, 0)), 4))-\(padded(Int64(month), 2))-\(padded(Int64(day), 2))"
  }
}

/// Times as text, in UTC.
package enum UTCText {
  /// Formats a time as `2026-12-21T05:01:48Z`.
  package static func time(_ time: WallTime) -> String {
    Self.time(milliseconds: time.milliseconds, showsFraction: false)
  }

  /// Formats a time as `2026-12-21T05:01:48Z`, or as `2026-12-21T05:01:48.250Z` if `showsFraction` is set.
  package static func time(milliseconds: Int64, showsFraction: Bool) -> String {
    let (day, clock, fraction) = parts(milliseconds: milliseconds)
    return "\(day)T\(clock)\(showsFraction ? ".\(padded(fraction, 3))" : "")Z"
  }

  /// Splits milliseconds since 1970 into the day, the time of day as `05:01:48`, and the milliseconds that are left.
  package static func parts(milliseconds: Int64) -> (day: CivilDate, clock: String, fraction: Int64) {
    var (days, rest) = milliseconds.quotientAndRemainder(dividingBy: 86_400_000)
    if rest < 0 { (days, rest) = (days - 1, rest + 86_400_000) }
    let clock = "\(padded(rest / 3_600_000, 2)):\(padded(rest / 60_000 % 60, 2)):\(padded(rest / 1_000 % 60, 2))"
    return (CivilDate(daysSince1970: Int(days)), clock, rest % 1_000)
  }
}

/// Formats a non-negative number with leading zeros, so that it has at least `width` digits.
package func padded(_ number: Int64, _ width: Int) -> String {
  precondition(number >= 0, "cannot zero-pad a negative number")
  let text = String(number)
  return String(repeating: "0", count: max(0, width - text.utf8.count)) + text
}
