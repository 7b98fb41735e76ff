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

@Suite struct SamePersonTests {
  private let surgery = Surgery()
  private var shift: Shift { surgery.shift }

  private func warnings(_ answer: JSONValue) -> [String] {
    answer["warnings"]?.array?.compactMap { $0["code"]?.string } ?? []
  }

  @Test("Twins with one number are not joined, and the refusal has every reason", arguments: [false, true])
  func twins(isOneFile: Bool) async throws {
    let boy = Made.patient("boy", "Ivo", 1, isVerified: false, ["gender": "male", "multipleBirthInteger": 1])
    let girl = Made.patient("girl", "Isaura", 1, isVerified: false, ["gender": "female", "multipleBirthInteger": 2])
    if !isOneFile { try await surgery.take([boy]) }
    let report = try await surgery.take(
      (isOneFile ? [boy] : []) + [
        girl, Made.allergy("hers", of: Made.to("girl")), Made.allergy("whose", of: Made.byNumber(1)),
      ])
    #expect(report.refused == 3)
    #expect(report.refusals[0].lines[0].contains("differ in given name, gender and birth order"))
    #expect(try await surgery.allergies(of: "boy") == [])
    let overwritten = try await surgery.take([girl.with(["id": "boy"])], replaces: true)
    #expect(overwritten.refusalCodes == ["anothersRecord"])
  }

  @Test(
    "Initials, middle names and spellings are one person's; the names of newborn twins are not",
    arguments: [
      (["Siân", "Mair"], ["SIAN"], true), (["Siân", "Mair"], ["Mair"], true), (["Siân"], ["S"], true),
      (["Twin", "One"], ["Twin", "Two"], false), (["Daniel"], ["Danielle"], false),
      (["Ivo", "Jo"], ["Ian", "Jo"], false),
    ])
  func givenNames(one: [String], other: [String], isSame: Bool) {
    func identity(_ names: [String]) -> PersonIdentity {
      PersonIdentity(patient: Made.patient("p", "", 1, ["name": [["given": .array(names.map { .string($0) })]]]))
    }
    #expect((identity(one).doubt(thatItIs: identity(other)) == nil) == isSame)
  }

  @Test("Operations warn of a shared number, and refuse a merge of two people")
  func operations() async throws {
    try await surgery.take([Made.patient("boy", "Ivo", 1), Made.patient("girl", "Isaura", 2, Made.home(.wales))])
    let registered = try await shift.json("patient", "register", "--nation", "wales", "--number", Made.number(1).digits)
    #expect(warnings(registered) == ["shared-number"])
    #expect(try await surgery.findings() == ["note 18"])
    #expect(try await shift.failure("patient", "merge", "gp/boy", "gp/girl").code == "anothers-record")
  }

  @Test(
    "An old number identifies nobody and claims nothing",
    arguments: [["use": "old"], ["period": ["end": "2024-01"]]] as [JSONValue], [false, true])
  func oldNumber(ended: JSONValue, wasClaimed: Bool) async throws {
    if wasClaimed { try await surgery.take([Made.patient("first", "Ivo", 1)]) }
    let changed = Made.patient("first", "Ivo", nil, ["identifier": [Made.identifier(1, ended), Made.identifier(2)]])
    #expect(try await surgery.take([changed], replaces: true).refusals == [])
    let open = ["encounter", "open", "--service", "england/X26", "--number", Made.number(1).digits]
    #expect(try await shift.failure(words: open).message.contains("old number"))
    #expect(try await surgery.store.holder(of: Made.number(1)) == nil)
    #expect(try await surgery.take([Made.patient("owner", "Isaura", 1)]).refusals == [])
    #expect(try await shift.json(words: open)["patient"]?.id() == surgery.id("owner").text)
    #expect(try await surgery.findings() == [])
  }

  @Test("A number whose end is yet to come identifies its patient", arguments: ["2090-01-01", "9999-12-31"])
  func endToCome(end: String) async throws {
    try await surgery.take([
      Made.patient("p", "Ivo", nil, ["identifier": [Made.identifier(1, ["period": ["end": .string(end)]])]])
    ])
    #expect(try await surgery.store.findPatients(Made.number(1)).patients.count == 1)
  }

