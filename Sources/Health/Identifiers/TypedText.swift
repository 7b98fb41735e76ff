/// Normalises a typed or pasted identifier. Unicode spaces become ASCII spaces, and dashes become hyphens. Leading and
/// trailing whitespace and zero-width characters are removed.
func trimmed(_ text: String) -> ArraySlice<UInt8> {
  let bytes = text.utf8.allSatisfy { $0 < 0x80 } ? Array(text.utf8) : plain(text)
  func isSpace(_ byte: UInt8) -> Bool { byte == 0x20 || (0x09...0x0D).contains(byte) }
  guard let first = bytes.firstIndex(where: { !isSpace($0) }), let last = bytes.lastIndex(where: { !isSpace($0) })
  else {
    return []
  }
  return bytes[first...last]
}

private func plain(_ text: String) -> [UInt8] {
  var bytes: [UInt8] = []
  for scalar in text.unicodeScalars {
    switch scalar.properties.generalCategory {
    case .format: break
    // U+2212 is the minus sign, which word processors put for a hyphen between digits.
    case .dashPunctuation: bytes.append(UInt8(ascii: "-"))
    case _ where scalar == "\u{2212}": bytes.append(UInt8(ascii: "-"))
    case _ where scalar.properties.isWhitespace: bytes.append(scalar.isASCII ? UInt8(scalar.value) : UInt8(ascii: " "))
    default: bytes += Array(String(scalar).utf8)
    }
  }
  return bytes
}
