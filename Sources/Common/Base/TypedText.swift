/// Decodes and checks small text files that people write in an editor, or paste from a web page or a word processor.
package enum TypedText {
  /// Decodes UTF-8, UTF-16 or UTF-32, drops a byte order mark, and converts all line endings to line feeds. Invalid
  /// bytes become U+FFFD.
  package static func decode(_ bytes: [UInt8]) -> String {
    var text = String.UnicodeScalarView()
    var previous: Unicode.Scalar?
    for scalar in decodeDetectingEncoding(bytes).unicodeScalars {
      defer { previous = scalar }
      switch scalar {
      case "\u{FEFF}" where previous == nil, "\n" where previous == "\r": continue
      case "\r", "\u{85}", "\u{2028}", "\u{2029}": text.append("\n")
      default: text.append(scalar)
      }
    }
    return String(text)
  }

  /// Detects the encoding and decodes the bytes. These files begin with an ASCII character, so without a byte order
  /// mark the position of its zero bytes reveals the encoding.
  private static func decodeDetectingEncoding(_ bytes: [UInt8]) -> String {
    func units<Unit: FixedWidthInteger>(isBigEndian: Bool) -> [Unit] {
      let width = Unit.bitWidth / 8
      return stride(from: 0, to: bytes.count, by: width).map { start in
        guard start + width <= bytes.count else { return 0xFFFD }
        let unit = bytes[start..<start + width].reduce(Unit.zero) { $0 << 8 | Unit($1) }
        return isBigEndian ? unit : unit.byteSwapped
      }
    }
    guard bytes.count >= 4 else { return String(decoding: bytes, as: UTF8.self) }
    switch (bytes[0], bytes[1], bytes[2], bytes[3]) {
    case (0, 0, _, _): return String(decoding: units(isBigEndian: true), as: UTF32.self)
    case (_, _, 0, 0): return String(decoding: units(isBigEndian: false), as: UTF32.self)
    case (0xFE, 0xFF, _, _), (0, _, _, _): return String(decoding: units(isBigEndian: true), as: UTF16.self)
    case (0xFF, 0xFE, _, _), (_, 0, _, _): return String(decoding: units(isBigEndian: false), as: UTF16.self)
    default: return String(decoding: bytes, as: UTF8.self)
    }
  }

  /// True for whitespace and invisible characters, including no-break spaces, zero-width spaces and direction marks.
  package static func isBlank(_ scalar: Unicode.Scalar) -> Bool {
    scalar.properties.isWhitespace || scalar.properties.generalCategory == .format
  }

  /// Describes the first character that is not printable ASCII, such as `a curly quote (U+201C)`, or returns nil if
  /// there is none. The character itself is left out, because it may be invisible or a terminal control code.
  package static func oddCharacter(in scalars: some Sequence<Unicode.Scalar>) -> String? {
    guard let odd = scalars.first(where: { !(" "..."~").contains($0) && $0 != "\t" && $0 != "\n" }) else { return nil }
    let digits = String(odd.value, radix: 16, uppercase: true)
    let code = "(U+\(String(repeating: "0", count: max(0, 4 - digits.count)))\(digits))"
    switch odd {
    case "\u{FFFD}": return "a byte that is not UTF-8"
    case "\u{A0}", "\u{2007}", "\u{202F}": return "a no-break space \(code)"
    case _ where odd.properties.isQuotationMark: return "a curly quote \(code)"
    case _ where odd.properties.isDash: return "a typographic dash \(code)"
    case _ where odd.properties.generalCategory == .control: return "a control character \(code)"
    case _ where isBlank(odd): return "an invisible character \(code)"
    default: return "a character that is not ASCII \(code)"
    }
  }

  /// Describes the shell syntax in a path, a leading `~` or a variable, for an error message. Returns nil if there is
  /// none.
  package static func shellNotation(in path: String) -> String? {
    if path.utf8.first == UInt8(ascii: "~") { return "'~'" }
    let hasVariable = zip(path, path.dropFirst()).contains { $0 == "$" && ($1.isLetter || "_{(".contains($1)) }
    // systemd and Windows write their variables with %.
    return hasVariable || path.utf8.first == UInt8(ascii: "%") ? "a variable" : nil
  }
}