  @Test(
    "A death is shown by find, open and show; orders need an override, also after a merge",
    arguments: [Nation.england, .wales])
  func deceased(survivor: Nation) async throws {
    try await surgery.take([
      Made.patient("dead", "Ivo", 1, ["deceasedDateTime": "2025-03-01"]),
      Made.patient("stays", "Ivo", 2, isVerified: false, Made.home(survivor)),
    ])
    #expect(try await shift.text("patient", "find", Made.number(1).digits).contains("deceased"))
    let opened = try await shift.json("encounter", "open", "--service", "scotland/X26", "--patient", "gp/dead")
    #expect(warnings(opened) == ["deceased"])
    #expect(
      try await warnings(shift.json("patient", "merge", "gp/dead", "gp/stays")) == ["alert-changed"])
    for call in [
      try #require(opened["encounter"]).id(), try await shift.call(at: "england/X26", "--patient", "gp/stays"),
    ] {
      #expect(try await shift.text("encounter", "show", call).contains("deceased"))
      let prescribe = [
        "encounter", "prescribe", call, "--medicine", "39720311000001101", "--dosage", "two", "--pharmacy", "FQ111",
        "--organisation", "X26",
      ]
      for words in [prescribe, ["encounter", "book", try await shift.slot().slot, "--encounter", call]] {
        #expect(try await shift.failure(words: words).message.contains("--despite-death"))
        #expect(try await warnings(shift.json(words: words + ["--despite-death"])).first == "deceased")
      }
    }
  }

  @Test("A patient's silent nation does not hold up a prescription, and the answer says what was not checked")
  func silentNation() async throws {
    try await surgery.take([Made.patient("p", "Ivo", 1, Made.home(.wales))])
    let call = try await shift.call(at: "england/X26", "--patient", "gp/p")
    surgery.shelf.nations[Int(Nation.wales.rawValue) - 1].intercept { _ in .refused }
    let issued = try await shift.json(
      "encounter", "prescribe", call, "--medicine", "39720311000001101", "--dosage", "two", "--pharmacy", "FQ111",
      "--organisation", "X26")
    #expect(warnings(issued) == ["unchecked", "incomplete", "unchecked"])
  }

  @Test("A second source's death and restriction and number stay, whatever the first source sends")
  func secondSource() async throws {
    let first = Made.patient("p", "Ivo", 1)
    func alerts() async throws -> [PatientAlert] {
      try await surgery.store.findPatients(Made.number(1)).patients[0].alerts
    }
    try await surgery.take([first])
    let label: JSONValue = ["system": "http://terminology.hl7.org/CodeSystem/v3-Confidentiality", "code": "R"]
    let more: JSONValue = [
      "deceasedBoolean": true, "meta": ["security": [label]], "telecom": [["system": "phone", "value": "07700900123"]],
    ]
    let report = try await surgery.take([first.with(more)], from: "trust")
    #expect(report.warningCodes == ["deceased", "restricted"])
    #expect(try await alerts() == [.deceased, .restricted])
    #expect(try await surgery.take([first.with(["gender": "male"])], replaces: true).refusals == [])
    #expect(try await alerts() == [.deceased, .restricted])
    let denied = try await surgery.take([first.with(["deceasedBoolean": false])], replaces: true)
    #expect(denied.warningCodes == ["alert-changed", "alert-changed", "restricted"])
    #expect(try await alerts() == [.deceased, .restricted])
    let id = try await surgery.store.findPatients(Made.number(1)).patients[0].patient
    #expect(try await surgery.store.read(R4.Patient.self, id).resource.json.phones == ["07700900123"])
  }

  @Test("A patient is found by present and by former details")
  func formerDetails() async throws {
    let details: JSONValue = [
      "name": [
        ["use": "official", "family": "Ottery", "given": ["Lleucu"], "period": ["end": "2015"]],
        ["use": "usual", "family": "Marrable", "given": ["Lucy"]],
      ], "gender": "female",
      "address": [["use": "home", "postalCode": "ZZ1 1AA", "period": ["end": "2019"]], ["postalCode": "ZZ2 2BB"]],
    ]
    try await surgery.take([Made.patient("p", "", nil, details)])
    for (given, family) in [("Lleucu", "Ottery"), ("Lucy", "Marrable")] {
      for postcode in ["ZZ1 1AA", "ZZ2 2BB"] {
        let all = [given, family, "2011-02-03", "female", postcode]
        for mask in 0..<32 where mask.nonzeroBitCount >= 3 {
          let told = all.indices.map { mask >> $0 & 1 == 1 ? all[$0] : nil }
          let asked = Demographics(
            given: told[0], family: told[1], birthDate: told[2], gender: told[3], postcode: told[4])
          #expect(try await surgery.store.matchPatients(asked).patients.map(\.agreement) == [mask.nonzeroBitCount])
        }
      }
    }
    let present = try await surgery.store.read(R4.Patient.self, surgery.id("p")).resource.demographics
    #expect(present.family == "Marrable" && present.postcode == "ZZ2 2BB")
    #expect(try await surgery.findings() == [])
  }

  @Test("An older version is skipped with a warning, and a deletion is refused by name")
  func versions() async throws {
    func allergy(_ criticality: String, _ time: String) -> JSONValue {
      Made.allergy(
        "latex", of: Made.to("p"), ["criticality": .string(criticality), "meta": ["lastUpdated": .string(time)]])
    }
    try await surgery.take([Made.patient("p", "Ivo", 1), allergy("high", "2025-06-01T10:00:00Z")])
    let report = try await surgery.take([allergy("low", "2025-06-01T10:30:00+01:00")], replaces: true)
    #expect(report.warningCodes == ["older-version"] && report.stored == 0)
    #expect(try await surgery.record(surgery.id("p")).resources[0].json["criticality"] == "high")
    let urls = ["AllergyIntolerance/latex", "Patient/\(Made.number(1).digits)", "Patient?name=Marrable"]
    let entries = urls.map { url -> JSONValue in ["request": ["method": "DELETE", "url": .string(url)]] }
    let deleted = try await surgery.take([["resourceType": "Bundle", "type": "transaction", "entry": .array(entries)]])
    let said = deleted.refusals.flatMap(\.lines).joined()
    #expect(deleted.refusalCodes == ["deletion", "deletion", "deletion"])
    #expect(said.contains(urls[0]) && !said.contains(Made.number(1).digits) && !said.contains("Marrable"))
  }

  @Test("The refusal of another number names the command that corrects it, and the import then goes through")
  func correctedNumber() async throws {
    try await surgery.take([Made.patient("p", "Ivo", 1)])
    let file = [Made.patient("p", "Ivo", 2), Made.allergy("latex", of: Made.to("p"))]
    let id = try await surgery.id("p")
    #expect(try await surgery.take(file, replaces: true).refusals[0].lines[0].contains("patient correct-number \(id)"))
    try await shift.json("patient", "correct-number", id.text, Made.number(2).digits)
    #expect(try await surgery.take(file, replaces: true).refusals == [])
    #expect(try await surgery.allergies(of: "p") == ["latex"])
  }

  @Test("An inactive record is called inactive, and can be merged into the one in use")
  func inactive() async throws {
    try await surgery.take([Made.patient("p", "Ivo", 1, ["active": false]), Made.allergy("latex", of: Made.to("p"))])
    #expect(try await shift.text("patient", "find", Made.number(1).digits).contains("inactive"))
    for words in [["--number", Made.number(1).digits], ["--patient", "gp/p"]] {
      let message = try await shift.failure(words: ["encounter", "open", "--service", "england/X26"] + words).message
      #expect(message.contains("inactive") && !message.contains("--new"))
    }
    #expect(try await surgery.take([Made.patient("q", "Ivo", 1)], from: "trust").warningCodes == ["shared-number"])
    try await shift.json("patient", "merge", "gp/p", "trust/q")
    #expect(try await surgery.allergies(of: "q", of: "trust") == ["latex"])
  }

  @Test("A pharmacy is warned of a dispense that an import has brought")
  func importedDispense() async throws {
    let common: JSONValue = ["subject": Made.to("p"), "medicationCodeableConcept": ["text": "paracetamol"]]
    try await surgery.take([
      Made.patient("p", "Ivo", 1),
      common.with(["resourceType": "MedicationRequest", "id": "i", "status": "active", "intent": "order"]),
      common.with([
        "resourceType": "MedicationDispense", "id": "d", "status": "completed",
        "authorizingPrescription": [["reference": "MedicationRequest/i"]],
      ]),
    ])
    #expect(
      try await warnings(shift.json("prescription", "dispense", "gp/i", "--pharmacy", "FQ111")) == ["given-out-before"])
  }

  @Test("The checker notes slots of one schedule that overlap")
  func overlappingSlots() async throws {
    let (_, schedule) = try await shift.slot(from: "1/7/2090 09:00")
    // Delete the slot index so that the schedule looks empty, as it would to the second of two concurrent requests.
    surgery.shelf.nations[0].damage([.delete(KeyRange(prefix: Key("ix/slot/")), wantsPrevious: false)])
    try await shift.json(
      "appointment", "publish", "--nation", "england", "--schedule", schedule, "--from", "1/7/2090 09:05")
    _ = try await surgery.store.rebuildIndexes()
    #expect(try await surgery.findings() == ["note 2"])
  }
}
