import QuartetBase

/// A date as people in the UK type it: the day before the month, and the year in four digits. It may also be only a
/// month or a year.
struct DateArgument: Hashable, CustomStringConvertible {
  var year: Int
  var month: Int?
  var day: Int?

  private typealias Problem = ValueKind.Problem
  private static let form = "such as 12/4/1961, 12 Apr 1961 or 1961-04-12"
  private static let months = [
    "january", "february", "march", "april", "may", "june", "july", "august", "september", "october", "november",
    "december",
  ]

  /// One run of digits or letters. Its kind is `y` for four digits, `n` for one or two digits, and `m` for a month's
  /// name.
  private struct DateToken {
    var kind: Character
    var number: Int
  }

  init(_ text: String) throws(ValueKind.Problem) {
    let parts = try Self.parts(text)
    let numbers = parts.map(\.number)
    switch String(parts.map(\.kind)) {
    case "y": year = numbers[0]
    case "yn": (year, month) = (numbers[0], numbers[1])
    case "ynn", "ymn": (year, month, day) = (numbers[0], numbers[1], numbers[2])
    case "nny", "nmy": (day, month, year) = (numbers[0], numbers[1], numbers[2])
    case "mny": (month, day, year) = (numbers[0], numbers[1], numbers[2])
    case "nnn", "nmn", "mnn": throw Problem("takes a year of four digits, \(Self.form)")
    default: throw Problem("takes a date, \(Self.form)")
    }
    try check()
  }

  private func check() throws(ValueKind.Problem) {
    guard (1800...9999).contains(year) else { throw Problem("takes a year of 1800 or later, \(Self.form)") }
    guard let month else { return }
    guard (1...12).contains(month) else {
      throw Problem("takes the day before the month, and a month from 1 to 12, \(Self.form)")
    }
    guard let day else { return }
    guard CivilDate(year: year, month: month, day: day) != nil else {
      throw Problem("takes a valid calendar date, \(Self.form)")
    }
  }

  /// Splits the text into numbers and month names, ignoring the separators between them.
  private static func parts(_ text: String) throws(ValueKind.Problem) -> [DateToken] {
    var runs: [String] = []
    var wasNumber: Bool?
    for character in text {
      let isNumber: Bool? = character.isASCII && character.isNumber ? true : character.isLetter ? false : nil
      if isNumber != nil {
        if isNumber == wasNumber { runs[runs.count - 1].append(character) } else { runs.append("\(character)") }
      }
      wasNumber = isNumber
    }
    var parts: [DateToken] = []
    for run in runs {
      let word = run.lowercased()
      if let number = Int(run) {
        parts += try digits(run, number)
      } else if parts.last?.kind == "n", ["st", "nd", "rd", "th"].contains(word) {
        continue
      } else if word.utf8.count >= 3, let place = months.firstIndex(where: { $0.hasPrefix(word) }) {
        parts.append(DateToken(kind: "m", number: place + 1))
      } else {
        throw Problem("takes a date, \(form)")
      }
    }
    return parts
  }

  private static func digits(_ run: String, _ number: Int) throws(ValueKind.Problem) -> [DateToken] {
    let (upper, middle, lower) = (number / 10_000, number / 100 % 100, number % 100)
    let isMonth = (1...12).contains(middle)
    switch run.utf8.count {
    case 1, 2: return [DateToken(kind: "n", number: number)]
    case 4: return [DateToken(kind: "y", number: number)]
    // Six digits are read as YYYYMM, unless they could also be DDMMYY. That is ambiguous, and the next case refuses it.
    case 6 where !isMonth && (1...12).contains(lower):
      return [DateToken(kind: "y", number: number / 100), DateToken(kind: "n", number: lower)]
    case 6: throw Problem("takes a year of four digits, \(form)")
    // Eight digits are YYYYMMDD or DDMMYYYY. They cannot be confused, because a century (18, 19 or 20) is not a month.
    case 8 where (1800...2099).contains(upper) && isMonth:
      return [
        DateToken(kind: "y", number: upper), DateToken(kind: "n", number: middle), DateToken(kind: "n", number: lower),
      ]
    case 8:
      return [
        DateToken(kind: "n", number: number / 1_000_000), DateToken(kind: "n", number: upper % 100),
        DateToken(kind: "y", number: number % 10_000),
      ]
    default: throw Problem("takes a date, \(form)")
    }
  }

  /// The date in FHIR's format: `1961-04-12`, `1961-04` or `1961`.
  var description: String {
    func two(_ number: Int) -> String { number < 10 ? "-0\(number)" : "-\(number)" }
    return "\(year)" + (month.map(two) ?? "") + (day.map(two) ?? "")
  }
}
