import QuartetImport
import Testing

/// Tests that the importer stops reading an input that exceeds a limit.
@Suite struct LimitTests {
  private static let entry = #"{"resource":\#(Person.ada.patient("p"))}"#
  private static let head = #"{"resourceType":"Bundle","type":"batch","entry":["#
  private static let junk = String(repeating: "{},", count: 2 * ImportLimits.uselessMax)

  @Test(
    "An input that is nearly all of no use is given up, and what came before goes in",
    arguments: ["bundle.json", "bundle.ndjson", "lines.ndjson"])
  func useless(name: String) async throws {
    let text =
      name == "lines.ndjson"
      ? Person.ada.patient("p") + String(repeating: "\nx", count: 2 * ImportLimits.uselessMax)
      : "\(Self.head)\(Self.entry),\(Self.junk){}]}"
    let report = try await Shelf().take(TextInput(name, text))
    #expect(report.stored == 1 && report.refused == ImportLimits.uselessMax + 2)
    #expect(report.refusals.count == ImportReport.listedMax)
    #expect(report.refusals.last?.issues[0].code == "tooManyRefused")
  }

  @Test("Empty entries before the type of a bundle are not read to their end")
  func typeLast() async throws {
    // Add enough entries to put the bundle's type well beyond the first chunk that is read.
    let junk = String(repeating: Self.junk, count: 10)
    let text = #"{"entry":[\#(junk){}],"resourceType":"Bundle","type":"batch"}"#
    #expect(try await Shelf().take(TextInput("x.json", text)).reasons == ["x.json:1 tooManyRefused"])
  }

  @Test(
    "Endless nesting is a fault wherever it stands",
    arguments: [head + #"{"a":"#, #"{"entry":[{"a":"#, head + #"],"a":"#, #"{"a":"#], ["x.json", "x.ndjson"])
  func nesting(start: String, name: String) async throws {
    let report = try await Shelf().take(TextInput(name, start + String(repeating: "[", count: 5_000)))
    #expect(report.refusals.map { $0.issues[0].reason.contains("nested deeper than 128") } == [true])
  }

  @Test("An entry that is a little too deep is refused alone")
  func deepEntry() async throws {
    let deep = String(repeating: "[", count: 200) + String(repeating: "]", count: 200)
    let report = try await Shelf().take(TextInput("x.json", #"\#(Self.head){"a":\#(deep)},\#(Self.entry)]}"#))
    #expect(report.refused == 1 && report.stored == 1)
  }

  @Test("Blank lines are counted, though they are passed over at once")
  func blankLines() async throws {
    let blanks = String(repeating: " \r\n", count: 5_000)
    let report = try await Shelf().take(TextInput("x.ndjson", blanks + Person.ada.patient("p") + blanks + "x"))
    #expect(report.reasons == ["x.ndjson:10001 json"] && report.stored == 1)
  }
}
