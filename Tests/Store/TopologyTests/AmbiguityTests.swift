import QuartetBase
import QuartetTopology
import Testing

@Suite("Labels that leave it open which nodes fail together")
struct AmbiguityTests {
  private func electorate(_ labels: [String], suppliers: [String] = ["A", "B", "C"]) throws -> Electorate {
    let tables = labels.indices.map {
      "[[node]]\nname = \"n\($0)\"\nnation = \"wales\"\nsupplier = \"S\($0)\"\nlabels = \"\(labels[$0])\"\n"
    }
    var nodes = try TopologyFile(parsing: "base-port = 7400\n" + tables.joined()).cluster.nodes
    for position in nodes.indices { nodes[position].supplier = try #require(Supplier(suppliers[position])) }
    return ClusterDescription(nodes: nodes).electorate
  }

  @Test("Three buildings meet the goal")
  func distinct() throws {
    #expect(try electorate(["site=leeds", "site=york", "site=hull"]).survives(SurvivalGoal(.label("site"))))
  }

  @Test(
    "A mistyped label meets no goal",
    arguments: [
      ("stie=leeds", "the label 'site' is missing on n1"), ("Site=leeds", "the label 'site' is missing on n1"),
      ("", "the label 'site' is missing on n1"),
      ("site= Leeds", "the site values 'Leeds' and 'leeds' differ only in letter case or blanks"),
    ])
  func mistyped(label: String, problem: String) throws {
    let electorate = try electorate(["site=leeds", label, "site=hull"])
    #expect(!electorate.survives(SurvivalGoal(.label("site"))) && electorate.survives(SurvivalGoal(.supplier)))
    #expect(electorate.ambiguities(in: [.supplier, .label("site"), .label("site")]) == [problem])
  }

  @Test("A supplier in two spellings meets no goal for suppliers")
  func supplier() throws {
    #expect(try !electorate(["", "", ""], suppliers: ["A", "a", "B"]).survives(SurvivalGoal(.supplier)))
  }
}
