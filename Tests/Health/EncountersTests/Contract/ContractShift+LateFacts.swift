import QuartetBase
import QuartetEncounters
import QuartetJSON

// The moves that record a fact late or correct it, each with its property.
extension ContractShift {
  func playLateFact(_ kind: ContractMove.Kind) async throws {
    switch kind {
    case .correct: try await correct(pickCall(Array(record.calls.suffix(4))))
    case .supply: try await supply()
    case .voidSupply:
      let supply = try pick(record.supplies)
      try await accepted(RecordDispense.Voiding(supply.id, reason: "mistyped"), as: .prescribing)
      record.supplies.removeAll { $0.id == supply.id }
      subject = supply.call
    case .missedStatus: try await enterMissedStatus(pickJob(record.jobs.filter { !$0.sent.isEmpty }))
    default: return
    }
  }

  @discardableResult
  func accepted<Work: EncounterOperation>(_ work: Work, as role: ShiftDesks.Role) async throws -> Work.Result {
    do { return try await perform(work, as: role) } catch let refused as Refused {
      throw Violation(property: .lateFacts, detail: "\(Work.name) was refused: \(refused.error)")
    }
  }

  private func correct(_ call: Call) async throws {
    let before = try await store.read(R4.Encounter.self, call.id, includingHidden: true, timeout: Self.patience)
    var correction = AmendEncounter.Correction(call.id, reason: "mistyped", clinician: "clinician \(nextSerial())")
    if random.oneIn(2) { correction.start = min(call.start, before.resource.end ?? now).adding(seconds: -90) }
    if !call.isOpen, random.oneIn(2) { correction.end = now }
    if call.report != nil { correction.outcome = Coding(system: "urn:outcomes", code: "\(nextSerial())") }
    var earlier: R4.Communication?
    if let id = call.report?.id { earlier = try await message(id) }
    // A paper form may be older than the last correction, and a call that was entered in error has nothing to correct.
    let result =
      isFromPaper || call.isInError
      ? try await perform(correction, as: .callHandling) : try await accepted(correction, as: .callHandling)
    // A task that has waited since the call began, to within a minute, moves with the call's start.
    for job in record.jobs(of: call) where abs(job.start.seconds(since: call.start)) <= 60 {
      job.start = correction.start ?? job.start
    }
    call.start = correction.start ?? call.start

    let after = try await store.read(R4.Encounter.self, call.id, timeout: Self.patience).resource
    let end = correction.end ?? before.resource.end
    let isStored =
      after.clinician == correction.clinician && after.start == call.start
      && after.end == end && after.status == before.resource.status
      && after.outcome?["coding"]?[0]?["code"]?.string == correction.outcome?.code
    try require(.lateFacts, isStored, "the call is \(after.json.text())")
    let old = try await store.read(R4.Encounter.self, call.id, version: before.version, timeout: Self.patience)
    try require(.lateFacts, old.resource == before.resource, "the history lacks the earlier version")
    try await checkReport(of: call, was: earlier, next: result.made["message"]?.id)
  }

  private func message(_ id: ResourceID) async throws -> R4.Communication {
    try await store.read(R4.Communication.self, id, timeout: Self.patience).resource
  }

  /// Checks that the practice is told of a correction once, or else that a warning names its message.
  private func checkReport(of call: Call, was earlier: R4.Communication?, next: ResourceID?) async throws {
    guard let earlier, let report = call.report else {
      return try require(.lateFacts, next == nil, "a call without a message got a correction")
    }
    guard earlier.status != .stopped, report.person == call.person else {
      let isNamed = warnings.contains { $0.about == ["Communication/\(report.id)"] }
      return try require(.lateFacts, next == nil && isNamed, "a message that cannot be corrected is not named")
    }
    guard let next else { throw Violation(property: .lateFacts, detail: "the practice is not told") }
    let (old, new) = (try await message(report.id), try await message(next))
    let expected: MessageStatus? = earlier.status == .preparation ? .stopped : earlier.status
    try require(.lateFacts, old.status == expected, "the earlier message is \(old.status!)")
    let mayBeKnown = earlier.lease != nil || earlier.json["topic"] != nil
    let isRight =
      new.status == .preparation && new.json["recipient"] == earlier.json["recipient"]
      && new.json["topic"]?["coding"]?[0]?["code"] == (mayBeKnown ? "correct-encounter" : .none)
    try require(.lateFacts, isRight, "the new message is \(new.json.text())")
    call.report?.id = next
  }

  private func supply() async throws {
    let call = random.oneIn(3) ? nil : try pickCall(record.calls)
    let person = call?.person ?? random.below(record.people.count)
    let supplying = RecordDispense.Supply(
      R4.MedicationDispense(of: nil, text: "Salbutamol"), by: "FC003", encounter: call?.id,
      patient: call == nil ? record.people[person].record : nil)
    let id = try await accepted(supplying, as: .prescribing).id
    let allergies = Set(record.people[person].allergies.map { "AllergyIntolerance/\($0)" })
    try require(.views, named(by: .allergy) == allergies, "'allergy' does not name exactly \(allergies)")
    record.supplies.append(ShiftRecord.EmergencySupply(id: id, call: call, person: person))
    subject = call ?? record.calls.last { $0.person == person }
  }

  /// Enters a status of a unit that has passed it, or that has left its task.
  private func enterMissedStatus(_ job: Job) async throws {
    let sent = try pick(job.sent.filter { $0.unit != job.unit || job.isUnitOnScene })
    let status: UnitStatus = try pick([.mobile, .onScene])
    let before = try await store.read(R4.Task.self, sent.task, timeout: Self.patience).resource
    let callStatus = try await store.read(R4.Encounter.self, job.call.id, includingHidden: true).resource.status
    // No paper form is older than this, so nothing that followed can have an earlier time.
    backdate(to: sent.at.adding(seconds: -900))
    try await accepted(UpdateUnitStatus(sent.unit, on: sent.task, status), as: .dispatch)
    if status == .onScene, sent.task == job.id { job.isOnScene = true }

    let after = try await store.read(R4.Task.self, sent.task, timeout: Self.patience).resource
    let isStored = after.missedStatuses.contains { ($0.callsign, $0.status, $0.at) == (sent.unit.callsign, status, at) }
    try require(.lateFacts, isStored, "the task lacks the status")
    if status == .onScene, sent.task == job.id, job.isOpen, let cleared = job.cleared, cleared.unit == sent.unit {
      job.end(at: cleared.at, isServed: true)
      if job.service.nation == job.call.nation { job.call.isAttendedSinceTriage = true }
      return try require(.lateFacts, after.status == .completed, "a missed arrival has left the task waiting")
    }
    let call = try await store.read(R4.Encounter.self, job.call.id, includingHidden: true).resource
    let isUnchanged =
      (after.status, after.unitStatus, after.lead, call.status)
      == (before.status, before.unitStatus, before.lead, callStatus)
    try require(.lateFacts, isUnchanged, "a present status has changed")
  }
}
