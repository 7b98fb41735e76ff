import QuartetBase
import QuartetTopology
import Testing

@testable import QuartetNode

@Suite struct LastingWarningsTests {
  private let warnings = LastingWarnings(log: NodeLog(node: "wales-1", level: .error))

  @Test("A warning lasts as long as its problem recurs")
  func lifetime() {
    for seconds: Int64 in [0, 10] { warnings.keep("problem", at: .zero + .seconds(seconds)) }
    #expect(warnings.current(at: .zero + .seconds(25)) == ["problem"])
    #expect(warnings.current(at: .zero + .seconds(26)) == [])
  }

  @Test("Of many warnings, the newest are kept")
  func bounded() {
    for number in 100..<200 { warnings.keep("\(number)", at: .zero + .milliseconds(Int64(number))) }
    #expect(warnings.current(at: .zero + .seconds(1)) == (184..<200).map { "\($0)" })
  }
}
