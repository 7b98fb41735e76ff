import QuartetBase
import QuartetEncounters
import QuartetJSON

/// The value of a FHIR date search parameter, with its comparison prefix. The default time zone is UK time.
struct SearchDate: Hashable, Sendable {
  private enum ComparisonPrefix: String {
    case eq, ge, gt, le, lt, sa, eb
  }

  private let prefix: ComparisonPrefix
  /// The whole year, month, day, minute or second that the value denotes, in milliseconds since 1970.
  private let span: Range<Int64>

  /// The inclusive lower bound of the matching times, or nil if there is none.
  var from: Instant? {
    switch prefix {
    case .eq, .ge: Self.instant(span.lowerBound)
    case .gt, .sa: Self.instant(span.upperBound) ?? Self.instant(span.lowerBound)
    case .le, .lt, .eb: nil
    }
  }

  /// The exclusive upper bound of the matching times, or nil if there is none.
  var before: Instant? {
    switch prefix {
    case .eq, .le: Self.instant(span.upperBound)
    case .lt, .eb: Self.instant(span.lowerBound)
    case .ge, .gt, .sa: nil
    }
  }

  var upperBoundAlone: Instant? { from == nil ? before : nil }

  // This parses by hand, because a scan parses the date of every resource and a Regex is too slow for that.
  init?(_ text: String) {
    let stated: ComparisonPrefix? = ComparisonPrefix(rawValue: String(text.prefix(2)))
    let halves: [Substring] = text.dropFirst(stated == nil ? 0 : 2)
      .split(separator: "T", maxSplits: 1, omittingEmptySubsequences: false)
    guard let (first, days) = Self.days(halves[0]) else { return nil }
    prefix = stated ?? .eq
    if halves.count == 2 {
      guard days == 1, let time = Self.span(ofTime: halves[1], on: first) else { return nil }
      span = time
    } else {
      guard let start = Self.moment(first, "00:00:00", nil) else { return nil }
      span = start..<(Self.moment(CivilDate(daysSince1970: first.daysSince1970 + days), "00:00:00", nil) ?? .max)
    }
  }

  /// Reads `2026`, `2026-07` or `2026-07-01`.
  private static func days(_ text: Substring) -> (first: CivilDate, count: Int)? {
    guard ["0000-00-00", "0000-00", "0000"].contains(shape(of: text)) else { return nil }
    let numbers: [Int] = text.split(separator: "-").compactMap { Int($0) }
    let padded: [Int] = numbers + [1, 1]
    guard let first = CivilDate(year: padded[0], month: padded[1], day: padded[2]) else { return nil }
    if numbers.count == 3 { return (first, 1) }
    let months: [Int] = numbers.count == 2 ? [first.month] : Array(1...12)
    return (first, months.map { CivilDate.days(inMonth: $0, of: first.year) }.reduce(0, +))
  }

  /// Reads `10:00`, `10:00:00` or `10:00:00.250`, with an optional zone.
  private static func span(ofTime text: Substring, on day: CivilDate) -> Range<Int64>? {
    // A `+` that was not percent-encoded arrives as a blank.
    let clock: Substring = text.prefix { $0 != "Z" && $0 != "+" && $0 != "-" && $0 != " " }
    let zone: Substring = text[clock.endIndex...]
    guard zone.isEmpty || zone == "Z" || ["00:00", "0000"].contains(shape(of: zone.dropFirst())) else { return nil }
    let isMinute: Bool = clock.utf8.count == 5
    guard let start = moment(day, isMinute ? "\(clock):00" : String(clock), zone.isEmpty ? nil : zone) else {
      return nil
    }
    let length: Int64 = isMinute ? 60_000 : clock.contains(".") ? 1 : 1_000
    return start..<start + length
  }

  /// Replaces each digit with a zero, so that the text's format can be compared: `2026-07` becomes `0000-00`.
  private static func shape(of text: Substring) -> String {
    let zero: UInt8 = UInt8(ascii: "0")
    return String(decoding: text.utf8.map { $0 &- zero < 10 ? zero : $0 }, as: UTF8.self)
  }

  /// Returns the time range that a FHIR date, Period or Timing covers. If a Period lacks its start or its end, the
  /// range is unbounded on that side.
  static func span(of member: JSONValue) -> Range<Int64>? {
    if let text = member.string { return SearchDate(text)?.span }
    // A Timing is a schedule of events. FHIR R4 searches treat it as one range, from its earliest time to its latest.
    var times: [Range<Int64>] = member.elements("event").compactMap(span)
    if let bounds = member["repeat"]?["boundsPeriod"].flatMap(span) { times.append(bounds) }
    if let first = times.map(\.lowerBound).min(), let last = times.map(\.upperBound).max() { return first..<last }
    let start = member["start"].flatMap(span)?.lowerBound
    let end = member["end"].flatMap(span)?.upperBound
    guard start != nil || end != nil else { return nil }
    return min(start ?? .min, end ?? .max)..<(end ?? .max)
  }

  /// True if the stored time range matches this parameter, by FHIR R4's rules for comparing ranges.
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

  /// Clamps the time to 1970, because the indexes hold no earlier time.
  private static func instant(_ milliseconds: Int64) -> Instant? { Instant(milliseconds: max(milliseconds, 0)) }

  private static func moment(_ day: CivilDate, _ clock: String, _ zone: Substring?) -> Int64? {
    // `Instant` cannot represent times before 1970. So parse the time of day on 2 January 1970, where any zone offset
    // is safe, and then shift it to `day`.
    let zoneText = zone.map { zone -> String in
      let sign: Substring = zone.first == " " ? "+" : zone.prefix(1)
      return zone == "Z" ? "Z" : "\(sign)\(zone.dropFirst().prefix(2)):\(zone.suffix(2))"
    }
    guard let time = Instant("1970-01-02T\(clock)\(zoneText ?? "Z")") else { return nil }
    let shown = Int64(day.daysSince1970 - 1) * 86_400_000 + time.milliseconds
    guard zone == nil, let inSummer = Instant(milliseconds: shown - 3_600_000) else { return shown }
    return Instant.summerTime(in: day.year)?.contains(inSummer) == true ? inSummer.milliseconds : shown
  }
}
