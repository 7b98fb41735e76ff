import Testing

@testable import QuartetBase

@Suite("Writing bytes")
struct ByteWriterTests {
  @Test("Many long values cost no more zeros than they have bytes")
  func longValues() throws {
    let value = [UInt8](repeating: 7, count: 2_000)
    var writer = ByteWriter()
    var zeros = 0
    for number in 0..<UInt64(200) {
      writer.blob(value)
      writer.u64(number)
      zeros += writer.room.count - writer.count
    }
    #expect(zeros <= writer.count)

    var reader = ByteReader(writer.bytes)
    for number in 0..<UInt64(200) {
      #expect(try reader.blob("value", limit: value.count) == value)
      #expect(try reader.u64("number") == number)
    }
    #expect(reader.remaining == 0)
  }
}
