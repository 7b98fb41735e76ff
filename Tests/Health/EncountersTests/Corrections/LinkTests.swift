import QuartetBase
import QuartetClient
import QuartetJSON
import QuartetModel
import QuartetTesting
import Testing

@testable import QuartetEncounters

@Suite("A link writes down who owns what")
struct LinkTests {
  let ward = Ward()

  /// Creates a call on the wrong patient's record, with a prescription item, a booking in Wales and an allergy.
  private func mistake() async throws -> (link: LinkPatient, wrong: ResourceID, parts: [VersionedID]) {
    let (wrong, right) = (
      try await ward.register(.england, "9990000018"), try await ward.register(.wales, "9990000026")
    )
    let call = try await ward.call(of: wrong)
    let parts = [
      try await ward.run(ward.prescribing(for: call)).resources[0],
      try await ward.run(BookAppointment(ward.slot(.wales), for: call)),
      try await ward.run(RecordAllergy(Ward.allergy, of: wrong, in: call)),
    ]
    return (LinkPatient(right, to: call, reason: "a namesake"), wrong, parts)
  }

  private func corrections(in call: ResourceID) async throws -> [JSONValue] {
    try await ward.store.everything(of: call).map(\.json).filter { $0["topic"]?.codes == ["correct-patient"] }
  }

