import QuartetBase
import QuartetEncounters
import QuartetIdentifiers
import QuartetImport
import QuartetJSON
import QuartetTesting
import Synchronization
import Testing

/// Tests that resources from different source systems are assigned to the right patient.
@Suite struct SourceTests {
  private static func export(_ name: String, _ person: Person, _ note: String, firstID: Int = 2) -> TextInput {
    lines(
      name, person.patient("1"), allergy("\(firstID)", note, of: "Patient/1"),
      encounter("\(firstID + 1)", of: "Patient/1"))
  }

  @Test(
    "Without a source, another person under a known id is refused with all that refers to it", arguments: [false, true])
  func mixUp(replaces: Bool) async throws {
    let shelf = Shelf()
    #expect(try await shelf.take(Self.export("a", .ada, "penicillin")).isAllIn)
    let before = shelf.nations.map { $0.rows.count }
    let report = try await shelf.take(Self.export("b", .ben, "none known", firstID: 12), replaces: replaces)
    #expect(report.reasons == ["b.ndjson:1 anothersRecord", "b.ndjson:2 referred", "b.ndjson:3 referred"])
    #expect(report.refusals[1].issues[0].reason.contains("b.ndjson:1"))
    #expect(report.refusals[1].issues[0].reason.contains("a different number"))
    #expect(try shelf.notes() == [Person.ada.number: ["penicillin"]])
    // Nothing was stored, except for the rows that mark the conflicting ids as ambiguous.
    #expect(try shelf.resources().count == 3)
    #expect(zip(shelf.nations, before).allSatisfy { $0.rows.count <= $1 + 2 })
  }

  @Test("Nor does it matter whether one name and date of birth or a number tells them apart")
  func withoutNumbers() async throws {
    func patient(_ family: String, _ birthDate: String) -> String {
      #"{"resourceType":"Patient","id":"1","name":[{"family":"\#(family)"}],"birthDate":"\#(birthDate)"}"#
    }
    let shelf = Shelf()
    try await shelf.take(lines("a", patient("Mockley", "1950-01-01")))
    let other = try await shelf.take(lines("b", patient("Fakeham", "2015-05-05")), replaces: true)
    #expect(other.reasons == ["b.ndjson:1 anothersRecord"])
    // Changing only the family name (marriage) or only the date of birth (a correction) is accepted.
    #expect(try await shelf.take(lines("c", patient("Fakeham", "1950-01-01")), replaces: true).isAllIn)
    #expect(try await shelf.take(lines("d", patient("Fakeham", "1950-10-01")), replaces: true).isAllIn)
    #expect(try shelf.resources("Patient").map { $0.json["birthDate"] } == ["1950-10-01"])
  }

  @Test("A name that was typed without its accent is no other person's")
  func accents() async throws {
    func patient(_ given: String, _ family: String) -> String {
      #"{"resourceType":"Patient","id":"1","name":[{"family":"\#(family)","given":["\#(given)"]}],"birthDate":"1950-01-01"}"#
    }
    let shelf = Shelf()
    try await shelf.take(lines("a", patient("Siân", "Llŷr")))
    #expect(try await shelf.take(lines("b", patient("Sian", "Llyr")), replaces: true).isAllIn)
    #expect(try await shelf.take(lines("c", patient("Sia\u{302}n", "Lly\u{302}r")), replaces: true).isAllIn)
    #expect(try shelf.resources("Patient").count == 1)
    #expect(try await shelf.faults() == [])
  }

