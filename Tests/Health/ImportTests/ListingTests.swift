import QuartetBase
import QuartetEncounters
import QuartetImport
import QuartetJSON
import Testing

/// Tests that an imported resource either appears in the list that staff work from, or is flagged in the import report.
@Suite("Imported resources in lists")
struct ListingTests {
  private let shelf = Shelf()

  private func item(_ id: String, performer: String) -> String {
    #"{"resourceType":"MedicationRequest","id":"\#(id)","status":"active","intent":"order","subject":{"reference":"Patient/x"},"#
      + #""medicationCodeableConcept":{"text":"x"},"dispenseRequest":{"performer":\#(performer)}}"#
  }

  private func code(_ code: String) -> String {
    #"{"identifier":{"system":"https://fhir.nhs.uk/Id/ods-organization-code","value":"\#(code)"}}"#
  }

  private func call(_ id: String, _ members: String) -> String {
    #"{"resourceType":"Encounter","id":"\#(id)","status":"in-progress","class":{"code":"VR"}\#(members)}"#
  }

  @Test("What is open and would stand in no list is refused or warned of")
  func unlisted() async throws {
    let task =
      #"{"resourceType":"Task","id":"t","status":"requested","intent":"order","#
      + #""code":{"coding":[{"system":"https://quartet.example/CodeSystem/task-kind","code":"dispatch"}]}}"#
    let schedule = #"{"resourceType":"Schedule","id":"s","actor":[{"reference":"Location/1"}]}"#
    let slot =
      #"{"resourceType":"Slot","id":"s","status":"free","schedule":{"reference":"Schedule/none"},"#
      + #""start":"2026-01-10T10:00:00Z","end":"2026-01-10T10:15:00Z"}"#
    let report = try await shelf.take(
      lines("a", task, item("m", performer: #"{"reference":"Organization/1"}"#), call("e", ""), schedule, slot))
    #expect(report.reasons == ["a.ndjson:1 unlisted"])
    let warned = report.warned.filter { $0.issues.contains { $0.code == "unlisted" } }
    #expect(warned.map(\.place.line).sorted() == [2, 3, 4, 5])
  }

  @Test("Encounters and prescriptions without an exact time are listed, and nothing is said of them")
  func withoutTimes() async throws {
    let service = #","serviceProvider":\#(code("x26"))"#
    let report = try await shelf.take(
      lines(
        "a", item("m", performer: code("fa565")), call("none", service),
        call("month", service + #","period":{"start":"2026-01"}"#)))
    #expect(report.stored == 3)
    #expect(!report.warned.contains { $0.issues.contains { $0.code == "unlisted" } })
    let calls = try await shelf.store.openEncounters(at: try #require(Service(.england, "X26")))
    #expect(calls.map(\.encounter.text) == ["month", "none"])
    let items = try await shelf.store.prescriptions(forPharmacy: "FA565", issuedIn: .england)
    #expect(items.map(\.item.text) == ["m"])
    #expect(try await shelf.faults() == [])
  }

  @Test("An ambulance whose urgency only the nation's own code tells is queued; the same file again changes nothing")
  func ambulances() async throws {
    func input(_ name: String, _ value: String) -> String {
      #"{"type":{"coding":[{"system":"https://quartet.example/CodeSystem/task-input","code":"\#(name)"}]},\#(value)}"#
    }
    let service =
      #""valueIdentifier":{"system":"https://fhir.nhs.uk/Id/ods-organization-code","value":"rx6"}"#
    let priority =
      #""valueCodeableConcept":{"coding":[{"system":"https://fhir.nhs.uk/CodeSystem/arp-priority-codes","code":"C1"}]}"#
    let task =
      #"{"resourceType":"Task","id":"t","status":"requested","intent":"order","authoredOn":"2026-01-10T10:00:00Z","#
      + #""code":{"coding":[{"system":"https://quartet.example/CodeSystem/task-kind","code":"dispatch"}]},"#
      + #""input":[\#(input("service", service)),\#(input("priority", priority))]}"#
    for name in ["a", "a", "b"] {
      #expect(try await shelf.take(lines(name, task)).reasons == [])
      let queue = try await shelf.store.dispatchQueue(of: try #require(Service(.england, "RX6")))
      #expect(queue.map(\.rank) == [0])
      #expect(try shelf.resources("Task").count == 1)
    }
    #expect(try await shelf.faults() == [])
  }

  @Test("Slots of a bundle are found by the service to which their schedule refers, in any order of the entries")
  func slots() async throws {
    let slot =
      #"{"resourceType":"Slot","schedule":{"reference":"urn:uuid:b"},"status":"free","#
      + #""start":"2026-01-10T10:00:00.000+00:00","end":"2026-01-10T10:15:00.000+00:00"}"#
    let schedule = #"{"resourceType":"Schedule","actor":[{"reference":"urn:uuid:c"}]}"#
    let service =
      #"{"resourceType":"HealthcareService","identifier":[{"system":"http://fhir.nhs.uk/Id/dos-service-id","#
      + #""value":"111111111"}],"name":"Urgent care"}"#
    let text = bundle("message", ("urn:uuid:a", slot), ("urn:uuid:b", schedule), ("urn:uuid:c", service))
    for name in ["a", "a", "b"] {
      let report = try await shelf.take(TextInput("\(name).json", text))
      #expect(report.reasons == [])
      #expect(!report.warned.contains { $0.issues.contains { $0.code == "unlisted" } })
      let found = try await shelf.store.slots(
        ofService: "111111111", at: .england, from: try #require(Instant("2026-01-10T00:00:00Z")),
        before: try #require(Instant("2026-01-11T00:00:00Z")))
      #expect(found.count == 1)
      #expect(try shelf.resources("Slot").count == 1)
    }
    #expect(try await shelf.faults() == [])
  }
}
