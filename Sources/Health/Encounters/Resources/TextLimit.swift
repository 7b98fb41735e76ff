/// How many bytes of a stored text are shown in lists, feeds and errors. The resource keeps the whole text.
package enum TextLimit {
  /// The limit for a code, status, date or postcode.
  package static let code: Int = 64
  /// The limit for names and other short texts, such as a reason or an allergy's substance.
  package static let name: Int = 255
  /// The limit for the description of a location.
  package static let place: Int = 300
}

extension String {
  /// The string, or nil if it is blank. A blank input counts as absent, so that it does not erase a stored value.
  package var unlessBlank: String? { allSatisfy(\.isWhitespace) ? nil : self }

  /// Returns the text, or its beginning and an ellipsis if it has more bytes than `bytesMax`.
  package func shortened(to bytesMax: Int) -> String {
    guard utf8.count > bytesMax else { return self }
    var end = utf8.index(startIndex, offsetBy: bytesMax)
    while UTF8.isContinuation(utf8[end]) { end = utf8.index(before: end) }
    return String(unicodeScalars[..<end]) + "…"
  }
}
