import QuartetBase

/// Reads dates of birth as people and systems write them.
enum BirthDateText {
  /// Converts a date to FHIR's format: `1961`, `1961-04` or `1961-04-12`. Returns nil if `text` cannot be parsed.
  ///
  /// If the year comes last, the day must come first, unless the month is given by name: `12/04/1961` is 12 April. If
  /// the year comes first, a time after the date is ignored.
  static func iso(_ text: String) -> String? {
    var parts = parts(of: text.lowercased())
    if parts.count == 1, let digits = parts.first, digits.utf8.count == 8, Int(digits) != nil {
      parts = [String(digits.prefix(4)), String(digits.dropFirst(4).prefix(2)), String(digits.suffix(2))]
    }
    guard let first = parts.first else { return nil }
    if first.utf8.count == 4, let year = number(first, 1...9999) {
      // Anything after the day must start like a time: with "T" or a number.
      guard parts.count <= 3 || parts[3] == "t" || Int(parts[3]) != nil else { return nil }
      return iso(year, parts.dropFirst().first, parts.dropFirst(2).first)
    }
    if parts.count > 3, ["st", "nd", "rd", "th"].contains(parts[1]) { parts.remove(at: 1) }
    guard (2...3).contains(parts.count), let last = parts.popLast(), last.utf8.count == 4,
      let year = number(last, 1...9999)
    else { return nil }
    guard parts.count == 2 else { return iso(year, parts[0], nil) }
    return Int(first) == nil ? iso(year, parts[0], parts[1]) : iso(year, parts[1], parts[0])
  }

  /// Reads a date of birth that a caller has entered. One with a time keeps its written date, except that 23:00:00 UTC
  /// means the next day: clients write midnight of British Summer Time in that way.
  static func entered(_ text: String) -> (date: String, hadTime: Bool)? {
    guard let date = iso(text) else { return nil }
    let parts: [String] = parts(of: text.lowercased())
    guard parts.count > 3, parts[0].utf8.count == 4 else { return (date, false) }

    var time: ArraySlice<String> = parts.dropFirst(3).drop { $0 == "t" }
    let namesUTC: Bool = ["z", "utc", "gmt"].contains(time.last)
    if namesUTC { time.removeLast() }
    let hasOffset: Bool = text.contains("+") || text.hasSuffix("-00:00")
    let isSummerMidnight: Bool =
      (namesUTC || hasOffset) && time.first == "23" && time.dropFirst().allSatisfy { Int($0) == 0 }
    let numbers: [Int] = date.split(separator: "-").compactMap { Int($0) }
    guard isSummerMidnight, let written = CivilDate(year: numbers[0], month: numbers[1], day: numbers[2]) else {
      return (date, true)
    }
    return (CivilDate(daysSince1970: written.daysSince1970 + 1).description, true)
  }

  private static func iso(_ year: Int64, _ month: String?, _ day: String?) -> String? {
    guard let month else { return padded(year, 4) }
    let named = months.firstIndex { month.utf8.count >= 3 && $0.hasPrefix(month) }.map { Int64($0 + 1) }
    guard let monthNumber = named ?? number(month, 1...12) else { return nil }
    guard let day else { return "\(padded(year, 4))-\(padded(monthNumber, 2))" }
    return number(day, 1...31).map { "\(padded(year, 4))-\(padded(monthNumber, 2))-\(padded($0, 2))" }
  }

  private static let months = [
    "january", "february", "march", "april", "may", "june", "july", "august", "september", "october", "november",
    "december",
  ]

  private static func number(_ text: String, _ range: ClosedRange<Int64>) -> Int64? {
    Int64(text).flatMap { range.contains($0) ? $0 : nil }
  }

  /// Splits the text into runs of ASCII digits and runs of ASCII letters, and drops all other characters.
  private static func parts(of text: String) -> [String] {
    var parts: [String] = []
    var wasDigit: Bool?
    for character in text {
      guard let byte = character.asciiValue, NameNormaliser.isASCIIDigit(byte) || NameNormaliser.isASCIILetter(byte)
      else {
        wasDigit = nil
        continue
      }
      if wasDigit != NameNormaliser.isASCIIDigit(byte) { parts.append("") }
      parts[parts.count - 1].append(character)
      wasDigit = NameNormaliser.isASCIIDigit(byte)
    }
    return parts
  }
}
