import QuartetBase
import QuartetIdentifiers
import QuartetJSON
import QuartetModel
import QuartetTesting
import Testing

@testable import QuartetEncounters

@Suite("A person is recognised however the name is spelled")
struct SpellingTests {
  /// Two spellings of one name.
  static let names: [[String]] = [["Siân", "Sian"], ["Siân", "Sia\u{302}n"], ["O\u{2BC}Brien", "O'BRIEN"]]

  private static func person(_ given: String, _ family: String, _ mask: Int = 31) -> Demographics {
    Demographics(
      given: mask & 1 > 0 ? given : "Hester", family: mask & 2 > 0 ? family : "Dummond",
      birthDate: mask & 4 > 0 ? "1961-04-12" : "1990-01-01", gender: mask & 8 > 0 ? "female" : "male",
      postcode: mask & 16 > 0 ? "ZZ99 9ZZ" : "AA1 1AA")
  }

  /// Returns pairs of a stored person and a search for them. Each spelling is used on each side, first in the given
  /// name only and then in both names.
  private static func people(_ spellings: [String]) -> [(known: Demographics, asked: (Int) -> Demographics)] {
    [spellings, spellings.reversed()].flatMap { names in
      [
        (person(names[0], "Llanfiction"), { person(names[1], "Llanfiction", $0) }),
        (person(names[0], names[0]), { person(names[1], names[1], $0) }),
      ]
    }
  }

  @Test("Searches find who is on record under another spelling, and count in how much both agree", arguments: names)
  func search(_ spellings: [String]) async throws {
    for (known, asked) in Self.people(spellings) {
      let ward = Ward()
      let patient = try await ward.run(RegisterPatient(at: .wales, R4.Patient(known))).id
      for mask in [0b00111, 0b01101, 0b01110, 0b10101, 0b11010] {
        let found = try await ward.store.matchPatients(asked(mask)).patients
        #expect(found.map(\.patient) == [patient], "\(mask)")
        #expect(found.first?.agreement == 3, "\(mask)")
      }
      #expect(try await ward.store.matchPatients(asked(31)).patients.map(\.agreement) == [5])
      #expect(try await ward.store.matchPatients(asked(3)).patients.isEmpty)
      #expect(try await ward.store.check().faults.isEmpty)
    }
  }

  @Test(
    "Earlier calls count under another spelling: YES by four of five, PARTIAL by three, NO by two",
    arguments: [0b11011, 0b01101, 0b01110, 0b10101, 0b00011])
  func calls(_ mask: Int) async throws {
    for (known, asked) in Self.people(Self.names[0]) {
      let ward = Ward()
      for hour in Int64(0)..<2 {
        try await ward.openCall(of: .new(R4.Patient(known)), on: Ward.morning.hours(hour))
      }
      let call = try await ward.openCall(
        at: service(.wales, "7A1AU"), of: .new(R4.Patient(asked(mask))), on: Ward.morning.hours(2))
      let count = mask.nonzeroBitCount
      #expect(call.repeatCaller.answer == (count >= 4 ? .yes : count == 3 ? .partial : .no))
      let checked = try await ward.store.checkRepeatCaller(call.patient, at: Ward.morning.hours(3))
      #expect(checked.earlier.count == (count >= 3 ? 3 : 1))
      #expect(try await ward.store.check().faults.isEmpty)
    }
  }

  @Test(
    "Two names that differ by more than accents are two names", arguments: [["Siân", "Sean"], ["Łukasz", "Ukasz"]])
  func others(_ names: [String]) async throws {
    let ward = Ward()
    try await ward.run(RegisterPatient(at: .wales, R4.Patient(Self.person(names[0], "Llanfiction"))))
    let found = try await ward.store.matchPatients(Self.person(names[1], "Llanfiction")).patients
    #expect(found.map(\.agreement) == [4])
  }

