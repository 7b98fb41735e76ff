import QuartetImport
import QuartetJSON
import Testing

@Suite("The import unpacks nested Bundles")
struct NestedBundleTests {
  private static let urn = "urn:uuid:11111111-aaaa-4bbb-8ccc-000000000001"

  /// Every Bundle uses the same `fullUrl` for its patient, as separate messages may.
  private static func record(of person: Person, _ substance: String) -> String {
    bundle("collection", (urn, person.patient(nil)), (nil, allergy(nil, substance, of: urn)), creates: true)
  }

  @Test("Each resource reaches its own patient once, at any depth", arguments: ["a.json", "a.ndjson"])
  func unpacks(name: String) async throws {
    let deeper = bundle("searchset", (nil, Self.record(of: .ben, "latex")), (nil, bundle("collection")))
    let text = bundle(
      "searchset", (nil, Self.record(of: .ada, "penicillin")), (nil, deeper), (nil, Person.ceri.patient("c")),
      (nil, allergy("a", "nuts", of: "Patient/c")))
    let shelf = Shelf()
    for _ in 0..<2 {
      let report = try await shelf.take(TextInput(name, text), from: ["gp"])
      #expect(report.isAllIn, "\(report.reasons)")
      #expect(
        try shelf.notes() == [
          Person.ada.number: ["penicillin"], Person.ben.number: ["latex"], Person.ceri.number: ["nuts"],
        ])
    }
    #expect(try shelf.resources("Bundle").isEmpty)
    #expect(try await shelf.faults() == [])
  }

  @Test("A Bundle in a parameter, in a part or in 'contained' is unpacked", arguments: ["a.json", "a.ndjson"])
  func embedded(name: String) async throws {
    let (ada, ben) = (Self.record(of: .ada, "penicillin"), Self.record(of: .ben, "latex"))
    let holder =
      #"{"resourceType":"Basic","id":"b","code":{"text":"x"},"contained":[\#(Self.record(of: .ceri, "nuts"))]}"#
    let parameters =
      #"{"resourceType":"Parameters","id":"p","parameter":[{"name":"a","resource":\#(ada)},"#
      + #"{"name":"b","part":[{"name":"c","resource":\#(ben)}]},{"name":"d","resource":\#(holder)}]}"#
    for text in [parameters, bundle("collection", (nil, parameters))] {
      let shelf = Shelf()
      let report = try await shelf.take(TextInput(name, text), from: ["gp"])
      #expect(report.isAllIn, "\(report.reasons)")
      #expect(
        try shelf.notes() == [
          Person.ada.number: ["penicillin"], Person.ben.number: ["latex"], Person.ceri.number: ["nuts"],
        ])
    }
  }

  @Test("A link to a nested document leads to its first resource, and one to another Bundle is named")
  func links() async throws {
    let (letter, others) = (
      "urn:uuid:11111111-aaaa-4bbb-8ccc-000000000002", "urn:uuid:11111111-aaaa-4bbb-8ccc-000000000003"
    )
    let pointer =
      #"{"resourceType":"DocumentReference","id":"d","status":"current","content":"#
      + #"[{"attachment":{"url":"\#(letter)"}},{"attachment":{"url":"\#(others)"}}]}"#
    let composition =
      #"{"resourceType":"Composition","id":"c","status":"final","type":{"text":"letter"},"date":"2026-01-04","#
      + #""title":"Letter","author":[{"display":"the ward"}]}"#
    let text = bundle(
      "collection", (nil, pointer), (letter, bundle("document", (nil, composition))),
      (others, Self.record(of: .ada, "nuts")))
    let shelf = Shelf()
    let report = try await shelf.take(TextInput("a.json", text), from: ["gp"])
    let (stored, target) = (try shelf.resources("DocumentReference")[0].1, try shelf.resources("Composition")[0].1)
    #expect(stored["content"]?[0]?["attachment"]?["url"]?.string == "Composition/\(target["id"]?.string ?? "")")
    #expect(report.warned.flatMap(\.issues).count { $0.code == "danglingReference" } == 1)
  }

  @Test("An allergy is refused if it would be in no record, or if its reference has another patient's number")
  func misnamed() async throws {
    func allergy(of patient: String) -> String {
      #"{"resourceType":"AllergyIntolerance","id":"a","code":{"text":"nuts"},"patient":{\#(patient)}}"#
    }
    let shelf = Shelf()
    try await shelf.take(lines("a", Person.ada.patient("a"), Person.ben.patient("b")), from: ["gp"])
    let local = allergy(of: #""identifier":{"system":"urn:hospital","value":"7"}"#)
    #expect(try await shelf.take(lines("b", local), from: ["gp"]).reasons == ["b.ndjson:1 invalid"])
    let mixed = allergy(
      of:
        #""reference":"Patient/a","identifier":{"system":"https://fhir.nhs.uk/Id/nhs-number","value":"\#(Person.ben.number)"}"#
    )
    #expect(try await shelf.take(lines("c", mixed), from: ["gp"]).reasons == ["c.ndjson:1 anothersRecord"])
    #expect(try shelf.notes() == [:])
  }

  @Test("A refusal gives the path to the nested entry")
  func refusals() async throws {
    let invalid = #"{"resourceType":"Observation","id":"o"}"#
    let inner = bundle("collection", (nil, invalid), (nil, allergy("a", "nuts", of: "Patient/nobody")))
    let text = bundle("searchset", (nil, bundle("history")), (nil, inner), (nil, Person.ada.patient("p")))
    let report = try await Shelf().take(TextInput("a.json", text), from: ["gp"])
    #expect(
      report.refusals.map(\.place.entry).sorted() == [
        "entry[0]", "entry[1].resource.entry[0]", "entry[1].resource.entry[1]",
      ])
    #expect(report.stored == 1)
  }
}

@Suite("The import evaluates ifNoneMatch")
struct CreateOnlyTests {
  private func transaction(_ resources: String...) -> TextInput {
    let entries = resources.map { #"{"resource":\#($0),"request":{"method":"PUT","url":"x","ifNoneMatch":"*"}}"# }
    return TextInput(
      "a.json", #"{"resourceType":"Bundle","type":"transaction","entry":[\#(entries.joined(separator: ","))]}"#)
  }

  @Test("A reused id replaces nothing, and nothing is stored under it", arguments: [false, true])
  func reusedID(replaces: Bool) async throws {
    func patient(_ family: String) -> String {
      #"{"resourceType":"Patient","id":"p","name":[{"family":"\#(family)"}]}"#
    }
    let shelf = Shelf()
    let first = transaction(patient("Mockley"), allergy("a1", "latex", of: "Patient/p"))
    for _ in 0..<2 { #expect(try await shelf.take(first, from: ["gp"], replaces: replaces).isAllIn) }

    let second = transaction(patient("Fakeham"), allergy("a2", "nuts", of: "Patient/p"))
    #expect(try await shelf.take(second, from: ["gp"], replaces: replaces).refusals.count == 2)
    #expect(try shelf.resources("Patient").map { $0.json["name"]?[0]?["family"] } == ["Mockley"])
    #expect(try shelf.notes() == ["none": ["latex"]])
  }
}
