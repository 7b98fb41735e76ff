import QuartetBase
import QuartetJSON
import Testing

@testable import QuartetEncounters

/// The contract's shifts cover the accepted requests. These are the refusals, and the cases that the shifts do not draw.
@Suite("Facts that are recorded late or corrected")
struct LateFactTests {
  private let ward = Ward()
  private let outcome = Coding(system: "urn:outcomes", code: "other")

  private func fromPaper<Work: EncounterOperation>(_ work: Work, at time: Instant) async throws(EncounterError)
    -> Performed<Work.Result>
  {
    var request = ward.request(at: time)
    request.isFromPaper = true
    return try await ward.store.perform(work, as: request)
  }

  @Test("A correction that cannot be true is refused")
  func impossibleCorrections() async throws {
    let call = try await ward.openCall().encounter.id
    func refusal(outcome: Coding? = nil, start: Instant? = nil, end: Instant? = nil, reason: String = "why")
      async throws -> EncounterError
    {
      let correction = AmendEncounter.Correction(call, reason: reason, outcome: outcome, start: start, end: end)
      return try await ward.refusal(of: correction, at: Ward.morning.hours(1))
    }
    #expect(try await refusal(outcome: outcome).code == .invalidTransition)
    #expect(try await refusal(end: Ward.morning).code == .invalidTransition)
    #expect(try await refusal(start: Ward.morning.hours(2)).path == "start")
    #expect(try await refusal(start: Ward.morning, reason: " ").path == "reason")
    #expect(try await refusal().code == .invalid)
    try await ward.run(CancelEncounter(call, reason: "hung up"), at: Ward.morning.minutes(10))
    #expect(try await refusal(outcome: outcome).code == .invalidTransition)
    #expect(try await refusal(start: Ward.morning.minutes(11)).path == "Encounter.period")
    #expect(try await refusal(end: Ward.morning.minutes(-1)).path == "Encounter.period")
  }

  @Test("A call that tells nobody gets no correction, and a correction that changes nothing stores nothing")
  func nothingToTell() async throws {
    let call = try await ward.openCall().encounter.id
    try await ward.run(CloseEncounter(call, outcome: Ward.triage, message: .suppressed(reason: "no practice")))
    let correction = AmendEncounter.Correction(call, reason: "why", outcome: outcome)
    let first = try await ward.perform(correction)
    #expect(first.result.made.isEmpty && first.warnings.isEmpty)
    #expect(try await ward.run(correction).encounter == first.result.encounter)
  }

  @Test("A corrected start moves the call out of the repeat caller's 96 hours")
  func repeatCaller() async throws {
    let patient = try await ward.register()
    let first = try await ward.openCall(of: .patient(patient)).encounter.id
    try await ward.openCall(of: .patient(patient))
    try await ward.run(AmendEncounter.Correction(first, reason: "from paper", start: Ward.morning.hours(-97)))
    #expect(try await ward.openCall(of: .patient(patient)).repeatCaller.answer == .no)
    #expect(try await ward.store.check().faults.isEmpty)
  }

  @Test("A corrected clinician replaces the clinician, and no other participant")
  func participants() async throws {
    let interpreter: JSONValue = ["type": [["text": "interpreter"]], "individual": ["display": "an interpreter"]]
    let stated = R4.Encounter(.virtual).with(["participant": [interpreter, ["individual": ["display": "wrong"]]]])
    let opening = OpenEncounter(at: Ward.service111, for: .new(R4.Patient(unknown: nil)), stated)
    let call = try await ward.run(opening).encounter.id
    try await ward.run(AmendEncounter.Correction(call, reason: "why", clinician: "right"))
    let names = try await ward.encounter(call).json.elements("participant").map { $0["individual"]?["display"] }
    #expect(names == ["an interpreter", "right"])
  }

  @Test("A supply is refused if it names an item, another patient or a future time")
  func impossibleSupplies() async throws {
    let (own, other) = (try await ward.register(.england, "9434765919"), try await ward.register(.wales, "9434765870"))
    let call = try await ward.call(of: own)
    let members: [(String, JSONValue)] = [
      ("authorizingPrescription", [["reference": "MedicationRequest/1"]]), ("subject", .patient(other)),
      ("whenHandedOver", .instant(Ward.morning.hours(1))), ("status", "preparation"),
      ("performer", [["actor": .organisation("FB002")]]), ("context", ["reference": "Encounter/other"]),
    ]
    let inhaler = R4.MedicationDispense(of: nil, text: "Salbutamol")
    for (name, value) in members {
      let supply = RecordDispense.Supply(inhaler.with(.object([JSONMember(name, value)])), by: "FA001", encounter: call)
      #expect(try await ward.refusal(of: supply).path == "supply.\(name)")
    }
    #expect(try await ward.refusal(of: RecordDispense.Supply(inhaler, by: "FA001")).path == "patient")
    let both = RecordDispense.Supply(inhaler, by: "FA001", encounter: call, patient: other)
    #expect(try await ward.refusal(of: both).path == "patient")
  }

  @Test("A supply counts when the same medicine is prescribed, and when an allergy is recorded, for seven days")
  func supplyCounts() async throws {
    let patient = try await ward.register()
    let concept = try #require(Ward.item.medicine)
    var supplies: [String] = []
    for days: Int64 in [6, 8] {
      let supply = R4.MedicationDispense(of: nil).with([
        "medicationCodeableConcept": concept, "whenHandedOver": .instant(Ward.now.hours(-24 * days)),
      ])
      supplies.append(
        try await ward.run(RecordDispense.Supply(supply, by: "FA001", patient: patient), at: Ward.now).reference)
    }
    let recorded = try await ward.perform(RecordAllergy(R4.AllergyIntolerance(to: nil, text: "nuts"), of: patient))
    #expect(recorded.warnings.map(\.about) == [[supplies[0]]])
    let issued = try await ward.perform(ward.prescribing(Ward.item, for: ward.call(of: patient)))
    #expect(issued.warnings.first { $0.code == .sameMedicine }?.about == [supplies[0]])
  }

