import QuartetBase
import QuartetEncounters
import QuartetJSON

// The moves that concern calls and their patients.
extension ContractShift {
  private static let openCallsMax = 3

  func registerPeople() async throws {
    for (digits, given, nation) in [("9434765919", "William", Nation.england), ("9434765870", "Margaret", .wales)] {
      let details = Demographics(given: given, family: "\(given)son", birthDate: "1961-04-23", gender: "other")
      let patient = R4.Patient(number(digits), isVerified: true, details)
      let id = try await perform(RegisterPatient(at: nation, patient), as: .callHandling).id
      record.people.append(ShiftRecord.Person(record: id, digits: digits, details: details))
    }
  }

  func ambulancePriority(in nation: Nation) throws -> Priority {
    priority(
      nation, try pick(nation == .england ? ["C1", "C2", "C3", "C4"] : ["purple", "orange", "yellow", "green"]))
  }

  func callbackPriority() throws -> Priority {
    priority(.england, try pick(["callback-20m", "callback-1h", "callback-4h"]))
  }

  func playCall(_ kind: ContractMove.Kind) async throws {
    switch kind {
    case .takeCall, .openCall: try await open(searching: kind == .takeCall)
    case .amend:
      let (call, note) = (try pickCall(record.openCalls), "note \(nextSerial()).")
      let place = R4.Location("\(nextSerial()) Border Road")
      try await perform(AmendEncounter(call.id, location: place, note: note), as: .callHandling)
      call.notes[note] = at
    case .recordTriage:
      let answers = R4.QuestionnaireResponse(json: ["resourceType": "QuestionnaireResponse", "status": "completed"])!
      try await perform(RecordTriage(pickCall(record.openCalls).id, answers), as: .callHandling)
    case .triage:
      let call = try pickCall(record.openCalls)
      try await triage(call, as: random.oneIn(2) ? ambulancePriority(in: call.nation) : callbackPriority())
    case .triageForPrimaryCare:
      let call = try pickCall(record.openCalls)
      let codes = ["primary-care-6h", "primary-care-6h", "primary-care-2h", "emergency-department-1h"]
      try await triage(call, as: priority(.england, pick(codes)))
    case .move:
      let (call, step) = (try pickCall(record.openCalls), try pick(MoveEncounter.Step.allCases + [.attend, .comeBack]))
      try await perform(MoveEncounter(call.id, step), as: .callHandling)
      if step == .attend { call.isAttendedSinceTriage = true }
    case .transfer: try await transfer(pickCall(record.openCalls), to: pick(Self.services))
    case .close:
      let call = try pickIdleCall()
      let closed = try await perform(
        CloseEncounter(call.id, outcome: Ward.triage, message: .send(to: ["A83008"])), as: .callHandling)
      call.report = (closed.made["message"]!.id, call.person)
      try end(call)
      try checkBookings(of: call)
    case .cancel:
      let call = try pickIdleCall()
      try await perform(CancelEncounter(call.id, reason: "hung up"), as: .callHandling)
      try end(call)
      try checkBookings(of: call)
    case .join: try await join(pickCall(record.openCalls))
    case .enterInError:
      let call = try pickCall(record.calls)
      try await perform(MarkEnteredInError(call.id, reason: "a test call"), as: pick([.callHandling, .records]))
      call.isInError = true
      if call.isOpen { try end(call) }
    case .reopen:
      let call = try pickCall(record.calls.filter { !$0.isOpen && record.openCalls.count < Self.openCallsMax })
      let opened = try await perform(ReopenEncounter(call.id, status: .inProgress), as: .callHandling)
      record.calls.append(Call(opened.encounter.id, at: call.service, person: call.person, since: at, reopening: call))
      try checkTriageIsNotDropped(of: call)
    case .link:
      let call = try pickCall(record.calls)
      let other = 1 - call.person
      try await perform(LinkPatient(record.people[other].record, to: call.id, reason: "misheard"), as: .callHandling)
      call.person = other
    case .finishLink: try await perform(FinishLink(of: pickCall(record.calls).id), as: .records)
    case .amendPatient:
      let id = try pick(record.people).record
      let stored = try await store.read(R4.Patient.self, id, timeout: Self.patience).resource
      let amended = stored.with(["telecom": [["system": "phone", "value": .string("01632 96\(nextSerial())")]]])
      try await perform(desks.ward.amending(id, to: amended), as: .callHandling)
    case .correctNumber:
      let id = try await perform(RegisterPatient(at: .england, R4.Patient(unknown: nil)), as: .callHandling).id
      try await perform(CorrectNumber(of: id, to: number("9990000018"), isVerified: false), as: .callHandling)
    case .mergePatient: try await mergeRecordWithFact()
    default: return
    }
  }

