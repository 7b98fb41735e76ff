import QuartetBase
import QuartetHTTP
import Testing

@Suite("Paths and queries")
struct RequestTargetTests {
  private static let pieces = ["/", "&", "=", "+", "%", "%2F", "%c3", "%BC", "%2", ".", "a", "ü", "a-rather-long-name"]

  private func decoded(_ text: Substring, plusIsBlank: Bool) -> String? {
    let runs = text.map { $0 == "+" && plusIsBlank ? " " : $0 }.split(separator: "%", omittingEmptySubsequences: false)
    var bytes = Array(String(runs[0]).utf8)
    for run in runs.dropFirst() {
      guard run.count >= 2, run.prefix(2).allSatisfy(\.isHexDigit), let byte = UInt8(String(run.prefix(2)), radix: 16)
      else { return nil }
      bytes += [byte] + String(run.dropFirst(2)).utf8
    }
    return String(validating: bytes, as: UTF8.self)
  }

  private func all(_ parts: [String?]) -> [String]? { parts.contains(nil) ? nil : parts.compactMap(\.self) }

  @Test("Any target gives the parts that splitting and then decoding it gives")
  func anyTarget() {
    var random = SplitMix64(seed: 3)
    for _ in 0..<3_000 {
      let text = (0...random.below(6)).map { _ in Self.pieces[random.below(Self.pieces.count)] }.joined()
      let request = HTTPRequest(method: .get, path: "/" + text, query: text)
      let segments = text.split(separator: "/", omittingEmptySubsequences: false)
        .map { decoded($0, plusIsBlank: false).flatMap { $0 == "." || $0 == ".." ? nil : $0 } }
      #expect(request.pathSegments == all(segments), "\(text)")
      let items = text.split(separator: "&").flatMap { item in
        [item.prefix { $0 != "=" }, item.drop { $0 != "=" }.dropFirst()].map { decoded($0, plusIsBlank: true) }
      }
      #expect(request.queryItems?.flatMap { [$0.name, $0.value] } == all(items), "\(text)")
    }
  }
}
