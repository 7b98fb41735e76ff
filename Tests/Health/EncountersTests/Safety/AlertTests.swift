import QuartetBase
import QuartetJSON
import QuartetModel
import QuartetTesting
import Testing

@testable import QuartetEncounters

@Suite("A death or restriction is not lost, and old evidence is not taken for fresh")
struct AlertTests {
  private let ward = Ward()
  private let nobody = R4.Patient(unknown: nil)

  @Test("An amendment keeps an alert that it leaves out, and ends one that it denies")
  func amendment() async throws {
    let patient = try await ward.run(RegisterPatient(at: .england, nobody.with(.dead).with(.restricted))).id
    #expect(
      try await ward.perform(ward.amending(patient, to: nobody.with(["gender": "male"]))).codes == [
        .alertChanged, .alertChanged,
      ])
    #expect(try await ward.alerts(patient) == [.deceased, .restricted])
    try await ward.run(ward.amending(patient, to: nobody.with(["deceasedBoolean": false])))
    #expect(try await ward.alerts(patient) == [.restricted])
    try await ward.run(ward.amending(patient, to: nobody.with(["meta": ["security": [["code": "N"]]]])))
    #expect(try await ward.alerts(patient) == [])
  }

  @Test(
    "An alert that is recorded half way through a merge between nations stops that merge",
    arguments: [JSONValue.dead, .restricted])
  func duringMerge(alert: JSONValue) async throws {
    let (old, new) = (try await ward.register(.wales), try await ward.register())
    let request = ward.request()
    #expect(try await !ward.dying(after: 2) { try await $0.merge(MergePatients(old, into: new), as: request) })
    try await ward.run(ward.amending(old, to: nobody.with(alert)))
    let refusal = await #expect(throws: EncounterError.self) {
      try await ward.store.merge(MergePatients(old, into: new), as: request)
    }
    #expect(refusal?.code == .conflict)
    let again = ward.request()
    for _ in 0..<2 {
      #expect(try await ward.store.merge(MergePatients(old, into: new), as: again).codes == [.alertChanged])
    }
    #expect(try await ward.alerts(new) == nobody.with(alert).alerts)
  }

  @Test("An order that is decided again sees the death that a merge has brought meanwhile")
  func decidedAgain() async throws {
    let (dead, living) = (try await ward.register(.scotland, with: .dead), try await ward.register())
    let call = try await ward.openCall(at: Ward.welsh, of: .patient(living)).encounter.id
    ward.keyspace(.wales).intercept { [ward] asked in
      guard case .write = asked else { return .normal }
      ward.keyspace(.wales).intercept(nil)
      _ = try? await ward.run(LinkPatient(dead, to: call, reason: "wrong patient"))
      _ = try? await ward.store.merge(MergePatients(dead, into: living), as: ward.request())
      return .normal
    }
    let refusal = await #expect(throws: EncounterError.self) { try await ward.run(ward.prescribing(for: call)) }
    #expect(refusal?.code == .deceased)
  }

  @Test("The checker notes an alert that was left on a merged record, and an import leaves none there")
  func leftBehind() async throws {
    let (old, new) = (try await ward.register(with: .dead), try await ward.register())
    try await ward.run(MergePatients(old, into: new))
    var adding = StoreResources(at: .england, [])
    adding.additions = [AdditionalPatientDetails(to: old, nobody.with(.restricted).json, from: "feed")]
    try await ward.run(adding)
    #expect(try await ward.store.read(R4.Patient.self, new).resource.alerts == [.deceased, .restricted])
    try await ward.run(ward.amending(new, to: nobody.with(["deceasedBoolean": false])))
    #expect(try await ward.store.check().faults == [])
    try await ward.run(ward.amending(new, to: nobody))
    #expect(try await ward.store.check().faults.map(\.rule) == [18])
  }

  @Test("Alerts for a nation that takes no write apply to the call at once, and reach the record later")
  func keptWithCall() async throws {
    let known = R4.Patient(
      try PatientNumber("9434765919"), isVerified: true, Demographics(given: "Ada", birthDate: "1961-04-02"))
    let patient = try await ward.run(RegisterPatient(at: .wales, known)).id
    ward.keyspace(.wales).intercept { if case .write = $0 { .refused } else { .normal } }
    let taking = TakeCall(
      at: service(.england, "X26"), about: known.with(.dead).with(.restricted), R4.Encounter(.virtual))
    let taken = try await ward.store.perform(taking, as: ward.request())
    let subject: Access.Subject = .encounter(taken.result.encounter.id, near: .england)
    #expect(taken.result.patient == patient && taken.warnings.map(\.code).contains(.notUpdated))
    #expect(
      await ward.store.context.within(.seconds(600)).restrictions(of: [subject])[subject] == .restricted(by: [patient]))
    #expect(try await ward.refusal(of: ward.prescribing(for: taken.result.encounter.id)).code == .deceased)

    ward.keyspace(.wales).intercept(nil)
    for copied in [1, 0] {
      #expect(
        await ward.store.context.allowingEachRead(.seconds(600)).copyPendingDetails(
          in: .england, by: ward.request().agent
        ).copied
          == copied)
    }
    #expect(try await ward.store.read(R4.Patient.self, patient).resource.alerts == [.deceased, .restricted])
    #expect(try await ward.encounter(taken.result.encounter.id).statedAlerts == [])
    #expect(try await ward.store.check().faults == [])
  }

  @Test(
    "A link carries the alert of an unknown caller to the patient",
    arguments: [Nation.england, .wales])
  func link(home: Nation) async throws {
    let opened = try await ward.openCall(of: .new(nobody.with(.dead)))
    let patient = try await ward.register(home, "9434765919")
    #expect(try await ward.perform(LinkPatient(patient, to: opened.encounter.id)).codes.contains(.deceased))
    #expect(try await ward.alerts(patient) == [.deceased])
  }

  @Test("A record from a node without a majority gives unchecked and unheard")
  func staleEvidence() async throws {
    let patient = try await ward.register(.wales)
    let (call, slot) = (try await ward.call(of: patient), try await ward.slot())
    let desk = ward.desk(withoutMajority: .wales)
    try await ward.run(ward.amending(patient, to: nobody.with(.dead)))
    func isUnchecked(_ work: some EncounterOperation) async throws -> Bool {
      try await desk.perform(work, as: ward.request()).warnings.contains {
        $0.code == .unchecked && $0.about == ["Patient/\(patient)"]
      }
    }
    #expect(try await isUnchecked(ward.prescribing(for: call)))
    #expect(try await isUnchecked(BookAppointment(slot, for: call)))
    let opening = OpenEncounter(at: Ward.service111, for: .patient(patient), R4.Encounter(.virtual))
    let opened = try await desk.perform(opening, as: ward.request())
    #expect(opened.result.repeatCaller.unheard == [.wales] && opened.codes == [.unheard, .unchecked])
  }

  @Test("An order for a patient whose record is missing is unchecked")
  func missingRecord() async throws {
    let encounter: JSONValue = [
      "resourceType": "Encounter", "id": "e1", "status": "in-progress", "subject": ["reference": "Patient/gone"],
    ]
    let call = try await ward.run(StoreResources(at: .england, [encounter])).resources[0].id
    #expect(
      try await ward.perform(ward.prescribing(for: call)).warnings.contains {
        $0.code == .unchecked && $0.about == ["Patient/gone"]
      })
  }

  @Test("A booking that moves to another nation warns of a death")
  func rebooking() async throws {
    let patient = try await ward.register()
    let booking = try await ward.run(BookAppointment(ward.slot(), for: nil, patient: patient)).id
    try await ward.run(ward.amending(patient, to: nobody.with(.dead)))
    let move = RebookAppointment(booking, to: try await ward.slot(.wales), reason: "nearer")
    #expect(try await ward.store.rebook(move, as: ward.request()).codes == [.deceased])
  }

  @Test("A remembered row of another history does not pass for the one with the same revision")
  func otherHistory() async throws {
    let ward = ward
    let other = Ward()
    let (registering, opening) = (Identifier.random(), Identifier.random())
    var ids: (patient: ResourceID, slot: ResourceID)?
    for (history, members) in [(ward, ["gender": "male"] as JSONValue), (other, .dead)] {
      let patient = try await history.perform(RegisterPatient(at: .england, nobody), id: registering).result.id
      let times = [SlotTimes(Ward.morning, Ward.morning.hours(1))]
      let publishing = PublishSlots(at: .england, of: .new(R4.Schedule(dosService: "2", "Clinic")), times)
      ids = (patient, try await history.perform(publishing, id: opening).result.resources[1].id)
      try await history.run(history.amending(patient, to: nobody.with(members)))
    }
    let (patient, slot) = try #require(ids)
    #expect(ward.rows("r/Patient/").map(\.modRevision) == other.rows("r/Patient/").map(\.modRevision))
    let desk = other.store
    for key in [Keys.head("Patient", patient), Keys.body("Patient", patient)] {
      let address = RowAddress(.england, key)
      desk.context.recent.remember(try #require(ward.store.context.recent.row(address)), at: address)
    }
    let refusal = await #expect(throws: EncounterError.self) {
      try await desk.perform(BookAppointment(slot, for: nil, patient: patient), as: ward.request())
    }
    #expect(refusal?.code == .deceased)
  }

  @Test("Registering and matching tell twins apart by the rule of the import")
  func twins() async throws {
    func twin(_ given: String, _ gender: String, isVerified: Bool = true) -> R4.Patient {
      let details = Demographics(
        given: given, family: "Quill", birthDate: "1980-02-03", gender: gender, postcode: "ZZ99 1ZZ")
      return R4.Patient(number("9434765919"), isVerified: isVerified, details)
    }
    let sister = try await ward.run(RegisterPatient(at: .wales, twin("Tamsin", "female"))).id
    #expect(
      try await ward.refusal(of: RegisterPatient(at: .england, twin("Bertram", "male"))).message.contains(
        "given name and gender"))
    #expect(
      try await ward.refusal(of: RegisterPatient(at: .england, twin("Tamsin", "female"))).message.contains(
        "use that one"))
    let asked = try await ward.store.match(twin("Bertram", "male")).patients
    #expect(
      asked.map(\.patient) == [sister] && !asked[0].isSamePerson && asked[0].differences == ["given name", "gender"])
    #expect(
      try await ward.store.match(R4.Patient(number("9434765919"), isVerified: true)).patients.map(\.isSamePerson) == [
        true
      ])
    let shared = try await ward.perform(RegisterPatient(at: .england, twin("Bertram", "male", isVerified: false)))
    #expect(shared.codes == [.sharedNumber] && shared.warnings[0].message.contains("another person's"))
  }

  @Test("Twins are told apart by a name that is one text")
  func namesInText() {
    func differ(_ one: JSONValue, _ other: JSONValue) -> Bool {
      let identities = [one, other].map { PersonIdentity(patient: nobody.with(["name": [$0]]).json) }
      return identities[0].contradictions(with: identities[1]) == [.givenName]
    }
    let anna: JSONValue = ["given": ["Anna"], "family": "Smith"]
    #expect(differ(anna, ["text": "Beth Smith"]) && differ(["text": "Anna Smith"], ["text": "SMITH, Beth"]))
    for text in ["Miss Anna Smith", "SMITH, Anna", "Smith Anna", "Mrs Smith", "A Smith", "Unknown female"] {
      #expect(!differ(anna, ["text": .string(text)]), "\(text)")
    }
  }

  @Test("A label of a supplier's own system ends no restriction")
  func foreignLabel() async throws {
    let patient = try await ward.register(with: .restricted)
    try await ward.run(
      ward.amending(patient, to: nobody.with(["meta": ["security": [["system": "urn:ours", "code": "N"]]]])))
    #expect(try await ward.alerts(patient) == [.restricted])
  }
}
