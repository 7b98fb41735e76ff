import QuartetBase
import QuartetModel
import QuartetWire
import Testing

@testable import QuartetNode

@Suite struct RevocationWaitTests {
  @Test("The wait ends when all that was read is enforced, or when its time is over")
  func ends() {
    let hash = Digest(of: [1])
    let row = KeyValue(key: Key("c/revoked/\(hash)"), value: nil, createRevision: .zero, modRevision: .zero, version: 1)
    let read = ClientReply.Body.read(
      ReadResult(value: .range(RangeResult(items: [row], more: false, count: 1)), staleness: nil))
    let failed = ClientReply.Body.failed(Failure(code: .unavailable, outcome: .notApplied, message: ""))
    var wait = RevocationWait()
    let start = Moment.zero + .seconds(100)
    #expect(!wait.isOverdue(at: start))
    var now = start
    for (answer, enforced, isOver) in [(failed, [hash], false), (read, [], false), (read, [hash], true)] {
      #expect(wait.question(at: now) != nil)
      #expect(wait.question(at: now) == nil)
      #expect(wait.answered(answer, enforced: Set(enforced), at: now) == isOver)
      now = now + .seconds(1)
    }
    #expect(!wait.isOverdue(at: now))
    #expect(wait.isOverdue(at: start + RevocationWait.patience))
  }
}