  @Test("Postcodes match with any blank, dates of birth in any usual spelling, and what is no date is refused")
  func otherFields() async throws {
    let ward = Ward()
    var patient = R4.Patient(Self.person("Gwenda", "Llanfiction"))
    patient.json.setMember("birthDate", to: "12/04/1961")
    let id = try await ward.run(RegisterPatient(at: .wales, patient)).id
    let blanks = ["", "\u{A0}", "\u{2009}", "\t", "\u{200B}", "  "].map { ("1961-04-12", $0) }
    let dates = ["12/04/1961", "12 April 1961"].map { ($0, " ") }
    for (date, blank) in blanks + dates {
      let typed = Demographics(birthDate: date, gender: "female", postcode: "zz99\(blank)9zz")
      let found = try await ward.store.matchPatients(typed).patients
      #expect(found.map(\.patient) == [id], "\(date)")
      #expect(found.first?.agreement == 3)
    }
    do {
      _ = try await ward.store.matchPatients(
        Demographics(given: "Gwenda", family: "Llanfiction", birthDate: "banana", gender: "female"))
      Issue.record("banana is a date")
    } catch {
      #expect(error.code == .invalid)
      #expect(error.path == "demographics.birthDate")
    }
  }

  @Test("Two given names are one text or two, and titles before a name make no difference")
  func givenNames() async throws {
    func patient(_ given: [String]) -> R4.Patient {
      var patient = R4.Patient(Self.person("", "Llanfiction"))
      patient.json.setMember(
        "name", to: [["family": "Llanfiction", "given": .array(given.map { .string($0) })]])
      return patient
    }
    for (onRecord, caller) in [
      (["Anna", "Maria"], ["Anna Maria"]), (["Anna Maria"], ["Anna", "Maria"]), (["Anna-Maria"], ["Anna", "Maria"]),
      (["Anna"], ["Miss Anna"]), (["Zoë", "Siân"], ["Zoe Sian"]), (["Zoë Siân"], ["Zoe", "Sian"]),
    ] {
      let ward = Ward()
      let first = try await ward.openCall(of: .new(patient(onRecord)))
      let second = try await ward.openCall(of: .new(patient(caller)), on: Ward.morning.hours(1))
      #expect(second.repeatCaller.earlier == [first.encounter.id])
      let typed = Demographics(given: caller.joined(separator: " "), family: "Llanfiction", birthDate: "1961-04-12")
      #expect(try await ward.store.matchPatients(typed).patients.map(\.patient).contains(first.patient))
      #expect(try await ward.store.check().faults.isEmpty)
    }
  }

  // MARK: Compatibility with older releases

  @Test(
    "Older programs find in their rows what they would have written; of ASCII names nothing else is written",
    arguments: ["Gwenda", "Siân", "Sia\u{302}n", "O\u{2BC}Brien"])
  func olderRows(_ given: String) async throws {
    let ward = Ward()
    let person = Self.person(given, "Llan-fiction")
    let opened = try await ward.openCall(of: .new(R4.Patient(person)))
    let (blocks, fields) = (OlderPrograms.blocks(person), OlderPrograms.fields(person))
    let rows = ward.rows("ix/pd/")
    #expect(Set(rows.map(\.key)) == Set(blocks.map { Key("ix/pd/\($0)/\(opened.patient)") }))
    #expect(rows.allSatisfy { $0.json == fields })
    let isASCII = given.utf8.allSatisfy { $0 < 0x80 }
    // The checker of older releases requires each index row of the call to hold exactly these values.
    let record = try #require(ward.rows("rc/").first?.json)
    let filed = (record["blocks"]?.array ?? []).compactMap(\.string)
    #expect(Array(filed.prefix(4)) == blocks)
    #expect((filed.count == 4) == isASCII)
    #expect(record["fields"] == fields)
    let calls = ward.rows("ix/rcd/")
    #expect(Set(calls.map(\.key)) == Set(filed.map { Key("ix/rcd/\($0)") }))
    let value = JSONValue.array((fields.array ?? []) + [.null])
    #expect(calls.allSatisfy { $0.value.flatMap { SharedRow($0.bytes) }?.entries.map(\.value) == [value] })
    // Older releases treat the rows for unaccented spellings as claims, so each must have an existing record as its
    // owner.
    let plain = ward.rows("un/")
    #expect(plain.isEmpty == isASCII)
    #expect(plain.allSatisfy { $0.value.flatMap { ClaimRow($0.bytes) }?.owner == "Patient/\(opened.patient)" })
  }

