package import QuartetBase

/// Reads durations as people write them.
extension Quantities {
  /// Whether the text has the unit `M`, which people write for minutes and for months, or `m` behind years.
  static func hasAmbiguousUnit(_ text: String) -> Bool {
    let units = text.split { !$0.isLetter }
    let isMinutesAfterYears = zip(units, units.dropFirst()).contains { $0.lowercased().hasPrefix("y") && $1 == "m" }
    return text.contains(where: \.isNumber) && (units.contains("M") || isMinutesAfterYears)
  }

  /// What `5 min`, `1h 30m` or `6 months` is in the form that ``interval(_:)`` reads; nil for anything else.
  static func spelledInterval(_ text: String) -> String? {
    let units: [(names: [String], short: String)] = [
      (["ms", "millisecond", "milliseconds"], "ms"), (["us", "microsecond", "microseconds"], "us"),
      (["s", "sec", "secs", "second", "seconds"], "s"), (["m", "min", "mins", "minute", "minutes"], "m"),
      (["h", "hr", "hrs", "hour", "hours"], "h"), (["d", "day", "days"], "d"),
      (["w", "wk", "wks", "week", "weeks"], "w"), (["mo", "mos", "mon", "mons", "mth", "mths", "month", "months"], "mo"),
      (["y", "yr", "yrs", "year", "years"], "y"),
    ]
    guard !hasAmbiguousUnit(text) else { return nil }
    let words = text.lowercased().split(whereSeparator: \.isWhitespace).filter { $0 != "and" }
    // A comma between digits may be a decimal point, so only one behind a word is dropped.
    var rest = words.map { $0.hasSuffix(",") && $0.dropLast().last?.isLetter == true ? $0.dropLast() : $0 }.joined()[...]
    var sum = Interval.zero
    repeat {
      let number = rest.prefix { !$0.isLetter }
      let name = rest.dropFirst(number.count).prefix { $0.isLetter }
      guard let unit = units.first(where: { $0.names.contains(String(name)) }), let part = interval(String(number) + unit.short),
        sum.nanoseconds <= Int64.max - part.nanoseconds
      else { return nil }
      sum = sum + part
      rest = rest.dropFirst(number.count + name.count)
    } while !rest.isEmpty
    // The largest unit of which it is a whole number.
    let lengths: [(short: String, nanoseconds: Int64)] = [
      ("d", 86_400_000_000_000), ("h", 3_600_000_000_000), ("m", 60_000_000_000), ("s", 1_000_000_000), ("ms", 1_000_000),
      ("us", 1_000),
    ]
    return lengths.first { sum.nanoseconds % $0.nanoseconds == 0 }.map { "\(sum.nanoseconds / $0.nanoseconds)\($0.short)" }
  }

  /// Reads `250ms`, `1.5s`, `10s`, `5m`, `4h`, `7d`, `5w`, `6mo`, `1y`; nil for anything else. A unit is needed. A year
  /// is 365 days, and a month is a twelfth of that.
  package static func interval(_ text: String) -> Interval? {
    let units: [(suffix: String, nanoseconds: Int64)] = [
      ("ms", 1_000_000), ("us", 1_000), ("s", 1_000_000_000), ("m", 60_000_000_000), ("h", 3_600_000_000_000),
      ("d", 86_400_000_000_000), ("w", 168 * 3_600_000_000_000), ("mo", 730 * 3_600_000_000_000),
      ("y", 8_760 * 3_600_000_000_000),
    ]
    guard let unit = units.first(where: { text.hasSuffix($0.suffix) }) else { return nil }
    let parts = text.dropLast(unit.suffix.count).split(separator: ".", omittingEmptySubsequences: false)
    guard parts.count <= 2, let first = parts.first, let whole = UInt32(first) else { return nil }
    var fraction: Int64 = 0
    if parts.count == 2 {
      guard (1...3).contains(parts[1].count), let digits = UInt16(parts[1]) else { return nil }
      let scale: Int64 = parts[1].count == 1 ? 10 : parts[1].count == 2 ? 100 : 1_000
      fraction = unit.nanoseconds / scale * Int64(digits)
    }
    let (product, isTooLong) = Int64(whole).multipliedReportingOverflow(by: unit.nanoseconds)
    let (sum, isLonger) = product.addingReportingOverflow(fraction)
    return isTooLong || isLonger ? nil : Interval(nanoseconds: sum)
  }
}
