import QuartetBase
import QuartetJSON
import QuartetModel
import QuartetTestSupport
import QuartetTesting
import QuartetWire
import Synchronization
import Testing

@testable import QuartetEncounters

@Suite("Allergies, and stopping an item")
struct AllergyTests {
  private let ward = Ward()
  private let nuts = R4.AllergyIntolerance(to: nil, text: "nuts")
  private let sameCode = R4.AllergyIntolerance(to: Coding(system: "http://snomed.info/sct", code: "322236009"))

  private func warned(_ call: ResourceID) async throws -> [String] {
    try await ward.perform(ward.prescribing(for: call)).warnings.map { "\($0.code) \($0.about.joined())" }
  }

  @Test("A prescription warns of every active allergy on the whole record, with a hint at the same code")
  func wholeRecord() async throws {
    let (old, patient) = (try await ward.register(.scotland), try await ward.register(.wales, "9434765919"))
    var expected = [try await ward.run(RecordAllergy(nuts, of: old))]
    try await ward.store.merge(MergePatients(old, into: patient), as: ward.request())
    // Cover both kinds of link: an unknown caller's record is merged into the patient's, while a wrongly chosen
    // patient's record remains.
    for subject in [OpenEncounter.Subject.new(R4.Patient(unknown: nil)), .patient(try await ward.register())] {
      let opened = try await ward.openCall(of: subject)
      expected.append(try await ward.run(RecordAllergy(nuts, of: opened.patient, in: opened.encounter.id)))
      try await ward.run(LinkPatient(patient, to: opened.encounter.id))
    }
    let byNumber = nuts.with(["id": "a1", "patient": .patient(number: "9434765919")]).json
    expected += try await ward.run(StoreResources(at: .northernIreland, [byNumber])).resources
    let matching = try await ward.run(RecordAllergy(sameCode, of: patient))
    for ending in EndAllergy.Ending.allCases {
      try await ward.run(EndAllergy(ward.run(RecordAllergy(sameCode, of: patient)).id, as: ending, reason: "tested"))
    }
    try await ward.run(
      RecordAllergy(R4.AllergyIntolerance(to: Coding(system: "http://snomed.info/sct", code: "716186003")), of: patient)
    )
    try await ward.run(RecordAllergy(sameCode, of: ward.register()))
    let warnings = try await warned(ward.call(of: patient))
    #expect(
      warnings.sorted() == expected.map { "allergy \($0.reference)" }.sorted() + [
        "allergy-to-item \(matching.reference)"
      ])
    #expect(try await ward.store.record(of: old, only: "AllergyIntolerance").allergies.count { $0.isActive } == 5)
    #expect(try await ward.store.check().faults.filter { !$0.isNote } == [])
  }

  @Test("A repeat has the warnings of the first answer")
  func repeated() async throws {
    let patient = try await ward.register()
    let allergy = try await ward.run(RecordAllergy(sameCode, of: patient)).id
    let (issuing, id) = (ward.prescribing(for: try await ward.call(of: patient)), Identifier.random())
    let first = try await ward.perform(issuing, id: id)
    try await ward.run(EndAllergy(allergy, as: .refuted, reason: "tested"))
    #expect(try await ward.perform(issuing, id: id).warnings == first.warnings && first.codes == [.allergyToItem])
  }

  @Test(
    "A silent nation, an incomplete index or a damaged row gives unchecked, and never a scan",
    arguments: ["silent", "index", "damage"])
  func unchecked(trouble: String) async throws {
    let patient = try await ward.register()
    let call = try await ward.call(of: patient)
    let allergy = try await ward.run(RecordAllergy(nuts, of: patient))
    _ = try await ward.register(.wales)
    let scanned = Mutex(false)
    ward.keyspace(.wales).intercept { call in
      if case .read(.range(let query)) = call, query.range.start.bytes.starts(with: "r/".utf8) {
        scanned.withLock { $0 = true }
      }
      return trouble == "silent" ? .refused : .normal
    }
    if trouble == "index" {
      ward.keyspace(.wales).damage([.delete(KeyRange(only: Keys.fullyIndexed), wantsPrevious: false)])
    }
    if trouble == "damage" {
      let other = try await ward.run(RecordAllergy(nuts, of: patient))
      ward.keyspace(.england).damage([
        .put(key: Keys.body(other.type, other.id), value: Value([1]), wantsPrevious: false)
      ])
    }
    #expect(try await warned(call) == ["allergy \(allergy.reference)", "unchecked "])
    #expect(!scanned.withLock { $0 })
  }

  @Test("An allergy whose row is gone, though an index row names it, gives unchecked")
  func missingRow() async throws {
    let patient = try await ward.register()
    let allergy = try await ward.run(RecordAllergy(nuts, of: patient))
    ward.keyspace(.england).damage([.delete(KeyRange(only: Keys.body(allergy.type, allergy.id)), wantsPrevious: false)])
    #expect(try await warned(ward.call(of: patient)) == ["unchecked "])
  }

  @Test("Medicines, findings and appointments are found by patient, and the record has the places of its calls")
  func byPatient() async throws {
    let (old, patient) = (try await ward.register(.wales), try await ward.register())
    let call = try await ward.call(of: old)
    let item = try await ward.run(ward.prescribing(for: call)).resources[0]
    let booking = try await ward.run(BookAppointment(ward.slot(.scotland), for: call))
    let finding: JSONValue = [
      "resourceType": "Condition", "subject": .patient(old), "encounter": .reference("Encounter", call),
    ]
    let condition = try await ward.run(SaveResources(at: .wales, [.init(finding)])).resources[0]
    let asked = try await ward.run(
      RequestAmbulance(for: call, from: Ward.ambulance, priority(.england, "C2"), at: R4.Location("the pier")))
    try await ward.store.merge(MergePatients(old, into: patient), as: ward.request())
    try await ward.run(ward.prescribing(for: ward.openCall().encounter.id))
    for name in [item, booking, condition] {
      #expect(try await ward.store.record(of: patient, only: name.type).resources.map(\.id) == [name.id])
    }
    #expect(try await ward.store.record(of: patient).resources.contains { $0.id == asked.made["location"]?.id })
  }

  @Test("One item is cancelled, or the rest of it is stopped, and the others stay")
  func cancelItem() async throws {
    let call = try await ward.openCall().encounter.id
    let issuing = IssuePrescription(
      for: call, number: "24F5DA-A83008-7EFE6Z", .electronic, Array(repeating: Ward.item, count: 3), to: "FA001")
    let items = try await ward.run(issuing).resources.prefix(3).map(\.id)
    #expect(
      try await ward.perform(RecordDispense(items[0], by: "FB002", isWhole: false)).codes == [.replaced, .sameMedicine])
    #expect(try await ward.store.prescriptions(forPharmacy: "FB002", issuedIn: .england).map(\.item) == [items[0]])
    #expect(try await ward.store.prescriptions(forPharmacy: "FA001", issuedIn: .england).count == 2)
    for item in items.prefix(2) {
      #expect(try await ward.run(CancelItem(item, reason: "allergy")).resources.last?.type == "Communication")
    }
    let statuses = try await ward.store.prescription(issuing.number, .electronic).map { ($0.id, $0.resource.status) }
    #expect(items.map { item in statuses.first { $0.0 == item }?.1 } == [.stopped, .cancelled, .active])
    #expect(try await ward.refusal(of: RecordDispense(items[0], by: "FB002")).code == .invalidTransition)
    #expect(try await ward.store.check().faults == [])
    let topics = ward.rows("r/Communication/").compactMap { $0.json?["topic"]?.code(in: Vocabulary.topic) }
    #expect(topics.sorted() == ["cancel-item", "cancel-item", "issue-prescription"])
    let pair = try await ward.run(ward.prescribing(Ward.item, Ward.item, for: call)).resources
    try await ward.run(CancelItem(pair[0].id, reason: "wrong dose"))
    #expect(
      try await ward.run(CancelPrescription(pair[0].id, reason: "not needed")).resources.map(\.id) == [pair[1].id])
  }

  @Test("What belongs to an encounter that was entered in error is marked, stopped or named")
  func enteredInError() async throws {
    let patient = try await ward.register()
    let call = try await ward.call(of: patient)
    var parts = [try await ward.run(RecordAllergy(nuts, of: patient, in: call))]
    parts += try await ward.run(RecordTriage(call, R4.QuestionnaireResponse([("Awake?", "yes")]))).made.values
    for (type, nation) in [("Observation", Nation.england), ("Condition", .wales)] {
      let finding: JSONValue = [
        "resourceType": .string(type), "subject": .patient(patient), "encounter": .reference("Encounter", call),
      ]
      parts += try await ward.run(SaveResources(at: nation, [.init(finding)])).resources
    }
    let items = try await ward.run(ward.prescribing(Ward.item, Ward.item, for: call)).resources
    try await ward.run(RecordDispense(items[0].id, by: "FA001"))
    let message = try #require(
      try await ward.run(CloseEncounter(call, outcome: Ward.triage, message: .send(to: ["A83008"]))).made["message"])
    let (marking, id) = (MarkEnteredInError(call, reason: "wrong patient"), Identifier.random())
    ward.keyspace(.wales).intercept { if case .write = $0 { .refused } else { .normal } }
    #expect(try await ward.perform(marking, id: id).codes == [.alertChanged, .notWithdrawn, .notMarked])
    #expect(try await ward.store.check().faults.map(\.rule) == [17])
    ward.keyspace(.wales).intercept(nil)
    #expect(try await ward.perform(marking, id: id).codes == [.alertChanged, .notWithdrawn])
    var revived = try await ward.body(parts[0])
    revived.setMember("verificationStatus", to: nil)
    #expect(try await ward.refusal(of: ReviseFinding(parts[0].id, to: revived)).path == "AllergyIntolerance.encounter")
    for part in parts { #expect(try await ward.body(part).isEnteredInError, "\(part)") }
    #expect(try await [ward.body(items[1])["status"], ward.body(message)["status"]] == ["cancelled", "stopped"])
    #expect(try await warned(ward.call(of: patient)) == [])
    #expect(try await ward.store.check().faults == [])
  }

  @Test("An unmerged record with the patient's number counts, unless it is a twin's")
  func sameNumber() async throws {
    func person(_ given: String, isVerified: Bool) -> R4.Patient {
      R4.Patient(number("9434765919"), isVerified: isVerified, Demographics(given: given, birthDate: "1980-02-03"))
    }
    let first = try await ward.run(RegisterPatient(at: .wales, person("Anna", isVerified: true).with(.dead))).id
    let allergy = try await ward.run(RecordAllergy(sameCode, of: first))
    let opening = OpenEncounter(
      at: Ward.service111, for: .new(person("Anna", isVerified: false)), R4.Encounter(.virtual))
    let opened = try await ward.perform(opening)
    #expect(opened.codes == [.sharedNumber, .deceased])
    #expect(
      try await warned(opened.result.encounter.id) == [
        "allergy-to-item \(allergy.reference)", "deceased Patient/\(first)",
      ])
    let twin = try await ward.openCall(of: .new(person("Beth", isVerified: false))).encounter.id
    #expect(try await ward.perform(ward.prescribing(for: twin)).codes == [.possibleAllergy, .sameMedicine])
  }

  @Test("The record of an unknown caller counts, though a link to another nation has left it unmerged")
  func unmergedCaller() async throws {
    let opened = try await ward.openCall()
    let allergy = try await ward.run(RecordAllergy(nuts, of: opened.patient))
    #expect(try await ward.perform(LinkPatient(ward.register(.wales), to: opened.encounter.id)).codes == [.notMerged])
    #expect(try await warned(opened.encounter.id) == ["allergy \(allergy.reference)"])
  }

  @Test("An allergy names its substance, and its words count more than a code for none")
  func substance() async throws {
    let patient = try await ward.register()
    let none = Coding(system: "http://snomed.info/sct", code: "409137002")
    #expect(
      R4.AllergyIntolerance(to: none, text: "aspirin").isActive
        && !R4.AllergyIntolerance(to: none, text: "NKDA").isActive)
    let made = try await ward.run(RecordAllergy(nuts, of: patient))
    var bare = try await ward.body(made)
    bare.setMember("code", to: nil)
    #expect(try await ward.refusal(of: ReviseFinding(made.id, to: bare)).path == "AllergyIntolerance.code")
    #expect(
      try await ward.refusal(of: RecordAllergy(R4.AllergyIntolerance(to: nil), of: patient)).path
        == "AllergyIntolerance.code")
  }
}
