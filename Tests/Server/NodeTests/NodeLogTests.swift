import Glibc
import QuartetTopology
import Testing

@testable import QuartetNode

@Suite struct NodeLogTests {
  @Test("What another node says stays one line of text in the log")
  func escapes() throws {
    var ends: [Int32] = [0, 0]
    try #require(pipe(&ends) == 0)
    defer { for end in ends { close(end) } }
    NodeLog(node: "wales-1", level: .info, descriptor: ends[1]).warning("refused: \u{1B}[2J\u{9B}\nforged")
    var bytes = [UInt8](repeating: 0, count: 200)
    let count = read(ends[0], &bytes, bytes.count)
    #expect(String(decoding: bytes.prefix(count), as: UTF8.self).hasSuffix(#"refused: \x1b[2J\u009b\nforged"# + "\n"))
  }
}
