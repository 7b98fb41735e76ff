import QuartetBase
import QuartetEncounters
import QuartetImport
import QuartetJSON
import Testing

/// Tests how an import resolves references.
@Suite struct ReferenceTests {
  private static let base = "http://hapi.example/fhir"

  @Test("By address, relative, with a version: all stand in the patient's record, and the ids stay")
  func addresses() async throws {
    let text = bundle(
      "searchset", ("\(Self.base)/Encounter/ab2", encounter("ab2", of: "\(Self.base)/Patient/ab1")),
      ("\(Self.base)/Encounter/ab3", encounter("ab3", of: "Patient/ab1/_history/1")),
      ("\(Self.base)/Patient/ab1", Person.ada.patient("ab1")),
      ("\(Self.base)/Encounter/ab4", encounter("ab4", of: "Patient/ab1")))
    let shelf = Shelf()
    #expect(try await shelf.take(TextInput("search.json", text)).isAllIn)
    let patient = try await shelf.store.find("Patient", called: "ab1")
    #expect(try await shelf.store.encounters(of: patient).map(\.encounter.text).sorted() == ["ab2", "ab3", "ab4"])
    // A later file from the same server refers to the same patient. In another server's file, the same ids mean
    // different resources.
    let later = lines("later", encounter("ab5", of: "\(Self.base)/Patient/ab1"))
    #expect(try await shelf.take(later).isAllIn)
    #expect(try await shelf.store.encounters(of: patient).count == 4)
    let other = text.replacing("hapi", with: "other").replacing(
      Person.ada.patient("ab1"), with: Person.ben.patient("ab1"))
    #expect(try await shelf.take(TextInput("other.json", other)).isAllIn)
    #expect(try await shelf.store.encounters(of: patient).count == 4)
    #expect(try shelf.resources("Patient").count == 2)
    #expect(try shelf.resources("Encounter").count == 7)
    #expect(try await shelf.faults() == [])
  }

  @Test("Two suppliers whose servers have one address are told apart by their names, and refused without")
  func oneAddress() async throws {
    func search(_ name: String, _ person: Person, _ note: String) -> TextInput {
      TextInput(
        "\(name).json",
        bundle(
          "searchset", ("\(Self.base)/Patient/p1", person.patient("p1")),
          ("\(Self.base)/AllergyIntolerance/x", allergy("x", note, of: "\(Self.base)/Patient/p1"))))
    }
    let files = [search("a", .ada, "penicillin"), search("b", .ben, "none known")]
    let named = Shelf()
    var options = ImportOptions()
    options.sources = ["a", "b"]
    #expect(try await named.take(files, options).isAllIn)
    #expect(try named.notes() == [Person.ada.number: ["penicillin"], Person.ben.number: ["none known"]])
    let unnamed = Shelf()
    let report = try await unnamed.take(files, ImportOptions())
    #expect(report.reasons == ["b.json:1 anothersRecord", "b.json:1 referred"])
    #expect(try unnamed.notes() == [Person.ada.number: ["penicillin"]])
  }

