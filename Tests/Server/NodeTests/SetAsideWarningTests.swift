import QuartetBase
import QuartetReplica
import Testing

@testable import QuartetNode

@Suite("Warnings about histories that were set aside")
struct SetAsideWarningTests {
  private func history(keys: UInt64?) -> SetAside {
    SetAside(
      group: GroupID(1), keyspace: "england", from: LogIndex(5), through: LogIndex(6), keys: keys, base: 0,
      stateFile: "state.db", at: .zero)
  }

  @Test("A history warns if it may hold writes, or if there is no place for another")
  func warnings() {
    #expect([0, 1, nil].map { NodeWarnings.setAside([history(keys: $0)]).count } == [0, 1, 1])
    #expect(NodeWarnings.setAside([history(keys: 0), history(keys: 0)]).count == 2)
  }
}
