import QuartetBase
import Testing

@testable import QuartetNode

@Suite struct RetentionTests {
  @Test("The second writer decides how far to compact, and a silent node may be that writer")
  func secondWriter() {
    func safe(_ revisions: [UInt64], silent: Bool) -> UInt64 {
      Retention.backedUp(revisions.map { Revision($0) }, isAnyNodeSilent: silent).rawValue
    }
    #expect(safe([], silent: false) == 0 && safe([9], silent: false) == 9 && safe([5, 9, 7], silent: false) == 7)
    #expect(safe([9], silent: true) == 0 && safe([9, 7], silent: true) == 7)
  }
}
