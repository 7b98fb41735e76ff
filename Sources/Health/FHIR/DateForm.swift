import QuartetBase

/// A date or a date and time as FHIR writes them, as far as they go; days are days of the calendar.
struct DateForm: Hashable {
  enum Precision: Int, Comparable {
    case year, month, day, second
    static func < (left: Self, right: Self) -> Bool { left.rawValue < right.rawValue }
  }

  let precision: Precision

  init?(_ text: String) {
    guard let precision = Self.precision(of: text.utf8Span.span) else { return nil }
    self.precision = precision
  }

  private static func precision(of text: Span<UInt8>) -> Precision? {
    guard let year = number(text, at: 0, digits: 4), year > 0 else { return nil }
    if text.count == "YYYY".utf8.count { return .year }
    guard let month = number(text, at: 5, after: "-"), (1...12).contains(month) else { return nil }
    if text.count == "YYYY-MM".utf8.count { return .month }
    guard let day = number(text, at: 8, after: "-"), (1...CivilDate.days(inMonth: month, of: year)).contains(day)
    else { return nil }
    if text.count == "YYYY-MM-DD".utf8.count { return .day }
    return text[10] == UInt8(ascii: "T") && isZonedTime(text.extracting(11..<text.count)) ? .second : nil
  }

  static func isTime(_ text: Span<UInt8>) -> Bool {
    guard let hour = number(text, at: 0), hour < 24, let minute = number(text, at: 3, after: ":"), minute < 60,
      let second = number(text, at: 6, after: ":"), second <= 60
    else { return false }
    if text.count == "hh:mm:ss".utf8.count { return true }
    guard text[8] == UInt8(ascii: "."), text.count > 9 else { return false }
    for place in 9..<text.count where number(text, at: place, digits: 1) == nil { return false }
    return true
  }

  private static func isZonedTime(_ text: Span<UInt8>) -> Bool {
    let zone: Int = text.count - "+hh:mm".utf8.count
    guard zone > 0 else { return false }
    if text[text.count - 1] == UInt8(ascii: "Z") { return isTime(text.extracting(0..<text.count - 1)) }
    guard let hour = number(text, at: zone + 1, after: "+") ?? number(text, at: zone + 1, after: "-"),
      let minute = number(text, at: zone + 4, after: ":"), minute < 60, hour < 14 || hour == 14 && minute == 0
    else { return false }
    return isTime(text.extracting(0..<zone))
  }

  private static func number(
    _ text: Span<UInt8>, at start: Int, digits: Int = 2, after separator: Unicode.Scalar? = nil
  ) -> Int? {
    guard start + digits <= text.count else { return nil }
    if let separator, text[start - 1] != UInt8(ascii: separator) { return nil }
    var number: Int = 0
    for place in start..<start + digits {
      guard (0x30...0x39).contains(text[place]) else { return nil }
      number = number * 10 + Int(text[place] - 0x30)
    }
    return number
  }
}
