/// A code in the form in which it is compared: without blanks around it, in upper case. People type `fa565` for FA565.
func codeText(_ text: String) -> String {
  // Nearly all codes are in this form already, and Unicode's tables are slow.
  if text.utf8.allSatisfy({ (UInt8(ascii: "!")...UInt8(ascii: "Z")).contains($0) }) { return text }
  var text = text[...]
  while text.first?.isWhitespace == true { text.removeFirst() }
  while text.last?.isWhitespace == true { text.removeLast() }
  return text.uppercased()
}

/// Whether two URIs name the same system. NHS England's own examples write `http://` for `https://`, and `id` for `Id`.
func isSameSystem(_ one: String?, _ other: String) -> Bool {
  guard let one else { return false }
  if one == other { return true }
  func plain(_ text: String) -> Substring {
    let lower = text.lowercased()
    return lower.hasPrefix("http://")
      ? lower.dropFirst(7) : lower.hasPrefix("https://") ? lower.dropFirst(8) : lower[...]
  }
  return plain(one) == plain(other)
}
