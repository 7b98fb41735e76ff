/// Escapes control characters, which could send commands to a terminal, forge a log line or reorder displayed text.
///
/// Stored text comes from suppliers and from other nodes, so commands and logs escape it here before displaying it.
package enum TerminalText {
  /// Returns the text with each control character escaped, as in `\n`, `\x1b` or `\u009b`, except those in `kept`.
  package static func escaped(_ text: String, keeping kept: [Unicode.Scalar] = []) -> String {
    replacing(in: text, keeping: kept) { scalar in
      switch scalar {
      case "\n": "\\n"
      case "\r": "\\r"
      case "\t": "\\t"
      default: scalar.isASCII ? "\\x" + hex(scalar, digits: 2) : "\\u" + hex(scalar, digits: 4)
      }
    }
  }

  /// Returns bytes as one line of text. A backslash stands as `\\`. If the bytes are not UTF-8, each one that is not
  /// ASCII stands as `\xNN`.
  package static func escaped(bytes: [UInt8]) -> String {
    let backslash: UInt8 = UInt8(ascii: "\\")
    let isText: Bool = String(validating: bytes, as: UTF8.self) != nil
    var text: [UInt8] = []
    for byte in bytes {
      if byte == backslash { text.append(backslash) }
      if isText || byte < 0x80 { text.append(byte) } else { text += "\\x\(hex(Unicode.Scalar(byte), digits: 2))".utf8 }
    }
    return escaped(String(decoding: text, as: UTF8.self))
  }

  /// Escapes the control characters in serialised JSON without changing its value. JSON itself only requires escapes
  /// below U+0020.
  package static func escaped(json: [UInt8]) -> [UInt8] {
    // Fast path: in UTF-8, every control character above U+0020 starts with one of these bytes. Most documents have
    // none and need no copy.
    guard json.contains(where: { $0 == 0x7F || $0 == 0xC2 || $0 == 0xD8 || $0 == 0xE2 }) else { return json }
    let text = String(decoding: json, as: UTF8.self)
    return Array(replacing(in: text, keeping: ["\n", "\r", "\t"]) { "\\u" + hex($0, digits: 4) }.utf8)
  }

  private static func isControl(_ scalar: Unicode.Scalar) -> Bool {
    switch scalar.value {
    // C0, DEL and C1 (ECMA-48).
    case 0..<0x20, 0x7F...0x9F: true
    // Unicode's bidirectional controls, and its line and paragraph separators.
    case 0x061C, 0x200E, 0x200F, 0x2028...0x202E, 0x2066...0x2069: true
    default: false
    }
  }

  private static func replacing(
    in text: String, keeping kept: [Unicode.Scalar], with escape: (Unicode.Scalar) -> String
  ) -> String {
    func needsEscape(_ scalar: Unicode.Scalar) -> Bool { isControl(scalar) && !kept.contains(scalar) }
    guard text.unicodeScalars.contains(where: needsEscape) else { return text }
    var result = ""
    for scalar in text.unicodeScalars {
      if needsEscape(scalar) { result += escape(scalar) } else { result.unicodeScalars.append(scalar) }
    }
    return result
  }

  private static func hex(_ scalar: Unicode.Scalar, digits: Int) -> String {
    let text = String(scalar.value, radix: 16)
    return String(repeating: "0", count: digits - text.count) + text
  }
}
