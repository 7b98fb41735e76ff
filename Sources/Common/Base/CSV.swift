/// Writes comma-separated values for spreadsheets.
package enum CSV {
  package static func line(_ cells: [String]) -> [UInt8] {
    Array((cells.map(cell).joined(separator: ",") + "\n").utf8)
  }

  /// Escapes a text so that a spreadsheet shows it as one cell, and does not run it as a formula.
  package static func cell(_ text: String) -> String {
    var text = TerminalText.escaped(text)
    if beginsLikeFormula(text) { text = "'" + text }

    let needsQuotes = text.unicodeScalars.contains { "\",;".unicodeScalars.contains($0) }
    guard needsQuotes else { return text }
    let escaped = text.unicodeScalars.map { $0 == "\"" ? "\"\"" : String($0) }.joined()
    return "\"" + escaped + "\""
  }

  private static func beginsLikeFormula(_ text: String) -> Bool {
    guard let first = text.unicodeScalars.first(where: { $0 != " " }) else { return false }
    return "=+-@".unicodeScalars.contains(first)
  }
}
