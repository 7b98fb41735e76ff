import QuartetBase

/// A FHIR dateTime, which may be only a year, month or day.
struct PartialDateTime: Hashable {
  /// The value as recorded, such as `2026-03`, or nil if there is none.
  let text: String?
  /// The exact time, or nil if the value is less precise than a second.
  let moment: Instant?
  /// The range of instants that the value covers, or nil if it is missing or invalid.
  private let span: ClosedRange<Instant>?

  init(_ text: String?) {
    self.text = text
    moment = text.flatMap { Instant($0) }
    span = moment.map { $0...$0 } ?? text.flatMap { Self.span(of: $0) }
  }

  /// The text that lists show for an inexact time. Nil if the time is exact or missing.
  var inexactText: String? { moment == nil ? text?.shortened(to: TextLimit.code) : nil }

  /// The first instant of the period. Newest-first lists sort by this, which puts an inexact time after the exact times
  /// of the same day, month or year.
  var earliest: Instant? { span?.lowerBound }
  /// The last instant of the period. Oldest-first lists sort by this, which also puts an inexact time after the exact
  /// ones.
  var latest: Instant? { span?.upperBound }

  private static func span(of text: String) -> ClosedRange<Instant>? {
    let date = String(text.prefix { $0 != "T" })
    let parts = date.split(separator: "-", omittingEmptySubsequences: false)
    guard (1...3).contains(parts.count), let first = CivilDate(date + ["-01-01", "-01", ""][parts.count - 1]) else {
      return nil
    }
    let next: CivilDate? =
      switch parts.count {
      case 1: CivilDate(year: first.year + 1, month: 1, day: 1)
      case 2 where first.month == 12: CivilDate(year: first.year + 1, month: 1, day: 1)
      case 2: CivilDate(year: first.year, month: first.month + 1, day: 1)
      default: CivilDate(daysSince1970: first.daysSince1970 + 1)
      }
    // Clamp to 1970, because index keys cannot encode earlier times.
    func instant(_ milliseconds: Int) -> Instant? { Instant(milliseconds: Int64(max(milliseconds, 0))) }
    guard let next, let start = instant(first.daysSince1970 * 86_400_000),
      let end = instant(next.daysSince1970 * 86_400_000 - 1)
    else { return nil }
    return start...end
  }
}
