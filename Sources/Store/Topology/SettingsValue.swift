public import QuartetBase

/// One value of a settings file.
public enum SettingsValue: Hashable, Sendable, CustomStringConvertible {
  /// `"text"`
  case text(String)
  /// `4_096`
  case integer(Int64)
  /// `true`
  case boolean(Bool)
  /// `50ms`, `10s`; units ns, us, ms, s, m, h, d.
  case duration(Interval)
  /// `4MiB`, in bytes; units B, KiB, MiB, GiB, TiB.
  case size(Int64)
  /// Anything else without quotes. No knob takes it, but the knob knows best what was meant.
  case word(String)

  /// As it is written in a file; reading it gives the same value.
  public var description: String {
    switch self {
    case .text(let text): Self.quoted(text)
    case .integer(let value): "\(value)"
    case .boolean(let value): "\(value)"
    case .duration(let value): Self.withUnit(value.nanoseconds, Self.durationUnits)
    case .size(let value): Self.withUnit(value, Self.sizeUnits)
    case .word(let word): word
    }
  }

  /// Smallest first.
  static let durationUnits: [(name: String, factor: Int64)] = [
    ("ns", 1), ("us", 1_000), ("ms", 1_000_000), ("s", 1_000_000_000), ("m", 60_000_000_000), ("h", 3_600_000_000_000),
    ("d", 86_400_000_000_000),
  ]
  /// These units are read, but never printed. A year is 365 days, and a month is a twelfth of that.
  private static let calendarUnits: [(name: String, factor: Int64)] = [
    ("w", 168 * 3_600_000_000_000), ("mo", 730 * 3_600_000_000_000), ("y", 8_760 * 3_600_000_000_000),
  ]
  static let sizeUnits: [(name: String, factor: Int64)] = [
    ("B", 1), ("KiB", 1 << 10), ("MiB", 1 << 20), ("GiB", 1 << 30), ("TiB", 1 << 40),
  ]

  /// In the largest unit that leaves no fraction.
  private static func withUnit(_ value: Int64, _ units: [(name: String, factor: Int64)]) -> String {
    let unit = units.last { value != 0 && value % $0.factor == 0 } ?? units[0]
    return "\(value / unit.factor)\(unit.name)"
  }

  private static func quoted(_ text: String) -> String {
    var result = "\""
    for scalar in text.unicodeScalars {
      switch scalar {
      case "\"": result += "\\\""
      case "\\": result += "\\\\"
      case "\n": result += "\\n"
      case "\t": result += "\\t"
      default: result.unicodeScalars.append(scalar)
      }
    }
    return result + "\""
  }

  /// Reads what stands behind `=`, and leaves in `line` what follows the value.
  static func read(_ line: inout ArraySlice<Unicode.Scalar>) throws(SyntaxFault) -> SettingsValue {
    if let quote = line.first, quote == "\"" || quote == "'" {
      line.removeFirst()
      return .text(try readText(&line, until: quote))
    }
    let word = String(line.prefix { $0 != "#" }.trimmed)
    line = line.drop { $0 != "#" }
    guard !word.isEmpty else { throw SyntaxFault("there is no value after `=`", "add one, or remove the line") }
    return SettingsValue(word: word) ?? .word(word)
  }

  /// As in TOML, a backslash has no meaning between single quotes.
  private static func readText(
    _ line: inout ArraySlice<Unicode.Scalar>, until quote: Unicode.Scalar
  ) throws(SyntaxFault) -> String {
    var text: [Unicode.Scalar] = []
    while let scalar = line.popFirst() {
      if scalar == quote { return String(text[...]) }
      guard scalar == "\\", quote == "\"" else {
        text.append(scalar)
        continue
      }
      switch line.popFirst() {
      case "\"": text.append("\"")
      case "\\": text.append("\\")
      case "n": text.append("\n")
      case "t": text.append("\t")
      default: throw SyntaxFault("the string has an unknown escape", "write \\\\ for a backslash")
      }
    }
    throw SyntaxFault("the string has no closing quote", "end it with \(quote)")
  }

  /// Reads a number, a duration, a size, true or false. A blank may stand before a unit.
  init?(word: String) {
    guard let value = Self.readWord(word) else { return nil }
    self = value
  }

  private static func readWord(_ word: String) -> SettingsValue? {
    if word == "true" || word == "false" { return .boolean(word == "true") }
    let numeric = word.prefix { $0 == "-" || $0 == "_" || ($0 >= "0" && $0 <= "9") }
    guard let last = numeric.last, last != "_", numeric.first != "_" else { return nil }
    guard let number = Int64(String(numeric.filter { $0 != "_" })) else { return nil }
    let unit = String(ArraySlice(word.dropFirst(numeric.count).unicodeScalars).trimmed)
    if unit.isEmpty { return .integer(number) }
    func scaled(_ units: [(name: String, factor: Int64)]) -> Int64? {
      guard let factor = units.first(where: { $0.name == unit })?.factor else { return nil }
      let (product, overflow) = number.multipliedReportingOverflow(by: factor)
      return overflow ? nil : product
    }
    if let nanoseconds = scaled(durationUnits + calendarUnits) { return .duration(Interval(nanoseconds: nanoseconds)) }
    return scaled(sizeUnits).map { .size($0) }
  }
}
