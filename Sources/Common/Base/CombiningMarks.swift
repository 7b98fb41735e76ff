/// Refuses text that is costly to compare. Swift normalises a `String` to compare or hash it, and takes quadratic time
/// to sort a run of combining marks. Check a caller's text where it enters, and never text that is already stored.
package enum CombiningMarks {
  /// The limit of Unicode's stream-safe text format (UAX #15). No language needs more.
  package static let runMax: Int = 30
  package static let problem: String = "has more than \(runMax) combining marks in a row"

  package static func areExcessive(in text: String) -> Bool {
    // Each mark takes at least two bytes.
    guard text.utf8.count > 2 * runMax, !text.utf8Span.isKnownASCII else { return false }
    var run: Int = 0
    for scalar in text.unicodeScalars {
      run = isMark(scalar) ? run + 1 : 0
      if run > runMax { return true }
    }
    return false
  }

  private static func isMark(_ scalar: Unicode.Scalar) -> Bool {
    guard scalar.value >= 0x300 else { return false }
    return switch scalar.properties.generalCategory {
    case .nonspacingMark, .spacingMark, .enclosingMark: true
    default: false
    }
  }
}
