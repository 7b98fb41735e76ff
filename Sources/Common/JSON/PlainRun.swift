/// The bytes from a position up to the next quote, backslash or control character. A JSON string holds them as they are.
struct PlainRun {
  /// The position of that next byte, or the end of the bytes.
  let end: Int
  let isASCII: Bool

  private static let lowBits: UInt64 = 0x0101_0101_0101_0101
  private static let highBits: UInt64 = 0x8080_8080_8080_8080

  /// Looks at eight bytes at a time, because most of a resource's bytes are in strings.
  init(in bytes: UnsafeBufferPointer<UInt8>, from start: Int) {
    var end: Int = start
    var seen: UInt64 = 0
    while end + 8 <= bytes.count {
      let raw = UnsafeRawBufferPointer(bytes).loadUnaligned(fromByteOffset: end, as: UInt64.self)
      let word = UInt64(littleEndian: raw)
      let stops: UInt64 =
        Self.flags(word ^ (Self.lowBits * 0x22), below: 1) | Self.flags(word ^ (Self.lowBits * 0x5C), below: 1)
        | Self.flags(word, below: 0x20)
      let plainCount: Int = stops.trailingZeroBitCount / 8
      seen |= word & ~(UInt64.max << (8 * plainCount))
      end += plainCount
      if stops != 0 { break }
    }
    while end < bytes.count, bytes[end] >= 0x20, bytes[end] != 0x22, bytes[end] != 0x5C {
      seen |= UInt64(bytes[end])
      end += 1
    }
    self.end = end
    isASCII = seen & Self.highBits == 0
  }

  /// Sets the high bit of the first byte that is below `limit`. The flags of later bytes mean nothing.
  private static func flags(_ word: UInt64, below limit: UInt64) -> UInt64 {
    (word &- lowBits &* limit) & ~word & highBits
  }
}
