/// Reads the value of a command-line option. The errors name the option.
enum OptionValue {
  static func choice<Choice: RawRepresentable & CaseIterable>(
    _ name: String, _ value: String
  ) throws(UsageError) -> Choice where Choice.RawValue == String {
    guard let choice = Choice(rawValue: value) else {
      throw UsageError("\(name) is one of \(Choice.allCases.map(\.rawValue).joined(separator: ", "))")
    }
    return choice
  }

  static func quantity(_ name: String, _ value: String) throws(UsageError) -> Double {
    guard let number = Double(value), number.isFinite, number > 0 else {
      throw UsageError("\(name) needs a number above 0")
    }
    return number
  }

  static func number(_ name: String, _ value: String, in range: ClosedRange<Int>) throws(UsageError) -> Int {
    guard let number = Int(value), range.contains(number) else {
      throw UsageError("\(name) needs a whole number from \(range.lowerBound) to \(range.upperBound)")
    }
    return number
  }
}