  @Test(
    "With sources each id means its own record, and importing again finds the same",
    arguments: [["a", "b"], ["b", "a"]])
  func sources(order: [String]) async throws {
    let shelf = Shelf()
    let exports = ["a": Self.export("a", .ada, "penicillin"), "b": Self.export("b", .ben, "none known")]
    let files = try order.map { try #require(exports[$0]) }
    var options = ImportOptions()
    options.sources = order
    #expect(try await shelf.take(files, options).isAllIn)
    let expected = [Person.ada.number: ["penicillin"], Person.ben.number: ["none known"]]
    #expect(try shelf.notes() == expected)
    let before = try shelf.resources().map(\.json)
    for name in order { #expect(try await shelf.take(try #require(exports[name]), from: [name]).isAllIn) }
    #expect(try shelf.resources().map(\.json) == before)
    #expect(try await shelf.faults() == [])
  }

  @Test("A source's id is taken by searches, which ask for the source where two have it")
  func called() async throws {
    let shelf = Shelf()
    try await shelf.take(Self.export("a", .ada, "penicillin"), from: ["a"])
    let only = try await shelf.store.find("Patient", called: "1")
    #expect(only.isMadeHere)
    #expect(try await shelf.store.encounters(of: only).count == 1)
    try await shelf.take(Self.export("b", .ben, "none known"), from: ["b"])
    do {
      _ = try await shelf.store.find("Patient", called: "1")
      Issue.record("one of two was chosen")
    } catch {
      #expect(error.code == .conflict)
      #expect(error.message.contains("'a' and 'b'"))
    }
    #expect(try await shelf.store.find("Patient", called: "1", by: "a") == only)
    #expect(try await shelf.store.find("Patient", called: "1", by: "b") != only)
    await #expect(throws: EncounterError.self) { try await shelf.store.find("Patient", called: "1", by: "c") }
  }

  @Test(
    "Who is on record under the same number and date of birth has one record, whichever source says more",
    arguments: [[], ["b"]])
  func samePerson(sources: [String]) async throws {
    let shelf = Shelf()
    try await shelf.take(
      lines("a", Person.ceri.patient("vera-at-a"), allergy("all-at-a", "latex", of: "Patient/vera-at-a")))
    let other = lines(
      "b", allergy("all-at-b", "penicillin", of: "Patient/vera-at-b"), Person.ceri.patient("vera-at-b"),
      encounter("enc-at-b", of: "Patient/vera-at-b"))
    let report = try await shelf.take(other, from: sources)
    #expect(report.isAllIn)
    #expect(report.linked == 1)
    #expect(try shelf.notes() == [Person.ceri.number: ["latex", "penicillin"]])
    #expect(try shelf.resources("Patient").count == 1)
    // The second supplier's id resolves to the existing record.
    let known = try await shelf.store.find("Patient", called: "vera-at-b")
    #expect(known.text == "vera-at-a")
    #expect(try await shelf.store.encounters(of: known).count == 1)
    let later = try await shelf.take(lines("c", allergy("later", "nuts", of: "Patient/vera-at-b")), from: sources)
    #expect(later.isAllIn)
    #expect(try shelf.notes() == [Person.ceri.number: ["latex", "nuts", "penicillin"]])
    #expect(try await shelf.faults() == [])
  }

  @Test(
    "The same number with another date of birth is refused, on record and within one import", arguments: [true, false])
  func anotherBirthDate(isOneImport: Bool) async throws {
    let shelf = Shelf()
    var twin = Person.ceri
    twin.birthDate = "1999-09-09"
    let first = lines("a", Person.ceri.patient("x"), allergy("x1", "latex", of: "Patient/x"))
    let second = lines("b", twin.patient("y"), allergy("y1", "penicillin", of: "Patient/y"))
    if !isOneImport { try await shelf.take(first) }
    let report = isOneImport ? try await shelf.take(first, second) : try await shelf.take(second)
    #expect(report.reasons == ["b.ndjson:1 anotherPerson", "b.ndjson:2 referred"])
    let told = report.refusals.map { $0.issues[0].reason }
    #expect(told.allSatisfy { $0.contains("same patient number as") && $0.contains("date of birth") })
    // The messages contain no patient data.
    #expect(told.allSatisfy { !$0.contains(twin.number) && !$0.contains("1999") && !$0.contains(twin.family) })
    #expect(try shelf.notes() == [Person.ceri.number: ["latex"]])
  }

  @Test("A reference by a bare number does not lead to a patient of another supplier")
  func bareNumber() async throws {
    let shelf = Shelf()
    try await shelf.take(Self.export("a", .ada, "penicillin"))
    let alone = lines("b", allergy("12", "none known", of: "Patient/1"))
    #expect(try await shelf.take(alone).reasons == ["b.ndjson:1 unknownRecord"])
    // Importing a resource that is already stored changes nothing, and is not an error.
    #expect(try await shelf.take(lines("c", allergy("2", "penicillin", of: "Patient/1"))).isAllIn)
    #expect(try await shelf.take(alone, from: ["b"]).reasons == ["b.ndjson:1 unknownRecord"])
    #expect(try shelf.notes() == [Person.ada.number: ["penicillin"]])
  }

  @Test("What is refused is remembered: a later file is not filed under the record whose id it was refused for")
  func laterFile() async throws {
    let shelf = Shelf()
    try await shelf.take(lines("a", Person.ada.patient("p1"), allergy("a1", "penicillin", of: "Patient/p1")))
    let later = lines("later", allergy("b1", "none known", of: "Patient/p1"))
    #expect(try await shelf.take(lines("b", Person.ben.patient("p1"))).reasons == ["b.ndjson:1 anothersRecord"])
    #expect(try await shelf.take(later).reasons == ["later.ndjson:1 unknownRecord"])
    // If the file includes the patient, the allergy's owner is unambiguous.
    #expect(
      try await shelf.take(lines("again", Person.ada.patient("p1"), allergy("a2", "latex", of: "Patient/p1"))).isAllIn)
    #expect(try shelf.notes() == [Person.ada.number: ["latex", "penicillin"]])
    #expect(try await shelf.store.find("Patient", called: "p1").text == "p1")
    #expect(try await shelf.faults() == [])
  }

  @Test(
    "Two files of one import that use an id for different people are told apart by file, and where that is open refused"
  )
  func disputed() async throws {
    let shelf = Shelf()
    let report = try await shelf.take(
      lines("c", allergy("c2", "whose?", of: "Patient/1")), Self.export("a", .ada, "penicillin"),
      Self.export("b", .ben, "none known", firstID: 12))
    #expect(
      report.reasons == [
        "b.ndjson:1 anothersRecord", "b.ndjson:2 referred", "b.ndjson:3 referred", "c.ndjson:1 ambiguous",
      ])
    #expect(try shelf.notes() == [Person.ada.number: ["penicillin"]])
  }

