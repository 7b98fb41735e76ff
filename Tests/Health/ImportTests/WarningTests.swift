import QuartetImport
import QuartetJSON
import Testing

@Suite("The import reports what it loses or doubts")
struct ImportWarningTests {
  private static let urn: String = "urn:uuid:11111111-aaaa-4bbb-8ccc-000000000001"

  /// Imports a patient and an observation with these fields, and returns the warnings.
  private func warnings(_ fields: String) async throws -> [String] {
    let observation: String = """
      {"resourceType":"Observation","id":"o","status":"final","code":{"text":"pulse"},\
      "subject":{"reference":"Patient/p"},\(fields)}
      """
    let text: String = bundle("collection", (Self.urn, Person.ada.patient("p")), (nil, observation))
    let report: ImportReport = try await Shelf().take(TextInput("a.json", text), from: ["a"])
    #expect(report.isAllIn && report.stored == 2)
    return report.warned.flatMap(\.issues).map(\.code)
  }

  @Test(
    "A reference that loses its version or names no entry causes one warning",
    arguments: [
      ("Patient/p", []), (urn, []), ("https://other.example/Practitioner/x/_history/2", []),
      ("Patient/p/_history/2", ["versionDropped"]), ("Practitioner/x/_history/2", ["versionDropped"]),
      ("urn:uuid:11111111-aaaa-4bbb-8ccc-000000000002", ["danglingReference"]), ("urn:oid:1.2", ["danglingReference"]),
    ] as [(String, [String])])
  func references(text: String, expected: [String]) async throws {
    #expect(try await warnings(#""performer":[{"reference":"\#(text)"},{"reference":"\#(text)"}]"#) == expected)
  }

  @Test(
    "A period that ends before it starts causes a warning",
    arguments: [
      ("2026-01-10", "2026-01-09", true), ("1960-02", "1959", true), ("2026-01-10", "2026-01", false),
      ("2026-01-10T08:00:00Z", "2026-01-10", false), ("2026-01-10T08:00:00Z", "2026-01-10T08:00:00Z", false),
      ("2026-01-10T08:00:00.5Z", "2026-01-10T08:00:00.25Z", true),
      ("2025-10-26T01:50:00+01:00", "2025-10-26T01:10:00Z", false),
      ("2026-01-09T23:00:00-05:00", "2026-01-10T01:00:00Z", true),
    ] as [(String, String, Bool)])
  func periods(start: String, end: String, isReversed: Bool) async throws {
    let codes: [String] = try await warnings(#""effectivePeriod":{"start":"\#(start)","end":"\#(end)"}"#)
    #expect(codes == (isReversed ? ["format"] : []))
  }

  @Test("An empty file is refused alone, and a warning beside others", arguments: ["e.json", "e.ndjson"], ["", " \n"])
  func emptyFiles(name: String, text: String) async throws {
    #expect(try await Shelf().take(TextInput(name, text)).reasons == ["\(name):1 emptyFile"])
    let report: ImportReport = try await Shelf().take(TextInput(name, text), lines("a", Person.ada.patient("p")))
    #expect(report.isAllIn && report.warned.flatMap(\.issues).map(\.code) == ["emptyFile"])
  }

  @Test("A death without a value causes a warning")
  func absentDeath() async throws {
    let patient: String = """
      {"resourceType":"Patient","id":"p","_deceasedDateTime":{"extension":[\
      {"url":"http://hl7.org/fhir/StructureDefinition/data-absent-reason","valueCode":"unknown"}]}}
      """
    let report: ImportReport = try await Shelf().take(lines("a", patient), from: ["a"])
    #expect(report.isAllIn && report.warned.flatMap(\.issues).contains { $0.code == "incomplete" })
  }

  @Test("A search without results is no empty file")
  func emptySearch() async throws {
    let search: TextInput = TextInput("a.json", #"{"resourceType":"Bundle","type":"searchset"}"#)
    let report: ImportReport = try await Shelf().take(search)
    #expect(report.isAllIn && report.warnings == 0)
  }
}
