extension Identifier {
  /// Maps a caller's name for a request to 128 bits, in the same way on every interface. A UUID stands for itself, and
  /// other text for the start of its SHA-256. Empty text and the nil UUID give ``zero``, which the caller must refuse.
  package init(naming text: String) {
    let bytes: [UInt8] = Array(text.utf8)
    let hyphens: [Int] = bytes.indices.filter { bytes[$0] == UInt8(ascii: "-") }
    let isUUIDShaped: Bool = bytes.count == 32 && hyphens.isEmpty || bytes.count == 36 && hyphens == [8, 13, 18, 23]
    if isUUIDShaped, let uuid = Identifier(text) {
      self = uuid
    } else {
      let digest = Digest(of: bytes)
      self = bytes.isEmpty ? .zero : Identifier(high: digest.word0, low: digest.word1)
    }
  }
}
