import QuartetEncounters
import QuartetSystem
import QuartetTestSupport
import Testing

@Suite("What the safety summary reads")
struct SummarySourceTests {
  @Test("The reference's table has exactly the types that the summary reads")
  func table() throws {
    let page = try LocalFiles.text(of: ProjectFiles.root + "/Sources/Health/Encounters/REFERENCE.md")
    let table = try #require(page.firstMatch(of: /(?s)\| type \| in the summary \|\n.*?\n(.*?)\n\n/)).1
    var parts: [String: String] = [:]
    for cells in table.split(separator: "\n").map({ $0.split(separator: "|") }) {
      for type in cells[0].matches(of: /\w+/) {
        parts[String(type.output)] = String(cells[1].firstMatch(of: /\w+/)!.output)
      }
    }
    var expected: [String: String] = [:]
    for source in SafetySummary.Source.allCases { expected[source.rawValue] = source.part.name }
    expected[R4.AllergyIntolerance.type] = "allergies"
    let wrong = Set(parts.keys).union(expected.keys).filter { parts[$0] != expected[$0] }.sorted()
    #expect(wrong == [])
  }
}