  /// Picks an open call that can end, if there is one.
  private func pickIdleCall() throws -> Call {
    let idle = record.openCalls.filter { !record.jobs(of: $0).contains(where: \.isOpen) }
    return try pickCall(idle.isEmpty ? record.openCalls : idle)
  }

  private func open(searching: Bool) async throws {
    guard record.openCalls.count < Self.openCallsMax else { throw NoCandidate() }
    let (service, index) = (try pick(Self.services), random.below(record.people.count))
    let person = record.people[index]
    let described = R4.Patient(number(person.digits), isVerified: true, person.details)
    let opening = OpenEncounter(at: service, for: .patient(person.record), R4.Encounter(.virtual), status: .inProgress)
    let opened =
      searching
      ? try await perform(TakeCall(at: service, about: described, R4.Encounter(.virtual)), as: .callHandling)
      : try await perform(opening, as: .callHandling)
    record.calls.append(Call(opened.encounter.id, at: service, person: index, since: at, reopening: nil))
    subject = record.calls.last
  }

  private func triage(_ call: Call, as urgency: Priority) async throws {
    note("\(call.id) as \(urgency.code)")
    try await perform(SetDisposition(call.id, Ward.triage, priority: urgency), as: .callHandling)
    call.triage = (urgency, max(at, call.triage?.at ?? at))
    call.isAttendedSinceTriage = false
  }

  private func transfer(_ call: Call, to service: Service) async throws {
    note("to \(service)")
    try await perform(TransferCare(call.id, to: service, reason: "nearer"), as: .callHandling)
    call.service = service
    let hasOtherCall = record.openCalls.contains { $0 !== call && $0.service == service && $0.nation == service.nation }
    try require(.inSight, .firstTask, isTrue: !hasOtherCall && !record.busyServices.contains(service))
    let left = record.jobs(of: call).filter { $0.isOpen && $0.service != service }.map { "Task/\($0.id)" }
    try require(.place, named(by: .notMoved).isSuperset(of: left), "nobody was told that \(left) stay behind")
  }

  private func join(_ duplicate: Call) async throws {
    let kept = try pick(record.openCalls.filter { $0 !== duplicate })
    note("\(duplicate.id) into \(kept.id)")
    var joining = CancelEncounter(duplicate.id, reason: "rang twice", duplicateOf: kept.id)
    if record.jobs(of: duplicate).contains(where: \.isOpen) { joining.standsDown = true }
    try await perform(joining, as: .callHandling)
    for job in record.jobs(of: duplicate) where job.isOpen { job.end(at: at, isServed: false) }
    for unserved in record.jobs(of: duplicate) where unserved.ending?.isServed == false {
      for job in record.jobs(of: kept)
      where job.isOpen && job.kind == unserved.kind && (job.kind == .dispatch || job.need == unserved.need) {
        job.start = min(job.start, unserved.start)
        job.due = [job.due, unserved.due].compactMap(\.self).min()
        job.rankAfterJoin = min(job.rankAfterJoin, unserved.kind == .dispatch ? unserved.rank : .max)
      }
    }
    for job in record.jobs(of: kept) where job.kind == .callback { job.rangAgainAt = at }
    subject = kept
    try await observeRanks()
    try end(duplicate, keeping: kept)
  }

  private func end(_ call: Call, keeping kept: Call? = nil) throws {
    call.isOpen = false
    try checkTriageIsAnswered(of: call, keeping: kept)
  }

  private func mergeRecordWithFact() async throws {
    let person = random.below(record.people.count)
    let nation = try pick(ShiftDesks.nations)
    let duplicate = try await perform(RegisterPatient(at: nation, R4.Patient(unknown: nil)), as: .callHandling).id
    let fact = try await storeFact(about: duplicate)
    let merging = MergePatients(duplicate, into: record.people[person].record)
    _ = try await perform(MergePatients.name, as: .records) { desk, request throws(EncounterError) in
      try await desk.merge(merging, as: request)
    }
    note(fact, of: person)
  }
}
