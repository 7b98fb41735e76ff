// These loops run over large values. They are in Base because every build optimises Base. In an unoptimised target, the
// standard library's generic versions make several calls for each byte.

extension [UInt8] {
  @inline(never)
  package mutating func appendZeros(_ count: Int) { append(contentsOf: repeatElement(0, count: count)) }

  @inline(never)
  package func hasSameBytes(as other: [UInt8]) -> Bool { self == other }
}

extension String {
  /// The text without carriage returns and line feeds.
  @inline(never)
  package func removingLineBreaks() -> String {
    func isLineBreak(_ byte: UInt8) -> Bool { byte == 0x0A || byte == 0x0D }
    return utf8.contains(where: isLineBreak) ? String(decoding: utf8.filter { !isLineBreak($0) }, as: UTF8.self) : self
  }
}