  @Test("What older programs stored is found as it was typed, composed or not, and after a rebuild by every spelling")
  func beforeRebuild() async throws {
    let ward = Ward()
    let person = Self.person("Siân", "Llŷr-Jones")
    let patient = try await ward.run(RegisterPatient(at: .wales, R4.Patient(person))).id
    try ward.forgetPlainSpellings(of: person)
    let other = try await ward.run(RegisterPatient(at: .england, R4.Patient(Self.person("Sian", "Llyr Jones")))).id
    func found(_ given: String, _ family: String) async throws -> Set<ResourceID> {
      let typed = Demographics(given: given, family: family, postcode: "ZZ99 9ZZ")
      return Set(try await ward.store.matchPatients(typed).patients.map(\.patient))
    }
    #expect(try await found("Siân", "Llŷr-Jones") == [patient, other])
    #expect(try await found("Sia\u{302}n", "Lly\u{302}r Jones") == [patient, other])
    #expect(try await found("Sian", "Llyr Jones") == [other])
    #expect(try await ward.store.check().faults.isEmpty)
    #expect(try await ward.store.rebuildIndexes().mended == 5)
    #expect(try await found("Sian", "Llyr Jones") == [patient, other])
    #expect(try await ward.store.rebuildIndexes().mended == 0)
    #expect(try await ward.store.check().faults.isEmpty)
  }

