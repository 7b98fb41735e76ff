import QuartetBase
import QuartetEncounters
import QuartetImport
import QuartetJSON
import Testing

@Suite("EPS messages")
struct PrescriptionMessageTests {
  private static let number: String = "a54219b8-f741-4c47-b662-e4f8dfa49ab6"
  private static let codeine: String = "322503009"
  private static let anyProduct: String = "763158003"
  private static let patientURL: String = "urn:uuid:78d3c2eb-009e-4ec8-a358-b042954aa9b2"
  private static let header: String =
    #"{"resourceType":"MessageHeader","eventCoding":{"code":"x"},"source":{"endpoint":"https://example.org"}}"#

  private let shelf: Shelf = Shelf()

  private func identifier(_ number: String) -> String {
    #"{"system":"https://fhir.nhs.uk/Id/prescription-order-item-number","value":"\#(number)"}"#
  }

  private func item(
    _ status: String, id: String? = nil, number: String = number, drug: String = codeine,
    prescription: String = "24F5DA-A83008-7EFE6Z", subject: String = #"{"reference":"\#(patientURL)"}"#
  ) -> String {
    let id: String = id.map { #""id":"\#($0)","# } ?? ""
    return #"{"resourceType":"MedicationRequest",\#(id)"identifier":[\#(identifier(number))],"status":"\#(status)","#
      + #""intent":"order","medicationCodeableConcept":{"coding":[{"code":"\#(drug)"}]},"subject":\#(subject),"#
      + #""groupIdentifier":{"system":"https://fhir.nhs.uk/Id/prescription-order-number","value":"\#(prescription)"}}"#
  }

  private func urn() -> String { "urn:uuid:\(Identifier.random())" }

  private func subject(_ person: Person) -> String {
    #"{"identifier":{"system":"https://fhir.nhs.uk/Id/nhs-number","value":"\#(person.number)"}}"#
  }

  private func message(_ item: String, of person: Person = .ada) -> String {
    bundle("message", (urn(), Self.header), (urn(), item), (Self.patientURL, person.patient(nil)))
  }

  private func dispense(isContained: Bool, of person: Person = .ada) -> String {
    let named: String =
      isContained
      ? ##""contained":[\##(item("active", id: "m"))],"authorizingPrescription":[{"reference":"#m"}]"##
      : #""authorizingPrescription":[{"identifier":\#(identifier(Self.number.uppercased()))}]"#
    let resource: String =
      #"{"resourceType":"MedicationDispense","status":"completed","medicationCodeableConcept":{"text":"x"},"#
      + #""subject":\#(subject(person)),\#(named)}"#
    return bundle("message", (urn(), Self.header), (urn(), resource))
  }

  /// Imports the texts, and returns the reported refusals and warnings. Each refusal is prefixed with `refused`.
  @discardableResult
  private func take(_ texts: [String], together: Bool = false, replaces: Bool = true) async throws -> String {
    var said: [String] = []
    for text in together ? [texts.joined(separator: "\n")] : texts {
      let report: ImportReport = try await shelf.take(lines("a", text), replaces: replaces)
      said += report.refusals.flatMap(\.lines).map { "refused \($0)" } + report.warned.flatMap(\.lines)
    }
    return said.joined(separator: "\n")
  }

  private func statuses() throws -> [String] {
    try shelf.resources("MedicationRequest").compactMap { $0.json["status"]?.string }.sorted()
  }

  private func giveOut() async throws -> [EncounterWarning.Code] {
    let text: String = try #require(shelf.resources("MedicationRequest").first?.json["id"]?.string)
    let id: ResourceID = try #require(ResourceID(text, at: .england))
    let agent: Agent = Agent(user: "tests", role: "pharmacy", organisation: "", software: "tests 1")
    let request: Request = Request(by: agent, at: try #require(Instant("2026-01-20T10:00:00Z")))
    return try await shelf.store.perform(RecordDispense(id, by: "FA565"), as: request).warnings.map(\.code)
  }

  @Test("A cancellation or its response stops the item, in any order and again", arguments: 0..<16)
  func stops(variant: Int) async throws {
    let hasIDs: Bool = variant & 1 != 0
    let drug: String = variant & 2 != 0 ? Self.anyProduct : Self.codeine
    var messages: [String] = [
      message(item("active", id: hasIDs ? "a" : nil)),
      message(item("cancelled", id: hasIDs ? "b" : nil, number: Self.number.uppercased(), drug: drug)),
    ]
    if variant & 4 != 0 { messages.reverse() }
    for _ in 0..<2 {
      let said: String = try await take(messages, together: variant & 8 != 0)
      #expect(!said.contains("refused"))
      #expect(try statuses() == ["cancelled"])
      #expect(try shelf.resources("MedicationRequest")[0].json.text().contains(Self.codeine))
    }
    #expect(try await take([message(item("active"))]).contains("is already cancelled"))
    #expect(try await shelf.faults().isEmpty)
  }

  @Test("Without --replace the import says that the item was not stopped", arguments: [false, true])
  func withoutReplace(together: Bool) async throws {
    let messages: [String] = [message(item("active")), message(item("active")), message(item("cancelled"))]
    for _ in 0..<2 {
      let said: String = try await take(messages, together: together, replaces: false)
      #expect(said.contains("not stopped") && said.ranges(of: "refused").count == 1, "\(said)")
      #expect(try statuses() == ["active"])
    }
  }

  @Test("Another patient's, prescription's or number's cancellation stops nothing")
  func others() async throws {
    try await take([message(item("active", id: "a"))])
    for other in [
      message(item("cancelled"), of: .ben), message(item("cancelled", prescription: "58E241-A83008-4E2F8R")),
    ] {
      #expect(try await take([other]).contains("nothing was stopped"))
    }
    #expect(try await take([message(item("cancelled", id: "a", number: "other"))]).contains("a different item number"))
    #expect(try await take([message(item("unknown", drug: Self.anyProduct))]).contains("not stopped"))
    #expect(try statuses() == ["active", "cancelled", "cancelled"])
  }

  @Test("An item is found before its patient has a record")
  func withoutRecord() async throws {
    try await take([item("active", subject: subject(.ada)), message(item("cancelled"))])
    #expect(try statuses() == ["cancelled"])
  }

  @Test("A cancellation that was stored beside its item stops it when it comes again")
  func doubled() async throws {
    let cancellation: String = item("cancelled", id: "b", subject: subject(.ada))
    #expect(try await take([message(item("active")), cancellation]).contains("not stopped"))
    try await take([message(cancellation)])
    #expect(try statuses() == ["cancelled", "cancelled"])
  }

  @Test("A dispense marks its item, in any order", arguments: 0..<8)
  func dispensed(variant: Int) async throws {
    var messages: [String] = [
      message(item("active")), message(item("active")), dispense(isContained: variant & 1 != 0),
    ]
    if variant & 2 != 0 { messages.reverse() }
    let said: String = try await take(messages, together: variant & 4 != 0, replaces: false)
    #expect(!said.contains("refused"))
    #expect(try await take([messages[1]]).contains("is open, but was already dispensed"))
    #expect(try await giveOut() == [.givenOutBefore])
    #expect(try await take([message(item("active"))]).contains("is already completed"))
    #expect(try await shelf.faults().isEmpty)
  }

  @Test("Another patient's dispense marks nothing")
  func anothersDispense() async throws {
    #expect(
      try await take([message(item("active")), dispense(isContained: true, of: .ben)]).contains("no prescription item"))
    #expect(try await giveOut().isEmpty)
  }
}
