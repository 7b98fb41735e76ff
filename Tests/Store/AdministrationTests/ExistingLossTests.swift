import QuartetAdministration
import QuartetBase
import QuartetRaft
import QuartetTopology
import Testing

@Suite("Losses that a change does not cause")
struct ExistingLossTests {
  /// Forecasts adding a blank node `n4` of supplier A to the members `n1`, `n2` and so on. An existing `n4` is down.
  private func forecast(founders suppliers: [String]) throws -> Forecast {
    let members = try zip(UInt64(1)..., suppliers).map { number, supplier in
      Member(
        replica: ReplicaID(number), node: try #require(NodeID("n\(number)")), store: Identifier(high: 1, low: number),
        role: .voter, nation: .england, supplier: supplier)
    }
    let present = Configuration(members: members)
    var roster = try Roster(ControlRows(), founded: ["system": present]) { _ in ("", "", "") }
    let node = NodeDescription(id: try #require(NodeID("n4")), nation: .england, supplier: try #require(Supplier("A")))
    try roster.admit(node, store: Identifier(high: 2, low: 1))
    return Forecast(from: present, to: try roster.goal(of: "system"), ready: Set(roster.members.map(\.store)))
  }

  @Test("Replacing a lost voter costs nothing, although adding the same node does")
  func replacement() throws {
    let loss = try #require(NamedLoss("supplier A"))
    let replacing = try forecast(founders: ["A", "B", "C", "A"])
    #expect(replacing.losses == [loss] && replacing.existingLosses == [loss])
    let adding = try forecast(founders: ["A", "B", "C"])
    #expect(adding.losses == [loss] && adding.existingLosses.isEmpty)
  }
}
