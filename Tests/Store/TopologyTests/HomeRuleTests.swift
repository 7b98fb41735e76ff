import QuartetBase
import QuartetTopology
import Testing

@Suite("Nations that are ruled at home")
struct HomeRuleTests {
  private func rules(_ value: String) throws(SettingsError) -> [String]? {
    let node = "[[node]]\nname = \"wales-1\"\nnation = \"wales\"\nsupplier = \"A\"\n"
    return try TopologyFile(parsing: "base-port = 7400\n\(value)\n\(node)").homeRules?.map(\.word)
  }

  @Test("The key is read as people type it, and its absence differs from 'none'")
  func key() throws {
    #expect(try rules("") == nil)
    #expect(try rules("ruled-at-home = \" None\"") == [])
    #expect(try rules("ruled-at-home = \" Northern Ireland + Node,wales, \"") == ["wales", "northern-ireland+node"])
    let faults = [("ulster", "'ulster' is not a nation"), ("wales, wales+node", "twice"), ("wales+2", "not a nation")]
    for (value, cause) in faults {
      let error = #expect(throws: SettingsError.self) { try rules("ruled-at-home = \"\(value)\"") }
      #expect(error.map { "\($0)" }?.contains(cause) == true, "\(value)")
    }
  }

  @Test("The key under a node's table is sent to the top")
  func misplacedKey() {
    let text = Array("[[node]]\nruled-at-home = \"wales\"\n".utf8)
    let error = #expect(throws: SettingsError.self) { try TopologyFile(parsing: text) }
    #expect(error.map { "\($0)" }?.contains("move it above the first table") == true)
  }

  /// Checks a placement by trying every failure, independently of the arithmetic under test.
  private func isGood(_ voters: [NodeDescription], _ rule: HomeRule, _ goals: [SurvivalGoal]) -> Bool {
    func bears(_ more: Bool, _ isLost: (NodeDescription) -> Bool) -> Bool {
      (voters.count { !isLost($0) } - (more ? 1 : 0)) * 2 > voters.count
    }
    return bears(rule.sparesNode) { $0.nation != rule.nation }
      && ([SurvivalGoal(.supplier)] + goals).allSatisfy { goal in
        voters.allSatisfy { voter in
          goal.dimension == .nation && voter.nation == rule.nation
            || bears(goal.thenOneNodeMore) { goal.dimension.value(of: $0) == goal.dimension.value(of: voter) }
        }
      }
  }

  @Test("A placement meets its goals, changes least, stays when repeated, and is refused only if there is none")
  func randomTopologies() throws {
    var random = SplitMix64(seed: 54)
    var counts: [Int: Int] = [:]
    for _ in 0..<400 {
      let nodes = try (0..<Int.random(in: 3...9, using: &random)).map { number in
        NodeDescription(
          id: try #require(NodeID("node-\(number)")),
          nation: Bool.random(using: &random) ? .wales : Nation.allCases[Int.random(in: 0..<4, using: &random)],
          supplier: try #require(Supplier("s\(Int.random(in: 0..<5, using: &random))")))
      }
      let rule = HomeRule(.wales, sparesNode: Int.random(in: 0..<3, using: &random) == 0)
      let goals = ["nation", "nation+node", "supplier+node"].compactMap(SurvivalGoal.init).filter { _ in
        Int.random(in: 0..<4, using: &random) == 0
      }
      let present = Set(nodes.filter { _ in Bool.random(using: &random) }.map(\.id))
      let good = (0..<1 << nodes.count).map { mask in nodes.indices.filter { mask >> $0 & 1 == 1 }.map { nodes[$0] } }
        .filter { [3, 5].contains($0.count) && isGood($0, rule, goals) }
      let chosen = rule.voters(among: nodes.shuffled(using: &random), goals: goals, present: present)
      counts[chosen?.count ?? 0, default: 0] += 1
      #expect((chosen == nil) == good.isEmpty)
      guard let chosen else { continue }
      func changes(_ voters: [NodeDescription]) -> Int { present.symmetricDifference(voters.map(\.id)).count }
      #expect(good.contains(chosen) && chosen.count == good.map(\.count).max())
      #expect(changes(chosen) == good.filter { $0.count == chosen.count }.map(changes).min())
      let busy = Dictionary(uniqueKeysWithValues: chosen.map { ($0.id, 3) })
      #expect(rule.voters(among: nodes, goals: goals, present: Set(chosen.map(\.id)), otherVotes: busy) == chosen)
    }
    #expect([0, 3, 5].allSatisfy { counts[$0, default: 0] > 30 }, "\(counts)")
  }
}
