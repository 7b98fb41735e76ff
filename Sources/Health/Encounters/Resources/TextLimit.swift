/// How many bytes of a stored text are shown in lists, feeds and errors. The resource keeps the whole text.
package enum TextLimit {
  /// For a code, a status, a date or a postcode.
  package static let code: Int = 64
  /// For the holder of a claim, or the name of a resource or a row.
  package static let name: Int = 255
  /// For the words that describe a place.
  package static let place: Int = 300
}

extension String {
  /// An empty value erases nothing, so it counts as none.
  package var unlessBlank: String? { allSatisfy(\.isWhitespace) ? nil : self }

  /// Returns the text, or its beginning and an ellipsis if it has more bytes than `bytesMax`.
  package func shortened(to bytesMax: Int) -> String {
    guard utf8.count > bytesMax else { return self }
    var end = utf8.index(startIndex, offsetBy: bytesMax)
    while UTF8.isContinuation(utf8[end]) { end = utf8.index(before: end) }
    return String(unicodeScalars[..<end]) + "…"
  }
}
