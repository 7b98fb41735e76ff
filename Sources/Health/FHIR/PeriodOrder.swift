import QuartetBase

/// R4's invariant per-1: a period does not end before it starts.
enum PeriodOrder {
  /// Compares two `dateTime` values at the precision that both have, so "2026-03" is not before "2026-03-15".
  static func isReversed(start: String, end: String) -> Bool {
    if let first = seconds(start), let last = seconds(end) { return last < first }
    let sharedLength: Int = min(start.utf8.count, end.utf8.count, "YYYY-MM-DD".utf8.count)
    return end.utf8.prefix(sharedLength).lexicographicallyPrecedes(start.utf8.prefix(sharedLength))
  }

  /// Returns the seconds since 1970, or nil if the value has no time of day.
  private static func seconds(_ text: String) -> Double? {
    let bytes: [UInt8] = Array(text.utf8)
    func number(at start: Int, digits: Int = 2) -> Int? {
      Int(String(decoding: bytes[start..<start + digits], as: UTF8.self))
    }
    let isUTC: Bool = bytes.last == UInt8(ascii: "Z")
    let zone: Int = bytes.count - (isUTC ? 1 : "+hh:mm".utf8.count)
    guard zone >= "YYYY-MM-DDThh:mm:ss".utf8.count,
      let year = number(at: 0, digits: 4), let month = number(at: 5), let day = number(at: 8),
      let date = CivilDate(year: year, month: month, day: day),
      let hour = number(at: 11), let minute = number(at: 14),
      let second = Double(String(decoding: bytes[17..<zone], as: UTF8.self))
    else { return nil }
    var minutes: Int = (date.daysSince1970 * 24 + hour) * 60 + minute
    if !isUTC {
      guard let zoneHours = number(at: zone + 1), let zoneMinutes = number(at: zone + 4) else { return nil }
      let offset: Int = zoneHours * 60 + zoneMinutes
      minutes += bytes[zone] == UInt8(ascii: "-") ? offset : -offset
    }
    return Double(minutes * 60) + second
  }
}
