import QuartetBase

/// A FHIR dateTime, which may be only a year, month or day.
struct PartialDateTime: Hashable {
  /// As the record has it: `2026-03`. Nil if it has none.
  let text: String?
  /// Nil if the record is less exact than a second.
  let moment: Instant?
  /// The first and the last moment that it may be. Nil if the record does not tell.
  private let span: ClosedRange<Instant>?

  init(_ text: String?) {
    self.text = text
    moment = text.flatMap { Instant($0) }
    span = moment.map { $0...$0 } ?? text.flatMap { Self.span(of: $0) }
  }

  /// What a list shows in the place of an exact time.
  var inexactText: String? { moment == nil ? text?.shortened(to: TextLimit.code) : nil }

  /// Where a list that begins with the latest has it: behind the exact times of the same day, month or year.
  var earliest: Instant? { span?.lowerBound }
  /// Where a list that begins with the oldest has it: behind them as well.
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
    // Keys hold no time before 1970.
    func instant(_ milliseconds: Int) -> Instant? { Instant(milliseconds: Int64(max(milliseconds, 0))) }
    guard let next, let start = instant(first.daysSince1970 * 86_400_000),
      let end = instant(next.daysSince1970 * 86_400_000 - 1)
    else { return nil }
    return start...end
  }
}
