import QuartetBase
import QuartetEncounters

/// The value of a search parameter of the type date, with its prefix. Without a zone it is British time.
struct SearchDate: Hashable, Sendable {
  /// The first moment that fits, and the first one after those. Nil means that there is no such bound.
  let from: Instant?
  let before: Instant?

  var upperBoundAlone: Instant? { from == nil ? before : nil }

  init?(_ text: String) {
    // A `+` that was not percent-encoded arrives as a blank.
    let form = /([a-z]{2})?(\d{4})(?:-(\d\d)(?:-(\d\d)(?:T(\d\d:\d\d)(:\d\d(?:\.\d+)?)?(Z|[ +-]\d\d:?\d\d)?)?)?)?/
    guard let (_, prefix, year, month, day, minute, second, zone) = text.wholeMatch(of: form)?.output,
      let first = CivilDate(year: Int(year) ?? 0, month: Int(month ?? "1") ?? 0, day: Int(day ?? "1") ?? 0),
      let start = Self.moment(first, "\(minute ?? "00:00")\(second ?? ":00")", zone)
    else { return nil }
    let end: Instant?
    if minute != nil {
      let span: Int64 = second == nil ? 60_000 : second?.contains(".") == true ? 1 : 1_000
      end = Instant(milliseconds: start.milliseconds + span)
    } else {
      let months = day != nil ? [] : month != nil ? [first.month] : Array(1...12)
      let days = max(months.map { CivilDate.days(inMonth: $0, of: first.year) }.reduce(0, +), 1)
      end = Self.moment(CivilDate(daysSince1970: first.daysSince1970 + days), "00:00:00", nil)
    }
    switch prefix {
    case nil, "eq":
      from = start
      before = end
    case "ge":
      from = start
      before = nil
    case "gt", "sa":
      from = end ?? start
      before = nil
    case "le":
      from = nil
      before = end
    case "lt", "eb":
      from = nil
      before = start
    default: return nil
    }
  }

  private static func moment(_ day: CivilDate, _ clock: String, _ zone: Substring?) -> Instant? {
    // The store keeps no time before 1970.
    guard day.year >= 1970 else { return Instant(milliseconds: 0) }
    if let zone, zone != "Z" {
      return Instant("\(day)T\(clock)\(zone.prefix(3).replacing(" ", with: "+")):\(zone.suffix(2))")
    }
    guard let shown = Instant("\(day)T\(clock)Z") else { return nil }
    let inSummer = shown.adding(seconds: -3_600)
    return zone == nil && Instant.summerTime(in: day.year)?.contains(inSummer) == true ? inSummer : shown
  }
}
