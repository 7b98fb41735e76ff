import QuartetBase
import QuartetClient
import QuartetJSON
import QuartetModel
import QuartetTesting
import Testing

@testable import QuartetEncounters

@Suite("An operation considers the whole call")
struct WholeCallTests {
  let ward = Ward()

  private func ambulance(
    _ call: ResourceID, _ code: String, at place: R4.Location = .unstated, need: String = "ambulance",
    from service: Service = Ward.ambulance
  ) -> RequestAmbulance {
    RequestAmbulance(for: call, from: service, priority(.england, code), at: place, need: need)
  }

  private func place(_ task: ResourceID) async throws -> String? {
    try await ward.store.places(of: [task], in: task.home!)[task]
  }

  @Test("An address and a higher priority reach every task, and an empty address erases nothing")
  func spreading() async throws {
    let (call, first) = try await ward.openIncident("C3")
    let second = try #require(try await ward.run(ambulance(call, "C4", need: "rescue", from: Ward.welsh)).task)
    let callback = try #require(
      try await ward.run(RequestCallback(for: call, by: Ward.service111, Priority(.routine))).task)
    #expect(try await (place(second), ward.task(first).priorityCode) == ("by the bandstand", "C3"))
    try await ward.run(AmendEncounter(call, scene: .safe))
    #expect(try await ward.perform(AmendEncounter(call, location: R4.Location("71 Mill Lane"))).codes.isEmpty)
    #expect(try await ward.encounter(call).scene == nil)
    let raised = try await ward.perform(
      UpgradePriority(of: first, to: priority(.england, "C2"), reason: "worse"), role: "dispatch")
    #expect(raised.named(by: .notUpdated) == ["Task/\(callback)"])
    try await ward.run(ambulance(call, "C1"))
    for task in [first, second, callback] { #expect(try await ward.task(task).priorityCode == "C1") }
    #expect(try await [place(first), place(second)] == ["71 Mill Lane", "71 Mill Lane"])
    ward.silence(.wales)
    #expect(
      try await ward.perform(AmendEncounter(call, note: "key under the mat")).named(by: .notUpdated) == [
        "Task/\(second)"
      ])
  }

  @Test("A feed reports an amendment, and the call keeps its place")
  func feed() async throws {
    let (call, task) = try await ward.openIncident()
    _ = try await ward.openIncident(on: Ward.morning.minutes(1))
    var updates = ward.store.dispatchFeed(of: Ward.ambulance).makeAsyncIterator()
    let before = try await updates.next()
    try await ward.run(
      AmendEncounter(call, complaint: "not breathing", scene: .danger("a dog")), at: Ward.morning.minutes(2))
    let after = try await updates.next()
    #expect(after?.changed.map(\.task) == [task] && after?.items == before?.items)
    try await ward.run(AmendEncounter(call, complaint: " ", location: R4.Location(""), note: "rang again"))
    let stored = try await ward.encounter(call)
    #expect(
      stored.json.complaint == "not breathing" && stored.scene == .danger("a dog")
        && stored.notes.map(\.text) == ["rang again"])
  }

  @Test("A duplicate raises the call that is kept, and its orders are named")
  func duplicate() async throws {
    let (kept, second) = (try await ward.openIncident("C3"), try await ward.openIncident("C1"))
    let booking = try await ward.run(BookAppointment(ward.slot(.wales), for: second.encounter))
    try await ward.run(StandDown(second.task, reason: "duplicate"))
    let done = try await ward.perform(
      CancelEncounter(second.encounter, reason: "same", duplicateOf: kept.encounter), role: "dispatch")
    #expect(try await ward.task(kept.task).priorityCode == "C1")
    #expect(done.named(by: .orderStands) == [booking.reference])
  }

  @Test("A start is stored as given, or refused", arguments: [(1, true), (-13, true), (-2, false)] as [(Int64, Bool)])
  func clock(hours: Int64, isRefused: Bool) async throws {
    var request = ambulance(try await ward.openCall().encounter.id, "C1", at: R4.Location("here"))
    request.clockStart = Ward.morning.hours(hours)
    guard !isRefused else { return #expect(try await ward.refusal(of: request).path == "clockStart") }
    #expect(try await ward.task(ward.run(request).task!).clockStart == request.clockStart)
  }

  @Test("Each unit clears for itself", arguments: [true, false])
  func units(isRejected: Bool) async throws {
    let task = try await ward.openIncident().task
    try await ward.dispatch(unit("R1"), to: task)
    for callsign in ["A1", "A2"] {
      try await ward.run(AllocateUnit(unit(callsign), to: task, as: .support, lease: nil))
    }
    try await ward.run(UpdateUnitStatus(unit("A2"), on: task, .conveying))
    let left =
      try await isRejected
      ? ward.perform(RejectTask(task, reason: "diverted", unit: nil, lease: 1))
      : ward.perform(UpdateUnitStatus(unit("R1"), on: task, .clear))
    #expect(try await (left.codes, ward.task(task).lead, ward.store.task(of: unit("R1"))) == ([.leadPassed], "A2", nil))
    #expect(
      try await ward.perform(UpdateUnitStatus(unit("A2"), on: task, .clear)).codes == [.patientOnBoard, .leadPassed])
    #expect(try await ward.perform(UpdateUnitStatus(unit("A1"), on: task, .clear)).codes.isEmpty)
    #expect(try await ward.task(task).status == .completed)
    let unreached = try await ward.openIncident().task
    try await ward.dispatch(unit("A1"), to: unreached)
    #expect(try await ward.perform(UpdateUnitStatus(unit("A1"), on: unreached, .clear)).codes == [.notReached])
    #expect(try await ward.store.check().faults.isEmpty)
  }

  @Test("A reopened call counts once")
  func reopening() async throws {
    var opened = try await ward.openCall()
    for _ in 0..<3 {
      try await ward.run(CancelEncounter(opened.encounter.id, reason: "cut off"))
      opened = try await ward.run(ReopenEncounter(opened.encounter.id))
      #expect(opened.repeatCaller.earlier.isEmpty)
    }
  }

  @Test("Dangers add up, and outlast the task and the encounter with the address")
  func lasting() async throws {
    let (call, first) = try await ward.openIncident()
    for danger in ["a knife", "a dog", "a knife"] { try await ward.run(AmendEncounter(call, scene: .danger(danger))) }
    try await ward.run(StandDown(first, reason: "not needed"))
    try await ward.run(CancelEncounter(call, reason: "hung up"))
    let next = try await ward.run(ReopenEncounter(call)).encounter.id
    let task = try #require(try await ward.run(ambulance(next, "C2", from: Ward.welsh)).task)
    #expect(try await place(task) == "UNSAFE SCENE (a knife; a dog): by the bandstand")
    let lease = try await ward.run(ClaimTask(task, holder: "desk 1")).lease
    #expect(
      try await ward.perform(AllocateUnit(unit("W1", of: Ward.welsh), to: task, lease: lease)).codes == [.unsafeScene])
    #expect(try await ward.perform(AmendEncounter(next, scene: .safe)).codes == [.tellCrew])
    #expect(try await place(task) == "by the bandstand")
  }

  @Test("An address that says less, or is from an older form, erases nothing")
  func lesserAddress() async throws {
    let (call, task) = try await ward.openIncident()
    let postcode = R4.Location.unstated.with(["address": ["postalCode": "ZZ99 1ZZ"]])
    #expect(
      try await ward.perform(AmendEncounter(call, location: postcode, scene: .danger("ice"))).codes == [.incomplete])
    try await ward.run(ambulance(call, "C2", at: R4.Location("by the bandstand"), need: "car"))
    var form = ward.request(at: Ward.morning.minutes(-40))
    form.isFromPaper = true
    let late = try await ward.store.perform(AmendEncounter(call, location: R4.Location("old"), scene: .safe), as: form)
    #expect(late.codes == [.olderVersion, .olderVersion])
    #expect(try await place(task) == "UNSAFE SCENE (ice): by the bandstand, ZZ99 1ZZ")
  }

  @Test("A duplicate passes its danger on, and what else the kept call lacks is named")
  func duplicateFacts() async throws {
    let (kept, second) = (try await ward.openIncident(), try await ward.openCall())
    try await ward.run(AmendEncounter(second.encounter.id, location: R4.Location("the pier"), scene: .danger("ice")))
    let allergy = try await ward.run(RecordAllergy(Ward.allergy, of: second.patient))
    let done = try await ward.perform(CancelEncounter(second.encounter.id, reason: "same", duplicateOf: kept.encounter))
    #expect(done.named(by: .notMoved) == [second.encounter.reference, "Patient/\(second.patient)", allergy.reference])
    #expect(try await ward.task(kept.task).danger == .danger("ice"))
    let notes = try await ward.store.read(R4.Encounter.self, kept.encounter).resource.notes
    #expect(notes.count == 1 && notes[0].text.contains("the pier"))
    #expect(
      try await ward.perform(ward.prescribing(for: kept.encounter)).named(by: .possibleAllergy).first
        == allergy.reference)
    let about = try await ward.refusal(of: AmendEncounter(second.encounter.id, note: "rang again")).about
    let reopened = try await ward.perform(ReopenEncounter(second.encounter.id))
    #expect(
      [about.last, reopened.named(by: .wasDuplicate).last] == Array(repeating: "Encounter/\(kept.encounter)", count: 2))
  }

  @Test("A duplicate's callback is named, and a repeat of the cancellation writes nothing")
  func duplicateCallback() async throws {
    let (kept, second) = (try await ward.openIncident(), try await ward.openIncident())
    let callback = try await ward.run(RequestCallback(for: second.encounter, by: Ward.service111, Priority(.routine)))
    try await ward.run(CancelCallback(#require(callback.task), reason: "duplicate"))
    try await ward.run(StandDown(second.task, reason: "duplicate"))
    let (cancelling, id) = (
      CancelEncounter(second.encounter, reason: "same", duplicateOf: kept.encounter), Identifier.random()
    )
    #expect(try await ward.perform(cancelling, id: id).named(by: .belowTriage) == ["Encounter/\(kept.encounter)"])
    try await ward.run(AmendEncounter(kept.encounter, location: R4.Location("the pier")))
    let before = try await ward.encounter(kept.encounter)
    try await ward.perform(cancelling, id: id)
    #expect(try await ward.encounter(kept.encounter) == before)
  }

  @Test("A higher priority names the booking and the crew", arguments: [true, false])
  func raisedWithBooking(isUpgrade: Bool) async throws {
    let (call, task) = try await ward.openIncident("C3")
    let booking = try await ward.run(BookAppointment(ward.slot(.wales), for: call))
    try await ward.dispatch(unit("A1"), to: task)
    let warnings =
      try await isUpgrade
      ? ward.perform(UpgradePriority(of: task, to: priority(.england, "C1"), reason: "worse")).warnings
      : ward.perform(ambulance(call, "C1")).warnings
    #expect(Set(warnings.map(\.code)) == Set([.tellCrew, .orderStands] + (isUpgrade ? [] : [.alreadyAssigned])))
    #expect(warnings.last?.about == [booking.reference])
  }

  @Test("A paper form undoes no newer decision, but other changes do not stop it")
  func olderForm() async throws {
    let (call, task) = try await ward.openIncident("C3")
    let (live, patient) = (Ward.morning.minutes(40), try await ward.register())
    func refusal(_ work: some EncounterOperation) async -> EncounterError.Code? {
      var form = ward.request(at: Ward.morning.minutes(10))
      form.isFromPaper = true
      do { _ = try await ward.store.perform(work, as: form) } catch { return error.code }
      return nil
    }
    try await ward.run(SetDisposition(call, Ward.triage, priority: priority(.england, "C1")), at: live)
    try await ward.run(LinkPatient(ward.register(), to: call), at: live)
    #expect(await refusal(DowngradePriority(of: task, to: priority(.england, "C4"), reason: "form")) == .conflict)
    #expect(await refusal(StandDown(task, reason: "form")) == .conflict)
    #expect(await refusal(SetDisposition(call, Ward.triage, priority: Priority(.routine))) == .conflict)
    #expect(await refusal(LinkPatient(patient, to: call, reason: "form")) == .conflict)
    let other = try await ward.openIncident().task
    try await ward.run(ClaimTask(other, holder: "desk 1"), at: live)
    #expect(await refusal(StandDown(other, reason: "form")) == nil)
  }

  @Test("A second booking names the first")
  func bookedTwice() async throws {
    let call = try await ward.openCall().encounter.id
    let first = try await ward.run(BookAppointment(ward.slot(), for: call))
    #expect(
      try await ward.perform(BookAppointment(ward.slot(), for: call)).named(by: .orderStands) == [first.reference])
  }

  @Test("A supporting unit is diverted alone, each unit has its time, and the reference finds the task")
  func diverting() async throws {
    let task = try await ward.openIncident().task
    try await ward.dispatch(unit("R1"), to: task)
    for callsign in ["A1", "A2"] {
      try await ward.run(AllocateUnit(unit(callsign), to: task, as: .support, lease: nil))
    }
    try await ward.run(UpdateUnitStatus(unit("A2"), on: task, .conveying), at: Ward.morning.minutes(9))
    try await ward.run(RejectTask(task, reason: "diverted", unit: unit("A1")))
    #expect(
      try await ward.refusal(of: RejectTask(task, reason: "diverted", unit: unit("A2"))).code == .invalidTransition)
    #expect(try await ward.store.busyUnits(of: Ward.ambulance).map(\.since) == [Ward.morning.minutes(9), Ward.morning])
    #expect(
      try await ward.store.context.within(.seconds(600)).openTask(called: task.radioReference.lowercased()) == task)
  }
}
