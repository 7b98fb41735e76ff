import QuartetAdministration
import QuartetBase
import QuartetModel
import QuartetRaft
import QuartetTopology
import Testing

@Suite("The rows of keyspaces that are ruled at home")
struct PlacementTests {
  private static let places: [(name: String, nation: Nation, supplier: String)] = [
    ("england-1", .england, "A"), ("england-2", .england, "B"), ("scotland-1", .scotland, "A"),
    ("scotland-2", .scotland, "C"), ("ulster-1", .northernIreland, "C"), ("ulster-2", .northernIreland, "D"),
    ("ulster-3", .northernIreland, "A"),
  ]
  private static let ruled = "northern-ireland"

  private let founded: Configuration
  private var stored: [Key: Value] = [:]

  init() throws {
    founded = Configuration(
      members: try Self.places.enumerated().map { place, node in
        Member(
          replica: ReplicaID(UInt64(place + 1)), node: try #require(NodeID(node.name)),
          store: Identifier(high: 1, low: UInt64(place)), role: .voter, nation: node.nation, supplier: node.supplier)
      })
  }

  private func rows() throws -> ControlRows {
    try ControlRows(stored.map { KeyValue(key: $0, value: $1, createRevision: .zero, modRevision: .zero, version: 1) })
  }

  @discardableResult
  private mutating func change(_ edit: (inout Roster) throws -> Void) throws -> Roster {
    let groups = ["system": founded, "scotland": founded, Self.ruled: founded]
    var roster = try Roster(try rows(), founded: groups) { _ in ("127.0.0.1:1", "127.0.0.1:2", "127.0.0.1:3") }
    try edit(&roster)
    for case .put(let key, let value, _) in try rows().transaction(try roster.changes()).success { stored[key] = value }
    return roster
  }

  private func voters(_ keyspace: String = ruled) throws -> [String] {
    try #require(try rows().groups[keyspace]).voters.map(\.name).sorted()
  }

  private func node(_ name: String, _ nation: Nation, _ supplier: String) throws -> NodeDescription {
    NodeDescription(
      id: try #require(NodeID(name)), nation: nation, supplier: try #require(Supplier(supplier)),
      clientAddress: "127.0.0.1:1", peerAddress: "127.0.0.1:2", httpAddress: "127.0.0.1:3")
  }

  @Test("Only the ruled keyspace's row changes, leaders can carry it out, and giving the rule up restores the bytes")
  mutating func ruling() throws {
    try change { _ in }
    let plain = stored
    let roster = try change { $0.homeRules = [HomeRule(.northernIreland)] }
    #expect(stored.filter { plain[$0] != $1 }.map(\.key) == [ControlKey.group(keyspace: Self.ruled).key])
    #expect(try voters() == ["england-1", "england-2", "ulster-1", "ulster-2", "ulster-3"])
    #expect(try rows().groups[Self.ruled]?.acceptedLosses == [.nation(.northernIreland)])
    let forecast = Forecast(
      from: founded, to: try roster.goal(of: Self.ruled), ready: Set(founded.members.map(\.store)))
    #expect(forecast.losses == [] && forecast.obstacle == nil)
    #expect(try change { _ in }.placements.map(\.isMet) == [true])
    try change { $0.homeRules = [] }
    #expect(stored == plain)
  }

  @Test("A new node learns, a replaced one keeps its vote, and a removed one is made up for")
  mutating func members() throws {
    try change { $0.homeRules = [HomeRule(.northernIreland)] }
    let (before, new, blank) = (
      try voters(), try node("a-new", .wales, "E"), try node("ulster-2", .northernIreland, "D")
    )
    try change { try $0.admit(new, store: Identifier(high: 2, low: 1)) }
    try change { try $0.admit(blank, store: Identifier(high: 2, low: 2)) }
    #expect(try voters() == before && voters("system").count == 8)
    try change { try $0.remove(#require(NodeID("england-2"))) }
    #expect(try voters() == ["a-new", "england-1", "ulster-1", "ulster-2", "ulster-3"])
  }

  @Test("A silent node gets a new vote only if nothing else will do, and keeps the one that it has")
  mutating func silentNodes() throws {
    try change { $0.homeRules = [HomeRule(.northernIreland)] }
    let silent = Set(["england-1", "scotland-1", "ulster-1"].compactMap { NodeID($0) })
    let before = try voters()
    try change { $0.silent = silent }
    #expect(try voters() == before)
    try change { $0.homeRules = [] }
    try change { roster in
      roster.homeRules = [HomeRule(.northernIreland)]
      roster.silent = silent
    }
    #expect(try voters() == ["england-2", "ulster-2", "ulster-3"])
    try change { roster in
      roster.homeRules = [HomeRule(.northernIreland, sparesNode: true)]
      roster.silent = silent
    }
    #expect(try voters() == ["ulster-1", "ulster-2", "ulster-3"])
  }

  @Test("A silent voter loses its vote when the voters must change anyway")
  mutating func silentVoter() throws {
    let spare = try node("wales-1", .wales, "B")
    try change { try $0.admit(spare, store: Identifier(high: 2, low: 1)) }
    try change { $0.homeRules = [HomeRule(.northernIreland)] }
    try #require(try voters().contains("england-2"))
    try change { roster in
      roster.silent = [try #require(NodeID("england-2"))]
      try roster.isolate(supplier: "d")
    }
    #expect(try voters() == ["ulster-1", "ulster-3", "wales-1"])
  }

  @Test("Each of two ruled nations gets its own majority")
  mutating func twoNations() throws {
    try change { $0.homeRules = [HomeRule(.scotland), HomeRule(.northernIreland)] }
    #expect(try voters("scotland") == ["england-2", "scotland-1", "scotland-2"])
    #expect(try voters() == ["england-1", "england-2", "ulster-1", "ulster-2", "ulster-3"])
  }

  @Test("An isolation never fails for want of voters, and a supplier that returns votes only when it is promoted")
  mutating func isolation() throws {
    try change { $0.homeRules = [HomeRule(.northernIreland, sparesNode: true)] }
    #expect(try voters() == ["ulster-1", "ulster-2", "ulster-3"])
    #expect(try change { try $0.isolate(supplier: "d") }.placements.map(\.isMet) == [false])
    #expect(try voters() == voters("system") && voters().count == 6)
    let blank = try node("ulster-2", .northernIreland, "D")
    try change { try $0.admit(blank, store: Identifier(high: 2, low: 1), as: .learner) }
    #expect(try voters().count == 6)
    try change { try $0.promote(supplier: "d") }
    #expect(try voters() == ["ulster-1", "ulster-2", "ulster-3"] && voters("system").count == 7)
  }

  @Test("All voters of a ruled keyspace may leave in one change")
  mutating func allVotersLeave() throws {
    try change { $0.homeRules = [HomeRule(.northernIreland, sparesNode: true)] }
    try change { roster in for number in 1...3 { try roster.remove(#require(NodeID("ulster-\(number)"))) } }
    #expect(try voters() == voters("system"))
  }
}
