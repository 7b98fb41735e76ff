/// Normalises a code for comparison by trimming whitespace and converting to upper case, so that `fa565` matches FA565.
func codeText(_ text: String) -> String {
  // Fast path: nearly all codes are already normalised, and Unicode table lookups are slow.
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
