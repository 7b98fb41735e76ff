import QuartetBase
import QuartetJSON

// Steps that look for a waiting time or a booking that a patient could lose. A decision cannot see either, because ended
// tasks and bookings are found only by range reads.
extension StoreContext {
  /// Returns a resource as the operation that has just committed saw it, which usually takes no read.
  fileprivate func recentlySeen<Resource: R4Resource>(_ type: Resource.Type, _ id: ResourceID, in home: Nation)
    async throws(EncounterError) -> Resource?
  {
    if let bytes = recent.row(RowAddress(home, Keys.body(type.type, id)))?.bytes,
      let json = try? JSONValue(parsing: bytes)
    {
      return Resource(json: json)
    }
    return try await bodies(type.type, [id], near: home)[id].flatMap { Resource(json: $0) }
  }

  /// Returns the tasks of the calls that `encounter` continues.
  fileprivate func tasks(ofCallsBefore encounter: ResourceID, in home: Nation)
    async throws(EncounterError) -> [R4.Task]
  {
    var (found, call): ([R4.Task], ResourceID) = ([], encounter)
    for _ in 0..<DecisionView.reopeningsMax {
      guard let earlier = try await recentlySeen(R4.Encounter.self, call, in: home)?.partOf else { break }
      found += try await resources(R4.Task.self, of: earlier, in: home).map(\.resource)
      call = earlier
    }
    return found
  }

  fileprivate func warningsOfLostBookings(of call: R4.Encounter, _ id: ResourceID) async
    -> [EncounterWarning]
  {
    guard call.triage?.isPrimaryCare == true else { return [] }
    let bookings: [StoredJSON] = await callParts(of: id, types: [R4.Appointment.type]).read
    let statuses: [AppointmentStatus?] = bookings.map { R4.Appointment(json: $0.json)?.status }
    guard !bookings.isEmpty, statuses.allSatisfy({ $0 == .cancelled || $0 == .noshow }) else { return [] }
    let text: String =
      "the call was triaged as needing primary care, but its booking was cancelled or missed: "
      + "have the patient booked again if they still need it"
    return [EncounterWarning(.belowTriage, text, about: bookings.map(\.reference))]
  }
}

extension CheckReader {
  /// Reads the tasks that a call's own nation has of it, and of the calls that it continues.
  func earlierTasks(of call: ResourceID) async -> [R4.Task] {
    guard let home = call.home else { return [] }
    return await read(.lostWait) { store in
      async let continued = store.tasks(ofCallsBefore: call, in: home)
      return try await store.resources(R4.Task.self, of: call, in: home).map(\.resource) + continued
    }.value ?? []
  }

  /// Warns if a call that has just ended was triaged for primary care, and all its bookings were cancelled or missed.
  func warningsOfLostBookings(ofEnded id: ResourceID, in home: Nation) async -> [EncounterWarning] {
    await read(.lostBooking) { store in
      guard let call = try await store.recentlySeen(R4.Encounter.self, id, in: home) else { return [] }
      return await store.warningsOfLostBookings(of: call, ResourceID(id.text, at: home) ?? id)
    }.value ?? []
  }

  /// The same, for the call of a booking that has just been cancelled or missed.
  func warningsOfLostBookings(afterEnding booking: ResourceID, in home: Nation) async -> [EncounterWarning] {
    await read(.lostBooking) { store in
      guard let id = try await store.recentlySeen(R4.Appointment.self, booking, in: home)?.encounter,
        let json = try await store.details(R4.Encounter.type, [id], near: home).found[id],
        let call = R4.Encounter(json: json), call.status != .enteredInError
      else { return [] }
      return await store.warningsOfLostBookings(of: call, ResourceID(id.text, at: home) ?? id)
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
  func followUp(_ reader: CheckReader, _ request: Request, _ performed: inout Performed<VersionedID>)
    async
  {
    performed.warnings += await reader.warningsOfLostBookings(afterEnding: appointment, in: performed.nation)
  }
}

extension Check {
  static let lostWait: Check = Check(
    subject: "the call's earlier tasks", advice: "if one was stood down, its wait does not count", isBrief: true)
  static let lostBooking: Check = Check(
    subject: "a cancelled or missed booking", advice: "make sure that the patient has the care that they need")
}