  @Test("It needs a reason, and resumes wherever it has died", arguments: 1...7)
  func resumes(commits: Int) async throws {
    let (link, wrong, parts) = try await mistake()
    #expect(try await ward.refusal(of: LinkPatient(link.patient, to: link.encounter, reason: " ")).code == .conflict)
    let request = ward.request()
    _ = try await ward.dying(after: commits) { try await $0.perform(link, as: request) }
    #expect(try await (ward.allergyCount(of: link.patient), ward.allergyCount(of: wrong)) == (1, 0))
    #expect(try await ward.store.perform(link, as: request).codes.contains(.allergyToItem))
    for part in parts { #expect(try await ward.owner(part) == link.patient) }
    let recipients = try await corrections(in: link.encounter).compactMap {
      $0["recipient"]?[0]?["identifier"]?["value"]?.string
    }
    #expect(recipients.sorted() == ["2000099999", "FA001"])
    #expect(try await ward.store.check().faults.isEmpty)
  }

  @Test("What a call handler may not change, the pharmacy and the clinic finish")
  func roles() async throws {
    let (link, wrong, parts) = try await mistake()
    let linked = try await ward.perform(link, role: "call-handling")
    #expect(Set(linked.named(by: .notMoved)) == Set(parts.prefix(2).map(\.reference)))
    #expect(try await ward.owner(parts[0]) == wrong)
    #expect(try await ward.store.check().faults.map(\.rule) == [18, 18])
    #expect(try await ward.store.unfinishedLinks() == [link.encounter])
    #expect(try await ward.store.orders(parts[0].type, [parts[0].id]).first?.patient?.id == link.patient)
    let given = try await ward.perform(RecordDispense(parts[0].id, by: "FA001"), role: "prescribing")
    #expect(given.codes == [.relinked, .allergyToItem])
    #expect(try await ward.perform(MarkAttendance(parts[1].id, .arrived), role: "booking").codes == [.relinked])
    for part in parts + given.result.resources { #expect(try await ward.owner(part) == link.patient) }
    #expect(try await corrections(in: link.encounter).count == 2)
    #expect(try await ward.store.unfinishedLinks().isEmpty)
  }

  @Test("The repair keeps a partly dispensed item with its pharmacy")
  func repair() async throws {
    let (link, _, parts) = try await mistake()
    try await ward.run(RecordDispense(parts[0].id, by: "FA001", isWhole: false))
    try await ward.perform(link, role: "call-handling")
    #expect(try await ward.perform(FinishLink(of: link.encounter), role: "records").result.resources.count == 3)
    #expect(try await ward.store.check().faults.isEmpty)
    #expect(try await ward.refusal(of: RecordDispense(parts[0].id, by: "FA002")).rule == 16)
  }

  @Test("A second link takes the first one's merge back, and the stranger keeps what is hers")
  func takingBack() async throws {
    let stranger = try await ward.register(.england, "9990000018", with: .restricted)
    let right = try await ward.register(.england, "9990000026")
    try await ward.run(RecordAllergy(Ward.allergy, of: stranger), at: Ward.morning.hours(-9))
    let opened = try await ward.openCall(of: .new(R4.Patient(unknown: nil).with(.dead)))
    try await ward.run(RecordAllergy(Ward.allergy, of: opened.patient))
    try await ward.run(LinkPatient(stranger, to: opened.encounter.id))
    let loose = try await ward.run(RecordAllergy(Ward.allergy, of: stranger))
    #expect(try await (ward.allergyCount(of: stranger), ward.alerts(stranger)) == (3, [.deceased, .restricted]))
    let linked = try await ward.perform(LinkPatient(right, to: opened.encounter.id, reason: "misheard"))
    #expect(linked.named(by: .notMoved) == [loose.reference])
    #expect(try await (ward.allergyCount(of: stranger), ward.alerts(stranger)) == (2, [.restricted]))
    #expect(try await (ward.allergyCount(of: right), ward.alerts(right)) == (1, [.deceased]))
    try await ward.run(LinkPatient(opened.patient, to: opened.encounter.id, reason: "neither"))
    #expect(try await (ward.allergyCount(of: right), ward.alerts(right)) == (0, []))
    #expect(try await ward.store.check().faults.isEmpty)
  }

  @Test("The stranger's practice is not told of a closed call")
  func closed() async throws {
    let (link, _, _) = try await mistake()
    let closed = try await ward.run(
      CloseEncounter(link.encounter, outcome: Ward.triage, message: .send(to: ["A83008"])))
    let message = try #require(closed.made["message"])
    #expect(try await ward.perform(link).named(by: .notMoved).contains(message.reference))
    #expect(try await ward.body(message)["status"] == "stopped")
  }

  @Test(
    "A record that describes somebody else stays unmerged, and its allergy is a possible one",
    arguments: [nil, "her child"])
  func somebodyElse(reason: String?) async throws {
    let child = try await ward.register(with: RelatedRecordTests.person("Tom", born: "2020-01-20", number: nil).json)
    let opened = try await ward.openCall(of: .new(RelatedRecordTests.person()))
    let allergy = try await ward.run(RecordAllergy(Ward.allergy, of: opened.patient))
    let linked = try await ward.perform(LinkPatient(child, to: opened.encounter.id, reason: reason))
    #expect(linked.named(by: .notMoved) == [allergy.reference])
    #expect(try await ward.alerts(opened.patient).isEmpty)
    #expect(try await ward.perform(ward.prescribing(for: opened.encounter.id)).codes == [.possibleAllergy])
    #expect(try await ward.allergyCount(of: child) == 0)
  }

  @Test("What the wrong call has changed in the stranger's record is named")
  func changedOnStranger() async throws {
    let (wrong, right) = (try await ward.register(.england, "9990000018"), try await ward.register())
    let allergy = try await ward.run(RecordAllergy(Ward.allergy, of: wrong))
    _ = try await ward.run(RecordAllergy(Ward.allergy, of: wrong))
    let later = Ward.morning.hours(5)
    let opening = OpenEncounter(at: Ward.service111, for: .patient(wrong), R4.Encounter(.virtual))
    let call = try await ward.run(opening, at: later).encounter.id
    try await ward.run(EndAllergy(allergy.id, as: .refuted, reason: "the caller denies it"), at: later)
    let record = try await ward.store.read(R4.Patient.self, wrong).resource
    try await ward.run(ward.amending(wrong, to: record.with(.dead)), at: later)
    let linked = try await ward.store.perform(
      LinkPatient(right, to: call, reason: "a namesake"), as: ward.request(at: later))
    #expect(linked.named(by: .notMoved) == ["Patient/\(wrong)", allergy.reference])
  }

  @Test("A repeat names again what has left the store in the stranger's name")
  func repeated() async throws {
    let (link, _, parts) = try await mistake()
    try await ward.run(RecordDispense(parts[0].id, by: "FA001"))
    try await ward.run(CloseEncounter(link.encounter, outcome: Ward.triage, message: .send(to: ["A83008"])))
    let id = Identifier.random()
    let first = try await ward.perform(link, id: id).named(by: .notMoved)
    #expect(first.count == 2)
    #expect(try await ward.perform(link, id: id).named(by: .notMoved) == first)
  }

  @Test("An import keeps the caller's record related, and a partly dispensed item with its pharmacy")
  func imported() async throws {
    let desks = ShiftDesks()
    let ward = desks.ward
    let patient = try await ward.register(.wales, with: RelatedRecordTests.person().json)
    let opened = try await ward.openCall(of: .new(RelatedRecordTests.person("Ann", born: "1990-01-01", number: nil)))
    try await ward.run(RecordAllergy(Ward.allergy, of: opened.patient))
    try await ward.run(LinkPatient(patient, to: opened.encounter.id))
    let item = try await ward.run(ward.prescribing(for: opened.encounter.id)).resources[0].id
    try await ward.run(RecordDispense(item, by: "FA002", isWhole: false))
    let copy = try await desks.exportedAndImported().ward
    #expect(try await copy.refusal(of: RecordDispense(item, by: "FA001")).rule == 16)
    #expect(try await copy.perform(RecordDispense(item, by: "FA002")).codes.contains(.possibleAllergy))
  }

  @Test("A crew is told of another patient, and readers see the right one on a dispense")
  func crewAndDispense() async throws {
    let (call, task) = try await ward.openIncident()
    try await ward.dispatch(unit("A1"), to: task)
    let item = try await ward.run(ward.prescribing(for: call)).resources[0].id
    let dispense = try await ward.run(RecordDispense(item, by: "FA001")).resources[1]
    let right = try await ward.register(.wales, "9990000026")
    let linked = try await ward.perform(LinkPatient(right, to: call, reason: "named"), role: "call-handling")
    #expect(linked.named(by: .tellCrew) == ["Task/\(task)"])
    let stored = try await ward.store.context.within(.seconds(600)).current([(dispense.type, dispense.id)])
    let shown = await ward.store.context.within(.seconds(600)).correctingOrders(in: stored).versions
    #expect([stored, shown].map { PatientReference(in: $0[0].json)?.record == right } == [false, true])
  }
}
