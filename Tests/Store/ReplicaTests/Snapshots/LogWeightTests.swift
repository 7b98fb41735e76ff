import QuartetBase
import Testing

@testable import QuartetReplica

@Suite("How many bytes a log has")
struct LogWeightTests {
  private func log(_ count: UInt64, of bytes: Int) -> LogWeight {
    var weight = LogWeight(first: LogIndex(2), last: LogIndex(1), bytes: 0)
    for index in 0..<count { weight.append(LogIndex(2 + index), bytes: bytes) }
    return weight
  }

  @Test("What does not fit into the newest bytes is known to the entry where entries are alike")
  func excess() {
    let weight = log(1_000, of: 10_000)
    #expect(weight.bytes(through: LogIndex(1_001)) == 10_000_000)
    #expect(weight.excess(over: 10_000_000) == .zero)
    #expect(weight.excess(over: 5_000_000) == LogIndex(501))
    #expect(weight.bytes(through: LogIndex(501)) == 5_000_000)
    #expect(weight.excess(over: 1) == LogIndex(1_001))
  }

  @Test("Entries that were replaced or cut weigh nothing; one that goes on elsewhere begins a log")
  func changes() {
    var weight = log(1_000, of: 10_000)
    weight.append(LogIndex(902), bytes: 50)
    #expect(weight.bytes(through: LogIndex(5_000)) == 9_000_050)
    weight.cut(through: LogIndex(401))
    #expect(weight.bytes(through: LogIndex(5_000)) == 5_000_050)
    weight.cut(through: LogIndex(5_000))
    #expect(weight.bytes(through: LogIndex(5_000)) == 0)
    weight.append(LogIndex(9_000), bytes: 7)
    weight.append(LogIndex(20), bytes: 3)
    #expect(weight.bytes(through: LogIndex(9_000)) == 3)
  }

  @Test("Of a log that was read at the start the sum is known, and its entries are taken for alike")
  func restored() {
    var weight = LogWeight(first: LogIndex(101), last: LogIndex(200), bytes: 100_000)
    weight.append(LogIndex(201), bytes: 9_000)
    #expect((LogIndex(140)...LogIndex(155)).contains(weight.excess(over: 59_000)))
  }
}
