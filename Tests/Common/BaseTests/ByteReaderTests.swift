import QuartetBase
import Testing

@Suite struct ByteReaderTests {
  private func read(_ bytes: [UInt8], limit: Int, likely: String?) -> (text: Result<[UInt8], DecodeError>, offset: Int)
  {
    var reader = ByteReader(bytes)
    do {
      let text =
        if let likely { try reader.text("t", limit: limit, likely: likely) } else { try reader.text("t", limit: limit) }
      return (.success(Array(text.utf8)), reader.offset)
    } catch { return (.failure(error), 0) }
  }

  @Test("A likely text changes no result, whatever the bytes are", arguments: 0..<4)
  func likelyText(seed: UInt64) {
    var random = SplitMix64(seed: seed)
    // The last two are equal as strings, but not as bytes.
    let texts = ["", "care/service/dispatch", "care/service/dispatcher", "caf\u{E9}", "cafe\u{301}"]
    for _ in 0..<2_000 {
      var writer = ByteWriter()
      writer.text(texts[random.below(texts.count)])
      var bytes = writer.bytes
      if random.oneIn(3) { bytes[random.below(bytes.count)] = UInt8(random.below(256)) }
      if random.oneIn(3) { bytes.removeLast(random.below(bytes.count + 1)) }
      let limit = random.below(40)
      #expect(
        read(bytes, limit: limit, likely: texts[random.below(texts.count)]) == read(bytes, limit: limit, likely: nil))
    }
  }
}
