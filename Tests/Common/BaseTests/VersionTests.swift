import QuartetBase
import Testing

@Suite struct VersionTests {
  @Test("Two programs speak the highest version that both know, and none when they have none in common")
  func highest() {
    #expect(Versions.highest(in: 1...1, and: 1...2) == 1)
    #expect(Versions.highest(in: 1...2, and: 1...1) == 1)
    #expect(Versions.highest(in: 1...5, and: 2...3) == 3)
    #expect(Versions.highest(in: 3...5, and: 1...2) == nil)
    #expect(Versions.highest(in: 1...2, and: 3...5) == nil)
  }
}
