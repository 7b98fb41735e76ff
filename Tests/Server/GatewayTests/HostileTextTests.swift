import QuartetBase
import QuartetHTTP
import QuartetJSON
import Testing

@testable import QuartetGateway

@Suite("A run of more than 30 combining marks is refused where it enters")
struct HostileTextTests {
  /// The Tibetan vowel has the combining class 0, but decomposes into two marks that are sorted.
  @Test(arguments: ["\u{301}", "\u{316}", "\u{F73}", "\u{1D165}"], [30, 31])
  func run(of mark: String, length: Int) throws {
    let run = "a" + String(repeating: mark, count: length)
    let (text, isRefused) = (run + run, length > 30)
    let escaped = text.utf16.map { "\\u" + String(0x10000 + Int($0), radix: 16).dropFirst() }.joined()
    for body in [#"{"\#(text)":1}"#, #"{"a":"\#(text)"}"#, #"{"\#(escaped)":1}"#] {
      #expect(((try? MessageReader(body: Array(body.utf8))).map { _ in 1 } == nil) == isRefused)
      #expect((try? JSONValue(parsing: body)) != nil, "stored text stays readable")
    }
    #expect((PercentEncoding.decode(PercentEncoding.encode(text)) == nil) == isRefused)
  }
}
