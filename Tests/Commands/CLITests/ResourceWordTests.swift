import QuartetBase
import QuartetClient
import QuartetEncounters
import QuartetJSON
import Testing

@testable import QuartetCLI

@Suite struct ResourceWordTests {
  @Test(
    "A word names a resource by its id, with a source, a server or a nation before it",
    arguments: [
      ("1", "1", nil, nil), ("Patient/1", "1", nil, nil), ("a/1", "1", "a", nil), ("a/Patient/1", "1", "a", nil),
      ("https://a.example/fhir/Patient/1", "1", "https://a.example/fhir", nil), ("wales/1", "1", nil, .wales),
      ("northern-ireland/Patient/1", "1", nil, .northernIreland),
    ] as [(String, String, String?, Nation?)])
  func words(word: String, id: String, source: String?, nation: Nation?) throws {
    let read = try #require(ResourceWord(word, type: "Patient"))
    #expect(read.id == id)
    #expect(read.source == source)
    #expect(read.nation == nation)
  }

  @Test("What is no id names nothing", arguments: ["", "a/", "Ada Mockton", "a/943 476 5919"])
  func noWord(word: String) { #expect(ResourceWord(word, type: "Patient") == nil) }

  @Test("Commands take a source's id, and ask for the source where two have it")
  func commands() async throws {
    let shift = Shift()
    let agent = Agent(user: "tests", role: "import", organisation: "", software: "tests 1")
    let at = try #require(Instant("2026-01-10T09:00:00Z"))
    for (source, family) in [("a", "Mockley"), ("b", "Fakeham")] {
      let patient = ResourceID(home: .england, SourceID(source: source, type: "Patient", id: "1"))
      let call = ResourceID(home: .england, SourceID(source: source, type: "Encounter", id: "2"))
      try await shift.store.perform(
        StoreResources(
          at: .england,
          [
            ["resourceType": "Patient", "id": .string(patient.text), "name": [["family": .string(family)]]],
            [
              "resourceType": "Encounter", "id": .string(call.text), "status": "finished", "class": ["code": "AMB"],
              "period": ["start": "2026-01-10T08:00:00Z"], "subject": ["reference": .string("Patient/\(patient)")],
            ],
          ],
          links: [
            SourceLink(SourceID(source: source, type: "Patient", id: "1"), to: patient),
            SourceLink(SourceID(source: source, type: "Encounter", id: "2"), to: call),
          ]), as: Request(by: agent, at: at, deadline: .seconds(3_600)))
      let listed = try await shift.json("encounter", "list", "--patient", "\(source)/1")
      #expect(listed["encounters"]?.array?.map { $0["encounter"] } == [.string("Encounter/\(call)")])
    }
    let failure = try await shift.failure("encounter", "list", "--patient", "1")
    #expect(failure.code == "conflict")
    #expect(failure.message.contains("'a' and 'b'") && failure.message.contains("SOURCE/ID"))
    #expect(try await shift.text("encounter", "show", "b/2").contains("finished"))
  }
}
