/// Small files that people write with an editor, or paste from a web page or a word processor.
package enum TypedText {
  /// Decodes UTF-8, UTF-16 or UTF-32, drops a byte order mark, and ends all lines with a line feed. What cannot be
  /// decoded becomes U+FFFD.
  package static func decode(_ bytes: [UInt8]) -> String {
    var text = String.UnicodeScalarView()
    var previous: Unicode.Scalar?
    for scalar in inItsEncoding(bytes).unicodeScalars {
      defer { previous = scalar }
      switch scalar {
      case "\u{FEFF}" where previous == nil, "\n" where previous == "\r": continue
      case "\r", "\u{85}", "\u{2028}", "\u{2029}": text.append("\n")
      default: text.append(scalar)
      }
    }
    return String(text)
  }

  /// Without a byte order mark, the zeros of the first character tell the encoding: these files begin with ASCII.
  private static func inItsEncoding(_ bytes: [UInt8]) -> String {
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

  /// Whether it shows as a blank or not at all: also no-break and zero-width spaces, and marks of direction.
  package static func isBlank(_ scalar: Unicode.Scalar) -> Bool {
    scalar.properties.isWhitespace || scalar.properties.generalCategory == .format
  }

  /// Names the first character that is not printable ASCII, such as `a curly quote (U+201C)`. Returns nil if there is
  /// none. The character itself is not shown, because it may be invisible or steer a terminal.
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

  /// Names what only a shell would replace in a path. Returns nil if there is no such thing.
  package static func shellNotation(in path: String) -> String? {
    if path.utf8.first == UInt8(ascii: "~") { return "'~'" }
    let hasVariable = zip(path, path.dropFirst()).contains { $0 == "$" && ($1.isLetter || "_{(".contains($1)) }
    // systemd and Windows write their variables with %.
    return hasVariable || path.utf8.first == UInt8(ascii: "%") ? "a variable" : nil
  }
}
