import QuartetBase
import QuartetModel
import QuartetWire
import Testing

@testable import QuartetNode

@Suite struct RevocationWaitTests {
  @Test("The node asks until a read tells a revision, or its time is over")
  func ends() {
    func reply(_ body: ClientReply.Body) -> ClientReply {
      let header = ReplyHeader(keyspace: "system", revision: Revision(7), node: "", nation: "", cluster: .zero, term: 1)
      return ClientReply(number: 0, header: header, body: body)
    }
    let read = ReadResult(value: .range(RangeResult(items: [], more: false, count: 0)), staleness: nil)
    var wait = RevocationWait()
    let start = Moment.zero + .seconds(100)
    #expect(!wait.isOverdue(at: start))
    #expect(wait.question(at: start) != nil)
    #expect(wait.question(at: start) == nil)
    wait.answered(reply(.failed(Failure(code: .unavailable, outcome: .notApplied, message: ""))), at: start)
    #expect(wait.revision == nil)
    let later = start + .seconds(1)
    #expect(wait.question(at: later) != nil)
    wait.answered(reply(.read(read)), at: later)
    #expect(wait.revision == Revision(7))
    #expect(wait.question(at: later + .seconds(1)) == nil)
    #expect(!wait.isOverdue(at: later))
    #expect(wait.isOverdue(at: start + RevocationWait.patience))
  }
}