  @Test("A missed status needs a unit that was on the task, and a time before the unit moved on")
  func missedStatus() async throws {
    let task = try await ward.openIncident().task
    try await ward.dispatch(unit("A1"), to: task)
    try await ward.run(UpdateUnitStatus(unit("A1"), on: task, .conveying), at: Ward.morning.minutes(30))
    let arrival = UpdateUnitStatus(unit("A-01"), on: task, .onScene)
    #expect(try await ward.refusal(of: arrival, at: Ward.morning.minutes(10)).code == .invalidTransition)
    await #expect(throws: EncounterError.self) { try await fromPaper(arrival, at: Ward.morning.minutes(40)) }
    await #expect(throws: EncounterError.self) {
      try await fromPaper(UpdateUnitStatus(unit("A2"), on: task, .onScene), at: Ward.morning.minutes(10))
    }
    #expect(try await fromPaper(arrival, at: Ward.morning.hours(-2)).codes == [.contradiction])
    #expect(try await fromPaper(arrival, at: Ward.morning.minutes(10)).codes == [])
    let expected = R4.Task.MissedStatus(callsign: "A1", status: .onScene, at: Ward.morning.minutes(10), service: "RX6")
    #expect(try await ward.task(task).missedStatuses == [expected])
    #expect(try await ward.store.busyUnits(of: Ward.ambulance).map(\.since) == [Ward.morning.minutes(30)])
  }

  @Test("A status of a unit's first attendance does not change its second", arguments: UnitStatus.allCases)
  func secondAttendance(status: UnitStatus) async throws {
    let task = try await ward.openIncident().task
    try await ward.dispatch(unit("A1"), to: task)
    try await ward.run(RejectTask(task, reason: "diverted", unit: nil, lease: 1), at: Ward.morning.minutes(10))
    try await ward.dispatch(unit("A1"), to: task, at: Ward.morning.minutes(30))
    try await ward.run(UpdateUnitStatus(unit("A1"), on: task, .mobile), at: Ward.morning.minutes(31))
    let before = try await ward.store.busyUnits(of: Ward.ambulance)
    _ = try await fromPaper(UpdateUnitStatus(unit("A1"), on: task, status), at: Ward.morning.minutes(5))
    #expect(try await ward.store.busyUnits(of: Ward.ambulance) == before)
    #expect(try await ward.task(task).missedStatuses.map(\.status) == [status])
    _ = try await fromPaper(UpdateUnitStatus(unit("A1"), on: task, .onScene), at: Ward.morning.minutes(35))
    #expect(try await ward.task(task).unitStatus == .onScene)
  }

  @Test("After mutual aid, a missed status belongs to the service whose unit was on the task")
  func missedBeforeMutualAid() async throws {
    let task = try await ward.openIncident().task
    let other = service(.england, "X26")
    try await ward.dispatch(unit("A1"), to: task)
    try await ward.run(RejectTask(task, reason: "diverted", unit: nil, lease: 1), at: Ward.morning.minutes(10))
    _ = try await ward.store.mutualAid(MutualAid(task, to: other, reason: "nearer"), as: ward.request())
    await #expect(throws: EncounterError.self) {
      try await fromPaper(UpdateUnitStatus(unit("A1", of: other), on: task, .onScene), at: Ward.morning.minutes(5))
    }
    await #expect(throws: EncounterError.self) {
      try await fromPaper(UpdateUnitStatus(unit("A2"), on: task, .mobile), at: Ward.morning.minutes(5))
    }
    let departure = UpdateUnitStatus(unit("A1"), on: task, .mobile)
    #expect(try await ward.refusal(of: departure, at: Ward.morning.minutes(5)).path == "unit")
    _ = try await fromPaper(departure, at: Ward.morning.minutes(5))
    let expected = R4.Task.MissedStatus(callsign: "A1", status: .mobile, at: Ward.morning.minutes(5), service: "RX6")
    #expect(try await ward.task(task).missedStatuses == [expected])
  }

  @Test("Withdrawing an ended call keeps the time of its end")
  func withdrawal() async throws {
    let call = try await ward.openCall().encounter.id
    try await ward.run(CancelEncounter(call, reason: "hung up"), at: Ward.morning.minutes(10))
    try await ward.run(MarkEnteredInError(call, reason: "a test call"), at: Ward.morning.hours(5))
    #expect(try await ward.encounter(call).end == Ward.morning.minutes(10))
  }

  @Test("A completed visit does not show that a repeat caller has reached a clinician", arguments: [nil, "home visit"])
  func labelIsNoEvidence(label: String?) async throws {
    let patient = try await ward.register()
    for _ in 1...2 { try await ward.openCall(of: .patient(patient)) }
    let call = try await ward.call(of: patient)
    var asking = RequestCallback(for: call, by: Ward.service111, Priority(.callbackWithin1Hour))
    asking.label = label
    let task = try #require(try await ward.run(asking).task)
    try await ward.run(
      CompleteCallback(task, lease: ward.run(ClaimCallback(task, holder: "gp")).lease, outcome: "seen"))
    #expect(
      try await ward.perform(CancelEncounter(call, reason: "done")).codes.contains(.noClinician) == (label != nil))
    asking.label = String(repeating: "x", count: 65)
    asking.encounter = try await ward.call(of: patient)
    #expect(try await ward.refusal(of: asking).path == "label")
  }
}
