import QuartetBase
import QuartetCLI

/// Parses the values of command-line options, in the same formats as `quartet`. Each error names the option.
enum OptionValueParser {
  static func word(_ name: String, _ value: String, of words: [String]) throws(UsageError) -> String {
    try read(name, value, as: .word(words))
  }

  static func choice<Choice: RawRepresentable<String> & CaseIterable>(
    _ name: String, _ value: String
  ) throws(UsageError) -> Choice {
    let word: String = try word(name, value, of: Choice.allCases.map(\.rawValue))
    guard let choice = Choice(rawValue: word) else { preconditionFailure("\(word) is not a valid choice") }
    return choice
  }

  /// Returns nil unless the text is a finite number. A whole number may have commas between its thousands.
  static func decimal(_ text: String) -> Double? {
    Double((try? ValueKind.wholeNumber.reading(text)) ?? text.trimmed).flatMap { $0.isFinite ? $0 : nil }
  }

  static func quantity(_ name: String, _ value: String) throws(UsageError) -> Double {
    guard let number = decimal(value), number >= 0.001 else {
      throw UsageError("\(name) needs a number of at least 0.001")
    }
    return number
  }

  static func number<Integer: FixedWidthInteger>(
    _ name: String, _ value: String, in range: ClosedRange<Integer>
  ) throws(UsageError) -> Integer {
    guard let text = try? ValueKind.wholeNumber.reading(value), let number = Integer(text), range.contains(number)
    else { throw UsageError("\(name) needs a whole number from \(range.lowerBound) to \(range.upperBound)") }
    return number
  }

  static func interval(_ name: String, _ value: String) throws(UsageError) -> Interval {
    guard let interval = Quantities.interval(try read(name, value, as: .duration)) else {
      throw UsageError("\(name) is too long")
    }
    return interval
  }

  static func seconds(_ name: String, _ value: String, in range: ClosedRange<Int>) throws(UsageError) -> Int {
    try count(of: .seconds(1), called: "seconds", name, value, in: range)
  }

  static func milliseconds(_ name: String, _ value: String, in range: ClosedRange<Int>) throws(UsageError) -> Int {
    try count(of: .milliseconds(1), called: "milliseconds", name, value, in: range)
  }

  /// Parses a duration such as `5m`, or a bare number of `unit`s, and returns it as a whole number of `unit`s.
  private static func count(
    of unit: Interval, called unitName: String, _ name: String, _ value: String, in range: ClosedRange<Int>
  ) throws(UsageError) -> Int {
    guard value.contains(where: \.isLetter) else { return try number(name, value, in: range) }
    let (count, rest) = try interval(name, value).nanoseconds.quotientAndRemainder(dividingBy: unit.nanoseconds)
    guard rest == 0, range.contains(Int(count)) else {
      throw UsageError("\(name) must be a whole number of \(unitName) from \(range.lowerBound) to \(range.upperBound)")
    }
    return Int(count)
  }

  private static func read(_ name: String, _ value: String, as kind: ValueKind) throws(UsageError) -> String {
    do {
      return try kind.reading(value)
    } catch {
      throw UsageError("\(name) \(error.text)")
    }
  }
}
