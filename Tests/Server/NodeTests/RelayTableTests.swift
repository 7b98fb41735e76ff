import QuartetBase
import Testing

@testable import QuartetNetwork
@testable import QuartetNode

@Suite struct RelayTableTests {
  @Test("Relays have a limit, of which a node gets half and a service a quarter")
  func limits() throws {
    var table = RelayTable()
    let ids = (0..<6).map { ConnectionID(slot: $0) }
    let holders = try ["service/x", "service/x", "node/n", "node/n", "service/y", "service/z"].map {
      try #require(Principal("a/\($0)"))
    }
    let admitted = zip(ids, holders).map { table.admit($0, of: $1, maxConnections: 32) }
    #expect(admitted == [true, false, true, true, true, false])
    table.closed(ids[0])
    let isAdmittedNow = table.admit(ids[5], of: holders[5], maxConnections: 32)
    #expect(isAdmittedNow)
  }
}
