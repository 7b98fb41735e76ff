import QuartetBase
import QuartetEncounters

/// A day and a time as people write them. Without a zone it is the time that clocks show in the United Kingdom.
enum TimeArgument {
  private typealias Problem = ValueKind.Problem
  private static let form = "such as 10/1/2026 09:30 or 2026-01-10T09:30:00Z"

  /// Parses a typed time, and returns it as a FHIR instant.
  static func reading(_ text: String) throws(ValueKind.Problem) -> String {
    if let moment = Instant(text) { return "\(moment)" }
    var words = text.uppercased().split(whereSeparator: { $0.isWhitespace }).map(String.init)
    // Split the form 2026-01-10T09:30 into a date and a time.
    if let first = words.first, let cut = first.firstIndex(of: "T"), first[..<cut].last?.isNumber == true,
      first[first.index(after: cut)...].first?.isNumber == true
    {
      words.replaceSubrange(0..<1, with: [String(first[..<cut]), String(first[first.index(after: cut)...])])
    }
    var zone: String?
    for place in words.indices.reversed() where zone == nil {
      var rest = words[place]
      let found = takeZone(&rest)
      guard rest.isEmpty else { continue }
      zone = found
      words.remove(at: place)
    }
    guard let place = words.firstIndex(where: { $0.contains(":") }) ?? fourDigits(words) else {
      throw Problem("takes a date and time, \(form)")
    }
    var clock = words.remove(at: place)
    zone = zone ?? takeZone(&clock)
    var half: String?
    if words.indices.contains(place), ["AM", "PM"].contains(words[place]) { half = words.remove(at: place) }
    guard !words.isEmpty, let time = time(clock, half) else { throw Problem("takes a date and time, \(form)") }
    let day = try DateArgument(words.joined(separator: " "))
    if zone == nil { zone = try offset(day, time) }
    guard day.day != nil, let moment = Instant("\(day)T\(time)\(zone ?? "")") else {
      throw Problem("takes a date and time in 1970 or later, \(form)")
    }
    return "\(moment)"
  }

  /// Replaces the words "today" and "yesterday" by their dates in the UK, and drops an "at" and a weekday.
  static func withDates(_ text: String, now: WallTime) -> String {
    guard let instant = Instant(milliseconds: now.milliseconds),
      let clock = Instant("\(instant.shown.prefix(10))T12:00:00Z")
    else { return text }
    let words = text.split(whereSeparator: \.isWhitespace).compactMap { word -> String? in
      switch word.lowercased() {
      case "today", "today,": String(clock.description.prefix(10))
      case "yesterday", "yesterday,": String(clock.adding(seconds: -86_400).description.prefix(10))
      case "at", "mon", "tue", "wed", "thu", "fri", "sat", "sun": nil
      default: String(word)
      }
    }
    return words.joined(separator: " ")
  }

  /// Returns the index of the last word if that is a time without a colon, such as `0930`, after a whole date.
  private static func fourDigits(_ words: [String]) -> Int? {
    guard words.count > 1, let last = words.last, last.utf8.count == 4,
      last.utf8.allSatisfy({ (0x30...0x39).contains($0) }),
      let day = try? DateArgument(words.dropLast().joined(separator: " ")), day.day != nil
    else { return nil }
    return words.count - 1
  }

  /// Removes a time zone from the end of `text`, and returns it in FHIR's format.
  private static func takeZone(_ text: inout String) -> String? {
    for (name, zone) in [("UTC", "Z"), ("GMT", "Z"), ("BST", "+01:00"), ("Z", "Z")] where text.hasSuffix(name) {
      text.removeLast(name.count)
      return zone
    }
    guard let sign = text.lastIndex(where: { $0 == "+" || $0 == "-" }) else { return nil }
    let digits = text[text.index(after: sign)...].filter { $0 != ":" }
    guard digits.count == 4 || digits.count == 2, digits.allSatisfy({ $0.isASCII && $0.isNumber }) else { return nil }
    let zone = "\(text[sign])\(digits.prefix(2)):\(digits.count == 4 ? digits.suffix(2) : "00")"
    text.removeSubrange(sign...)
    return zone
  }

  /// Normalises a time of day to the form `09:30:00`, keeping any fraction. `half` is AM, PM or nil.
  private static func time(_ text: String, _ half: String?) -> String? {
    var (text, half) = (text, half)
    for name in ["AM", "PM"] where half == nil && text.hasSuffix(name) {
      text.removeLast(2)
      half = name
    }
    if !text.contains(":"), text.utf8.count == 4 { text.insert(":", at: text.index(text.startIndex, offsetBy: 2)) }
    let parts = text.split(separator: ":", omittingEmptySubsequences: false).map(String.init)
    guard (2...3).contains(parts.count), (1...2).contains(parts[0].utf8.count), parts[1].utf8.count == 2,
      var hour = Int(parts[0])
    else { return nil }
    if let half {
      guard (1...12).contains(hour) else { return nil }
      hour = hour % 12 + (half == "PM" ? 12 : 0)
    }
    return (hour < 10 ? "0" : "") + "\(hour):\(parts[1]):\(parts.count == 3 ? parts[2] : "00")"
  }

  /// Returns the UTC offset of a UK local time: "+01:00" in summer, and "Z" otherwise. Throws for the hour that clocks
  /// skip in March and the hour that they repeat in October, because neither has a single offset.
  private static func offset(_ day: DateArgument, _ time: String) throws(ValueKind.Problem) -> String {
    guard !(1970..<1996).contains(day.year) else {
      throw Problem("is before 1996, when British Summer Time had different dates: write GMT or BST after it")
    }
    guard let summer = Instant.summerTime(in: day.year), let shown = Instant("\(day)T\(time)Z") else { return "Z" }
    switch (shown.seconds(since: summer.lowerBound), shown.seconds(since: summer.upperBound)) {
    case (0..<3_600, _):
      throw Problem("is in the hour that is skipped when the clocks go forward: write GMT or BST after it")
    case (_, 0..<3_600):
      throw Problem("is in the hour that occurs twice when the clocks go back: write GMT or BST after it")
    case (let since, let until): return since > 0 && until < 0 ? "+01:00" : "Z"
    }
  }
}
