import QuartetBase
import QuartetEncounters
import QuartetIdentifiers
import QuartetJSON
import QuartetModel
import QuartetTestSupport
import QuartetTesting
import Testing

@testable import QuartetCLI
@testable import QuartetImport

@Suite struct WholeRecordTests {
  private let surgery = Surgery()

  @Test("A record has everything of a chain of merges over borders, and the same files import again")
  func merges() async throws {
    let names = (0..<20).map { "p\($0)" }
    let files = names.enumerated().flatMap { place, name in
      [
        Made.patient(name, "Isaura", place, isVerified: place == 0, Made.home(Nation.allCases[place / 2 % 4])),
        Made.allergy("a\(place)", of: Made.to(name)), Made.encounter("e\(place)", of: Made.to(name)),
      ]
    }
    try await surgery.take(files + [Made.patient("other", "Ivo", 99), Made.allergy("his", of: Made.to("other"))])
    for (old, new) in zip(names, names.dropFirst()) {
      try await surgery.shift.json("patient", "merge", "gp/\(old)", "gp/\(new)")
    }
    let again = try await surgery.take(files, replaces: true)
    #expect(again.refusals == [])
    for name in ["p0", "p19"] {
      #expect(try await surgery.allergies(of: name) == Set((0..<20).map { "a\($0)" }))
      #expect(
        try await surgery.shift.json("encounter", "list", "--patient", "gp/\(name)")["encounters"]?.array?.count == 20)
    }
    var selection = Exporter<MemoryKeyspace>.Selection()
    let record = try await surgery.record(surgery.id("p3"))
    selection.record = Dictionary(grouping: record.resources, by: \.nation.description).mapValues {
      Set($0.map { "\($0.type)/\($0.id)" })
    }
    #expect(try await surgery.shelf.exported(selection).count == 60)
    #expect(try await surgery.findings() == [])
  }

  @Test(
    "What was ordered before a link is the linked patient's alone", arguments: [true, false],
    ["england/X26", "wales/7A1"])
  func orderedBeforeLink(wasUnknown: Bool, service: String) async throws {
    let home = Made.home(service.hasPrefix("wales") ? .wales : .england)
    try await surgery.take([Made.patient("right", "Isaura", 1), Made.patient("wrong", "Ivo", nil, home)])
    let shift = surgery.shift
    let call =
      wasUnknown ? try await shift.call(at: service) : try await shift.call(at: service, "--patient", "gp/wrong")
    let item = try await shift.item(for: call)
    let booking = try #require(
      try await shift.json("encounter", "book", shift.slot(in: "scotland").slot, "--encounter", call)["appointment"]
    ).id()
    try await shift.json("patient", "link", "gp/right", "--encounter", call)
    let ids = Set(try await surgery.record(surgery.id("right")).resources.map(\.id.text))
    #expect(ids.isSuperset(of: [call, item, booking]))
    #expect(try await surgery.record(surgery.id("wrong")).resources.map(\.type) == ["Patient"])
  }

  @Test("A merge is imported however its links are written", arguments: 0..<7, [false, true])
  func importedMerge(form: Int, isReversed: Bool) async throws {
    let inactive: JSONValue = ["active": false]
    let (replacedBy, replaces) = (Made.link("replaced-by", Made.to("new")), Made.link("replaces", Made.to("old")))
    let forms: [(old: JSONValue, new: JSONValue)] = [
      (
        replacedBy.with(inactive),
        replaces.with(["identifier": [Made.identifier(2), Made.identifier(1, ["use": "old"])]])
      ),
      (replacedBy, [:]), (inactive, replaces), ([:], replaces.with(Made.home(.wales))),
      (replacedBy.with(inactive), replaces.with(["identifier": [Made.identifier(1)]])),
      (Made.link("replaced-by", Made.byNumber(2)), [:]), ([:], replaces.with(["identifier": [Made.identifier(1)]])),
    ]
    var file = [
      Made.patient("old", "Isaura", 1, forms[form].old), Made.patient("new", "Isaura", 2, forms[form].new),
      Made.allergy("latex", of: Made.to("old")), Made.encounter("visit", of: Made.to("old")),
    ]
    if isReversed { file.reverse() }
    for replaces in [false, false, true] {
      #expect(try await surgery.take(file, replaces: replaces).refusals == [])
      #expect(try await surgery.allergies(of: "new") == ["latex"])
      #expect(try await surgery.store.encounters(of: surgery.id("new")).count == 1)
    }
    let opened = try await surgery.shift.json(
      "encounter", "open", "--service", "england/X26", "--number", Made.number(1).digits)
    #expect(try opened["patient"]?.id() == (try await surgery.id("new").text))
    #expect(try await surgery.findings() == [])
  }

  @Test("Links in a circle are refused, and a link between twins is left to a person")
  func wrongLinks() async throws {
    let circle = try await surgery.take([
      Made.patient("a", "Ivo", 1, Made.link("replaced-by", Made.to("b"))),
      Made.patient("b", "Ivo", 2, Made.link("replaced-by", Made.to("a"))),
    ])
    #expect(circle.refusalCodes == ["circle", "referred"])
    let twins = try await surgery.take([
      Made.patient("c", "Ivo", 3, Made.link("replaces", Made.to("d"))), Made.patient("d", "Isaura", 4),
      Made.allergy("hers", of: Made.to("d")),
    ])
    #expect(twins.warningCodes == ["contradiction"])
    #expect(try await surgery.allergies(of: "c") == [])
    #expect(try await surgery.findings() == ["note 18"])
  }

  @Test("A number or a contained patient leads to the record, also when that comes later", arguments: [false, true])
  func byNumber(isPatientLate: Bool) async throws {
    func contained(_ text: String, _ given: String) -> JSONValue {
      Made.allergy(text, of: ["reference": "#p"], ["contained": [Made.patient("p", given, 1)]])
    }
    var spaced = Made.identifier(1, isVerified: false)
    spaced.setMember("value", to: .string(Made.number(1).grouped))
    let patient = [Made.patient("p", "Isaura", 1, Made.home(.wales))]
    let others = [
      Made.allergy("latex", of: ["identifier": spaced]), contained("nuts", "Isaura"), contained("twins", "Ivo"),
      Made.allergy("strangers", of: Made.byNumber(2)), Made.encounter("visit", of: Made.byNumber(1)),
    ]
    let report = try await surgery.take(isPatientLate ? others : others + patient)
    #expect(report.warningCodes.count { $0 == "noPatient" } == (isPatientLate ? 5 : 2))
    try await surgery.take(patient)
    for _ in 0..<2 {
      #expect(try await surgery.allergies(of: "p") == ["latex", "nuts"])
      #expect(try await surgery.store.encounters(of: surgery.id("p")).count == 1)
      #expect(try await surgery.take(others.reversed()).refusals == [])
    }
    let twin = try await surgery.id("twins", "AllergyIntolerance")
    #expect(try await surgery.record(surgery.id("p")).doubtful == ["AllergyIntolerance/\(twin)"])
    #expect(try await surgery.store.check().faults.filter { $0.rule == 18 && $0.isNote }.count == 2)
  }

  @Test("Without the rows of 0.3.0 a record is whole, lists say what they may lack, and a rebuild adds the rows")
  func olderStore() async throws {
    try await surgery.take([Made.encounter("visit", of: Made.byNumber(1))])
    try await surgery.take([Made.patient("p", "Isaura", 1), Made.allergy("latex", of: Made.to("p"))])
    for keyspace in surgery.shelf.nations {
      keyspace.damage([.delete(KeyRange(prefix: Key("quartet/")), wantsPrevious: false)])
    }
    #expect(try await surgery.allergies(of: "p") == ["latex"])
    #expect(
      try await surgery.shift.result("encounter", "list", "--patient", "gp/p").errors.contains("encounters rebuild"))
    #expect(try await surgery.findings() == ["note 15"])
    #expect(try await surgery.store.rebuildIndexes().mended == 2)
    #expect(try await surgery.shift.result("encounter", "list", "--patient", "gp/p").errors == "")
    #expect(try await surgery.store.encounters(of: surgery.id("p")).count == 1)
    #expect(try await surgery.findings() == [])
  }
}