  @Test("What came in without a source is found again when its source is named")
  func namedLater() async throws {
    let shelf = Shelf()
    let export = Self.export("a", .ada, "penicillin")
    try await shelf.take(export)
    let before = try shelf.resources().map(\.json)
    #expect(try await shelf.take(export, from: ["a"]).isAllIn)
    #expect(try shelf.resources().map(\.json) == before)
    #expect(try await shelf.store.find("Patient", called: "1", by: "a").text == "1")
    // Another supplier's patient and allergy are separate resources, although they have the same ids.
    #expect(try await shelf.take(Self.export("b", .ben, "none known"), from: ["b"]).isAllIn)
    #expect(try shelf.notes() == [Person.ada.number: ["penicillin"], Person.ben.number: ["none known"]])
  }

  @Test("An export is imported again unchanged, here and into an empty store")
  func exportAgain() async throws {
    let shelf = Shelf()
    try await shelf.take(Self.export("a", .ada, "penicillin"), from: ["a"])
    try await shelf.take(Self.export("b", .isla, "none known"), from: ["b"])
    let exported = try shelf.resources().map { $0.json.text() }
    let file = TextInput("all.ndjson", exported.joined(separator: "\n"))
    let other = Shelf()
    for one in [shelf, other] {
      #expect(try await one.take(file).isAllIn)
      #expect(try one.resources().map { $0.json.text() } == exported)
    }
    // The supplier's original file still maps to the same records.
    #expect(try await other.take(Self.export("a", .ada, "penicillin"), from: ["a"]).isAllIn)
    #expect(try other.resources().map { $0.json.text() } == exported)
  }

  // MARK: Two suppliers

  /// Returns a supplier's export. Its patients are numbered from 1, and each has an allergy whose text identifies its
  /// owner. Every fifth patient appears in both suppliers' exports.
  private static func supplier(_ name: String, _ count: Int, isBackward: Bool) throws -> TextInput {
    var texts: [String] = []
    for place in 1...count {
      let offset = name == "a" || place % 5 == 0 ? 0 : count
      let person = try Self.person(place + offset)
      texts.append(person.patient("\(place)"))
      texts.append(allergy("\(count + place)", "\(name) \(person.number) \(person.birthDate)", of: "Patient/\(place)"))
    }
    return TextInput("\(name).ndjson", (isBackward ? texts.reversed() : texts).joined(separator: "\n"))
  }

  private static func person(_ place: Int) throws -> Person {
    // One nine-digit stem in eleven has no valid check digit, but at least one of two consecutive stems does.
    let numbers = [0, 1].lazy.compactMap { next in
      PatientNumber(stem: "\(999_000_000 + 2 * place + next)".compactMap(\.wholeNumberValue))
    }
    let birthDate = "19\(10 + place % 90)-0\(1 + place % 9)-1\(place % 9)"
    return Person(number: try #require(numbers.first).digits, birthDate: birthDate, family: "Mock\(place)")
  }

  @Test(
    "Of two suppliers' exports, in any order, broken off and repeated, nothing stands in anybody else's record",
    arguments: [(0, 1_000), (1, 100), (2, 100)])
  func twoSuppliers(way: Int, count: Int) async throws {
    let shelf = Shelf()
    let files = [
      try Self.supplier("a", count, isBackward: way == 1), try Self.supplier("b", count, isBackward: way != 2),
    ]
    var options = ImportOptions()
    options.sources = way == 1 ? ["b", "a"] : ["a", "b"]
    options.inFlightMax = 4
    options.markInterval = .zero
    options.patience = .zero
    options.timeout = .seconds(3_600)
    let inputs = way == 1 ? files.reversed() : files
    let writes = Mutex(0)
    for nation in shelf.nations {
      nation.intercept { call in
        guard case .write = call else { return .normal }
        let number = writes.withLock { writes in
          writes += 1
          return writes
        }
        // Lose the response to the last write that is applied, and refuse all later ones.
        return number < count / 6 ? .normal : number == count / 6 ? .answerLost : .refused
      }
    }
    await #expect(throws: ImportError.self) { try await shelf.take(inputs, options) }
    for nation in shelf.nations { nation.intercept(nil) }
    #expect(try await shelf.take(inputs, options).isAllIn)
    #expect(try await shelf.take(inputs, options).isAllIn)

    let notes = try shelf.notes()
    #expect(notes.count == 2 * count - count / 5)
    #expect(notes.values.reduce(0) { $0 + $1.count } == 2 * count)
    var birthDates: [String: String] = [:]
    for (_, patient) in try shelf.resources("Patient") {
      birthDates[patient["identifier"]?[0]?["value"]?.string ?? ""] = patient["birthDate"]?.string
    }
    #expect(birthDates.count == notes.count)
    for (number, texts) in notes {
      let own = "\(number) \(birthDates[number] ?? "")"
      #expect(texts.allSatisfy { $0.hasSuffix(own) }, "an allergy of somebody else")
    }
  }
}