  @Test("Calls that an older desk took count beside new ones, and leave nothing behind when they are taken back")
  func olderCalls() async throws {
    let ward = Ward()
    let person = Self.person("Siân", "Llanfiction")
    let first = try await ward.openCall(of: .new(R4.Patient(person)))
    try ward.forgetPlainSpellings(of: person)
    let second = try await ward.openCall(
      of: .new(R4.Patient(Self.person("Sia\u{302}n", "Llanfiction"))), on: Ward.morning.hours(1))
    let third = try await ward.openCall(
      of: .new(R4.Patient(Self.person("Siân", "Llanfiction"))), on: Ward.morning.hours(2))
    #expect(third.repeatCaller.answer == .yes)
    #expect(third.repeatCaller.earlier == [second.encounter.id, first.encounter.id])
    // The earlier calls are also found by name and postcode, without a date of birth or gender.
    let typed = Demographics(given: "Siân", family: "Llanfiction", postcode: "ZZ99 9ZZ")
    #expect(
      try await ward.openCall(of: .new(R4.Patient(typed)), on: Ward.morning.hours(3)).repeatCaller.earlier.count == 3)
    #expect(try await ward.store.check().faults.isEmpty)
    for opened in [first, second, third] {
      try await ward.run(MarkEnteredInError(opened.encounter.id, reason: "test"), at: Ward.morning.hours(4))
    }
    let entries = ward.rows("ix/rcd/").flatMap { $0.value.flatMap { SharedRow($0.bytes) }?.entries ?? [] }
    #expect(Set(entries.map(\.id)).count == 1)
  }

  @Test("A record that changes takes its rows of both spellings with it")
  func amended() async throws {
    let ward = Ward()
    let patient = try await ward.run(RegisterPatient(at: .wales, R4.Patient(Self.person("Siân", "Llanfiction")))).id
    #expect(!ward.rows("un/pid/pd/").isEmpty)
    for given in ["Siân", "Hester"] {
      try await ward.run(ward.amending(patient, to: R4.Patient(Self.person(given, "Llŷr"))))
    }
    let typed = Demographics(given: "Sian", family: "Llanfiction", postcode: "ZZ99 9ZZ")
    #expect(try await ward.store.matchPatients(typed).patients.isEmpty)
    #expect(try await ward.store.rebuildIndexes().mended == 0)
    // An amendment also leaves the index correct if an older release omitted the rows for unaccented spellings.
    try ward.forgetPlainSpellings(of: Self.person("Hester", "Llŷr"))
    var changed = R4.Patient(Self.person("Hester", "Llŷr"))
    changed.json.setMember("telecom", to: [["system": "phone", "value": "01632 960000"]])
    try await ward.run(ward.amending(patient, to: changed))
    #expect(try await ward.store.rebuildIndexes().mended == 0)
    try await ward.run(ward.amending(patient, to: R4.Patient(Self.person("Hester", "Llyr"))))
    #expect(ward.rows("un/pid/pd/").isEmpty)
  }

  @Test("Rows that an older program left behind when it changed a record find nobody, and a rebuild removes them")
  func leftBehind() async throws {
    let ward = Ward()
    let patient = try await ward.run(RegisterPatient(at: .wales, R4.Patient(Self.person("Siân", "Llanfiction")))).id
    let left = ward.rows("un/pid/pd/")
    for given in ["Siân", "Hester"] {
      try await ward.run(ward.amending(patient, to: R4.Patient(Self.person(given, "Dummond"))))
    }
    ward.keyspace(.wales).damage(
      left.compactMap { row in row.value.map { .put(key: row.key, value: $0, wantsPrevious: false) } })
    let typed = Demographics(given: "Sian", family: "Llanfiction", postcode: "ZZ99 9ZZ")
    #expect(try await ward.store.matchPatients(typed).patients.isEmpty)
    #expect(try await ward.store.check().faults.isEmpty)
    #expect(try await ward.store.rebuildIndexes().mended == left.count)
    #expect(ward.rows("un/pid/pd/").isEmpty)
  }

  // MARK: Normalised forms

  @Test("One plain form for all spellings")
  func plainForm() {
    let forms = [
      ("Siân", "sian"), ("Sia\u{302}n", "sian"), ("Zoë", "zoe"), ("Llŷr", "llyr"), ("Nguyễn", "nguyen"),
      ("O'Brien", "obrien"), ("O\u{2019}Brien", "obrien"), ("O\u{2BC}Brien", "obrien"), ("n\u{A78C}Dri", "ndri"),
      ("Anne-Marie", "annemarie"), ("Anne\u{2010}Marie", "annemarie"), ("Anne Marie", "annemarie"), ("Søren", "soren"),
      ("Łukasz", "lukasz"), ("Strauß", "strauss"), ("STRAUẞ", "strauss"), ("Æsa", "aesa"), ("Đorđe", "dorde"),
      ("Þóra", "thora"), ("Guðrún", "gudrun"), ("İpek Işık", "ipekisik"), ("Œuvre", "oeuvre"), ("Ĳssel", "ijssel"),
      ("Ma\u{30A}rten", "marten"), ("Ştefan", "stefan"), ("Ștefan", "stefan"), ("\u{FF33}ian", "sian"),
      ("ﬁona", "fiona"),
      ("Ş\u{200D}", "s"), ("٣", "3"), ("李", "李"), ("Α\u{301}ννα", "άννα"), ("НИКОЛАИ\u{306}", "николай"),
    ]
    for (name, plain) in forms { #expect(Array(NameNormaliser.plain(name).utf8) == Array(plain.utf8), "\(name)") }
  }

  @Test("Dates of birth are read day first, unless the year is")
  func dates() {
    let dates = [
      "1961-04-12": "1961-04-12", "1961": "1961", "1961-04": "1961-04", "04/1961": "1961-04",
      "02/01/1990": "1990-01-02",
      "1961-4-2": "1961-04-02", "1961-04-12T08:00:00Z": "1961-04-12", "April 12, 1961": "1961-04-12",
      "12th Apr 1961": "1961-04-12", "19610412": "1961-04-12", " 12 - 04 - 1961 ": "1961-04-12",
    ]
    for (text, date) in dates { #expect(BirthDateText.iso(text) == date, "\(text)") }
    for text in ["banana", "", "12/04/61", "1961-13-01", "32/01/1990", "12 Foo 1961", "1961-04-12-banana", "196104"] {
      #expect(BirthDateText.iso(text) == nil, "\(text)")
    }
  }
}
