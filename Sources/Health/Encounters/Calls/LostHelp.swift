import QuartetBase
import QuartetJSON

// Follow-ups that warn when a patient has lost a waiting time or a booking. A decision cannot see either, because ended
// tasks and bookings are found only by range reads. Each first looks at the call, so that most requests read nothing.
extension EncounterStore {
  /// A call this young has little waiting time to lose, and its request should not wait for another read.
  private static var uncheckedSeconds: Int64 { 600 }
  private static var soonSeconds: Int64 { 600 }

  /// Returns a resource as the operation that has just committed saw it, which usually takes no read.
  fileprivate func recentlySeen<Resource: R4Resource>(
    _ type: Resource.Type, _ id: ResourceID, in home: Nation, _ clock: Deadline
  ) async throws(EncounterError) -> Resource? {
    if let bytes = recent.row(RowAddress(home, Keys.body(type.type, id)))?.bytes,
      let json = try? JSONValue(parsing: bytes)
    {
      return Resource(json: json)
    }
    return try await bodies(type.type, [id], near: home, clock)[id].flatMap { Resource(json: $0) }
  }

  /// Warns if a new task replaces one of its call that ended in vain after a longer wait, as after a mistaken stand-down.
  /// If a call is reopened soon after a task was completed, that may have been a mistake too.
  fileprivate func warningsOfLostWait(
    of id: ResourceID, in encounter: ResourceID, of home: Nation, _ request: Request, _ clock: Deadline
  ) async throws(EncounterError) -> [EncounterWarning] {
    guard let call = try await recentlySeen(R4.Encounter.self, encounter, in: home, clock),
      call.partOf != nil || request.at.seconds(since: call.start ?? request.at) > Self.uncheckedSeconds,
      let task = try await recentlySeen(R4.Task.self, id, in: home, clock), let start = task.clockStart
    else { return [] }
    var calls: [ResourceID] = [encounter]
    var earlier: ResourceID? = call.partOf
    while let id = earlier, calls.count <= DecisionView.reopeningsMax {
      calls.append(id)
      earlier = try await recentlySeen(R4.Encounter.self, id, in: home, clock)?.partOf
    }
    var ended: [(key: ResourceID, value: R4.Task)] = []
    for call in calls {
      ended += try await tasks(of: call, besides: id, in: home, clock).byID.filter { _, other in
        other.isSameWork(as: task) && other.need == task.need && other.status?.isOpen == false && other.successor == nil
      }
    }
    guard let (lost, last) = ended.max(by: { $0.value.changed.orLatest < $1.value.changed.orLatest }),
      last.hasEndedInVain
        || last.encounter?.text != encounter.text && start.seconds(since: last.changed ?? start) <= Self.soonSeconds,
      let waited = last.clockStart, start.seconds(since: waited) > DecisionView.clockSlackSeconds
    else { return [] }
    let text: String =
      "an earlier task for this patient may have ended unserved, and the new one does not count its wait. "
      + "To keep the patient's place, request the same help once more, with the time \(waited)"
    return [EncounterWarning(.clockStartsNow, text, about: ["\(R4.Task.type)/\(lost)"])]
  }

  fileprivate func warningsOfLostBookings(of call: R4.Encounter, _ id: ResourceID, _ clock: Deadline) async
    -> [EncounterWarning]
  {
    guard call.triage?.isPrimaryCare == true else { return [] }
    let bookings: [StoredJSON] = await callParts(of: id, types: [R4.Appointment.type], clock).read
    let statuses: [AppointmentStatus?] = bookings.map { R4.Appointment(json: $0.json)?.status }
    guard !bookings.isEmpty, statuses.allSatisfy({ $0 == .cancelled || $0 == .noshow }) else { return [] }
    let text: String =
      "the call was triaged as needing primary care, but its booking was cancelled or missed: "
      + "have the patient booked again if they still need it"
    return [EncounterWarning(.belowTriage, text, about: bookings.map(\.reference))]
  }
}

extension CheckReader {
  func warningsOfLostWait(of id: ResourceID, in encounter: ResourceID, of home: Nation, _ request: Request) async
    -> [EncounterWarning]
  {
    let found = await read(.lostWait) { try await $0.warningsOfLostWait(of: id, in: encounter, of: home, request, $1) }
    let text: String = "the call's earlier tasks could not be read: if one was stood down, its wait does not count"
    return found.value ?? [EncounterWarning(.clockStartsNow, text, about: ["\(R4.Encounter.type)/\(encounter)"])]
  }

  /// Warns if a call that has just ended was triaged for primary care, and all its bookings were cancelled or missed.
  func warningsOfLostBookings(ofEnded id: ResourceID, in home: Nation) async -> [EncounterWarning] {
    await read(.lostBooking) { store, clock in
      guard let call = try await store.recentlySeen(R4.Encounter.self, id, in: home, clock) else { return [] }
      return await store.warningsOfLostBookings(of: call, ResourceID(id.text, at: home) ?? id, clock)
    }.value ?? []
  }

  /// The same, for the call of a booking that has just been cancelled or missed.
  func warningsOfLostBookings(afterEnding booking: ResourceID, in home: Nation) async -> [EncounterWarning] {
    await read(.lostBooking) { store, clock in
      guard let id = try await store.recentlySeen(R4.Appointment.self, booking, in: home, clock)?.encounter,
        let json = try await store.details(R4.Encounter.type, [id], near: home, clock).found[id],
        let call = R4.Encounter(json: json), call.status != .enteredInError
      else { return [] }
      return await store.warningsOfLostBookings(of: call, ResourceID(id.text, at: home) ?? id, clock)
    }.value ?? []
  }
}

extension TaskChains {
  /// Warns whoever ends a call if none of its ambulances reached the patient, and nobody has asked for a callback since.
  /// A clinician who was already ringing the patient may believe that the ambulance is still coming.
  var warningsOfLostAmbulances: [EncounterWarning] {
    let ambulances: [ResourceID: R4.Task] = byID.filter { $0.value.kind == .dispatch && $0.value.successor == nil }
    guard ambulances.values.allSatisfy(\.hasEndedInVain), let end = ambulances.values.compactMap(\.changed).max(),
      !byID.values.contains(where: { $0.kind == .callback && ($0.json["authoredOn"]?.instant).orEarliest >= end })
    else { return [] }
    let text: String =
      "the call was triaged as needing an ambulance, but its ambulance ended without reaching the patient: "
      + "check that none is needed any more"
    return [EncounterWarning(.notReached, text, about: ambulances.keys.sorted().map { "\(R4.Task.type)/\($0)" })]
  }
}

extension CancelAppointment: StagedOperation {
  func followUp<Store>(_ reader: CheckReader<Store>, _ request: Request, _ performed: inout Performed<VersionedID>)
    async
  {
    performed.warnings += await reader.warningsOfLostBookings(afterEnding: appointment, in: performed.nation)
  }
}

extension Check {
  static let lostWait: Check = Check(
    subject: "the call's earlier tasks", advice: "if one was stood down, its wait does not count", isBrief: true,
    ownCodes: [.clockStartsNow])
  static let lostBooking: Check = Check(
    subject: "a cancelled or missed booking", advice: "make sure that the patient has the care that they need")
}