  @Test(
    "Ids of entries to be created are placeholders: the same in two bundles they mean two patients, and one bundle twice one"
  )
  func placeholders() async throws {
    let urns = ["urn:uuid:11111111-aaaa-4bbb-8ccc-000000000001", "urn:uuid:11111111-aaaa-4bbb-8ccc-000000000002"]
    func message(_ person: Person, _ note: String, id: String?) -> TextInput {
      let patient = id.map { "Patient/\($0)" } ?? urns[0]
      return TextInput(
        "\(note).json",
        bundle(
          "transaction", (urns[0], person.patient(id)), (urns[1], allergy(id, note, of: patient)), creates: true))
    }
    for id in [nil, "1"] {
      let shelf = Shelf()
      let messages = [message(.ada, "penicillin", id: id), message(.ben, "none known", id: id)]
      for message in messages { #expect(try await shelf.take(message).isAllIn) }
      let expected = [Person.ada.number: ["penicillin"], Person.ben.number: ["none known"]]
      #expect(try shelf.notes() == expected)
      for message in messages.reversed() { #expect(try await shelf.take(message).isAllIn) }
      #expect(try shelf.notes() == expected)
      #expect(try shelf.resources("Patient").count == 2)
      // A second message about an existing patient is added to that patient's record.
      #expect(try await shelf.take(message(.ada, "latex", id: id)).isAllIn)
      #expect(try shelf.notes()[Person.ada.number] == ["latex", "penicillin"])
      #expect(try await shelf.faults() == [])
    }
  }

  @Test("By a condition: among the files of the import and on record")
  func conditions() async throws {
    let shelf = Shelf()
    let ada = "Patient?identifier=https://fhir.nhs.uk/Id/nhs-number%7C\(Person.ada.number)"
    let entry = TextInput("a.json", bundle("transaction", (nil, allergy(nil, "penicillin", of: ada)), creates: true))
    #expect(try await shelf.take(entry).reasons == ["a.json:1 unknownRecord"])
    #expect(try await shelf.take(entry, lines("p", Person.ada.patient("x"))).isAllIn)
    let later = TextInput("b.json", bundle("transaction", (nil, allergy(nil, "latex", of: ada)), creates: true))
    #expect(try await shelf.take(later).isAllIn)
    #expect(try shelf.notes() == [Person.ada.number: ["latex", "penicillin"]])
  }

  @Test("A practitioner whom a condition does not find stays told by the identifier, with a warning")
  func unknownPractitioner() async throws {
    let shelf = Shelf()
    let text =
      #"{"resourceType":"Encounter","status":"finished","class":{"code":"AMB"},"period":{"start":"2026-01-10T08:00:00Z"},"#
      + #""participant":[{"individual":{"reference":"Practitioner?identifier=http://example.org/id|99","display":"Dr"}}]}"#
    let report = try await shelf.take(TextInput("a.json", bundle("transaction", (nil, text), creates: true)))
    #expect(report.isAllIn)
    #expect(report.warned.flatMap(\.issues).contains { $0.code == "notOnRecord" })
    let individual = try shelf.resources("Encounter")[0].json["participant"]?[0]?["individual"]
    #expect(
      individual == [
        "type": "Practitioner", "identifier": ["system": "http://example.org/id", "value": "99"], "display": "Dr",
      ])
    // The reference resolves if the practitioner is part of the same import.
    let doctor =
      #"{"resourceType":"Practitioner","id":"d1","identifier":[{"system":"http://example.org/id","value":"99"}]}"#
    try await shelf.take(lines("d", doctor), TextInput("b.json", bundle("transaction", (nil, text), creates: true)))
    let found = try shelf.resources("Encounter").compactMap {
      $0.json["participant"]?[0]?["individual"]?["reference"]?.string
    }
    #expect(found == ["Practitioner/d1"])
  }

  @Test(
    "A Scottish patient's whole record is in Scotland, in whatever order the files come",
    arguments: [[0, 1, 2], [2, 1, 0], [1, 2, 0]])
  func home(order: [Int]) async throws {
    let note =
      #"{"resourceType":"Observation","id":"o","status":"final","code":{"text":"x"},"encounter":{"reference":"Encounter/e"}}"#
    let files = [
      lines("patient", Person.isla.patient("p")), lines("encounter", encounter("e", of: "Patient/p")),
      lines("note", note),
    ]
    for sources in [[], ["a"]] {
      let shelf = Shelf()
      var options = ImportOptions()
      options.sources = sources
      #expect(try await shelf.take(order.map { files[$0] }, options).isAllIn)
      #expect(try shelf.resources().map(\.nation) == [.scotland, .scotland, .scotland])
      #expect(try await shelf.faults() == [])
    }
  }

  @Test("What refers to something that is refused is refused, through others and in circles")
  func refused() async throws {
    let shelf = Shelf()
    let report = try await shelf.take(
      lines(
        "a",
        #"{"resourceType":"Observation","id":"o","status":"final","code":{"text":"x"},"encounter":{"reference":"Encounter/e"}}"#,
        #"{"resourceType":"Encounter","id":"e","status":"finished","class":{"code":"AMB"},"period":{"start":"2026-01-10T08:00:00Z"},"#
          + #""diagnosis":[{"condition":{"reference":"Condition/c"}}]}"#,
        #"{"resourceType":"Condition","id":"c","subject":{"reference":"Patient/p"},"encounter":{"reference":"Encounter/e"}}"#,
        #"{"resourceType":"Patient","id":"p","birthDate":"31/12/1999"}"#, Person.ada.patient("q"),
        allergy("x", "latex", of: "Patient/q")))
    #expect(
      Set(report.reasons) == ["a.ndjson:1 referred", "a.ndjson:2 referred", "a.ndjson:3 referred", "a.ndjson:4 format"])
    #expect(report.stored == 2)
  }

  @Test("What the store itself refuses takes with it what refers to it")
  func refusedByStore() async throws {
    let shelf = Shelf()
    func item(_ id: String, _ nation: String) -> String {
      #"{"resourceType":"MedicationRequest","id":"\#(id)","status":"active","intent":"order","subject":{"reference":"Patient/x"},"#
        + #""medicationCodeableConcept":{"text":"x"},"meta":{"tag":[{"system":"https://quartet.example/CodeSystem/home","code":"\#(nation)"}]},"#
        + #""groupIdentifier":{"system":"https://fhir.nhs.uk/Id/prescription-order-number","value":"24F5DA-A83008-7EFE6Z"}}"#
    }
    try await shelf.take(lines("a", item("m1", "england")))
    let given =
      #"{"resourceType":"MedicationDispense","id":"d","status":"completed","medicationCodeableConcept":{"text":"x"},"#
      + #""authorizingPrescription":[{"reference":"MedicationRequest/m2"}]}"#
    #expect(
      try await shelf.take(lines("b", given, item("m2", "wales"))).reasons == [
        "b.ndjson:1 referred", "b.ndjson:2 duplicate",
      ])
  }

}
