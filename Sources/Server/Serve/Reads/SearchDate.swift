import QuartetBase
import QuartetEncounters
import QuartetJSON

/// The value of a search parameter of the type date, with its prefix. Without a zone it is British time.
struct SearchDate: Hashable, Sendable {
  private enum Prefix: String {
    case eq, ge, gt, le, lt, sa, eb
  }

  private let prefix: Prefix
  /// The year, month, day, minute or second that is written, in milliseconds since 1970.
  private let span: Range<Int64>

  /// The first moment that fits. Nil means that there is no such bound.
  var from: Instant? {
    switch prefix {
    case .eq, .ge: Self.instant(span.lowerBound)
    case .gt, .sa: Self.instant(span.upperBound) ?? Self.instant(span.lowerBound)
    case .le, .lt, .eb: nil
    }
  }

  /// The first moment after those that fit.
  var before: Instant? {
    switch prefix {
    case .eq, .le: Self.instant(span.upperBound)
    case .lt, .eb: Self.instant(span.lowerBound)
    case .ge, .gt, .sa: nil
    }
  }

  var upperBoundAlone: Instant? { from == nil ? before : nil }

  init?(_ text: String) {
    // A `+` that was not percent-encoded arrives as a blank.
    let form = /([a-z]{2})?(\d{4})(?:-(\d\d)(?:-(\d\d)(?:T(\d\d:\d\d)(:\d\d(?:\.\d+)?)?(Z|[ +-]\d\d:?\d\d)?)?)?)?/
    guard let (_, word, year, month, day, minute, second, zone) = text.wholeMatch(of: form)?.output,
      let prefix = Prefix(rawValue: String(word ?? "eq")),
      let first = CivilDate(year: Int(year) ?? 0, month: Int(month ?? "1") ?? 0, day: Int(day ?? "1") ?? 0),
      let start = Self.moment(first, "\(minute ?? "00:00")\(second ?? ":00")", zone)
    else { return nil }
    self.prefix = prefix
    if minute != nil {
      span = start..<start + (second == nil ? 60_000 : second?.contains(".") == true ? 1 : 1_000)
    } else {
      let months = day != nil ? [] : month != nil ? [first.month] : Array(1...12)
      let days = max(months.map { CivilDate.days(inMonth: $0, of: first.year) }.reduce(0, +), 1)
      span = start..<(Self.moment(CivilDate(daysSince1970: first.daysSince1970 + days), "00:00:00", nil) ?? .max)
    }
  }

  /// Returns the time that a resource's date or Period covers. A Period without a start or an end is open there.
  static func span(of member: JSONValue) -> Range<Int64>? {
    if let text = member.string { return SearchDate(text)?.span }
    let start = member["start"].flatMap(span)?.lowerBound
    let end = member["end"].flatMap(span)?.upperBound
    guard start != nil || end != nil else { return nil }
    return min(start ?? .min, end ?? .max)..<(end ?? .max)
  }

  /// Compares by R4's rules for two ranges.
  func admits(_ stored: Range<Int64>) -> Bool {
    let isInside = span.lowerBound <= stored.lowerBound && stored.upperBound <= span.upperBound
    return switch prefix {
    case .eq: isInside
    case .ge: isInside || stored.upperBound > span.upperBound
    case .gt: stored.upperBound > span.upperBound
    case .le: isInside || stored.lowerBound < span.lowerBound
    case .lt: stored.lowerBound < span.lowerBound
    case .sa: stored.lowerBound >= span.upperBound
    case .eb: stored.upperBound <= span.lowerBound
    }
  }

  /// The store's indexes hold no time before 1970.
  private static func instant(_ milliseconds: Int64) -> Instant? { Instant(milliseconds: max(milliseconds, 0)) }

  private static func moment(_ day: CivilDate, _ clock: String, _ zone: Substring?) -> Int64? {
    // An instant cannot lie before 1970, so the clock is read on a later day.
    let zoneText = zone.map { $0 == "Z" ? "Z" : "\($0.prefix(3).replacing(" ", with: "+")):\($0.suffix(2))" }
    guard let time = Instant("1970-01-02T\(clock)\(zoneText ?? "Z")") else { return nil }
    let shown = Int64(day.daysSince1970 - 1) * 86_400_000 + time.milliseconds
    guard zone == nil, let inSummer = Instant(milliseconds: shown - 3_600_000) else { return shown }
    return Instant.summerTime(in: day.year)?.contains(inSummer) == true ? inSummer.milliseconds : shown
  }
}
