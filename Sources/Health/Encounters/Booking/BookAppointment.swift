import QuartetBase

/// Books a slot: the slot becomes busy and the appointment booked in one transaction, in the slot's keyspace.
public struct BookAppointment: EncounterOperation, Decodable {
  public static let name = "bookAppointment"
  public static let traits: OperationTraits<Self> = OperationTraits(
    creates: [R4.Appointment.type], readsAllergies: false, lifts: nil)
  public var slot: ResourceID
  public var encounter: ResourceID?
  public var patient: ResourceID?
  /// Further details of the appointment. The operation fills in its status, slot, times and participants.
  public var appointment: R4.Appointment
  /// Set it to true to book although the record says that the patient has died.
  public var despiteDeath: Bool?

  public init(
    _ slot: ResourceID, for encounter: ResourceID?, patient: ResourceID? = nil,
    _ appointment: R4.Appointment = R4.Appointment()
  ) {
    self.slot = slot
    self.encounter = encounter
    self.patient = patient
    self.appointment = appointment
  }

  public var home: Nation? { slot.home }

  public func decide(_ view: inout DecisionView) throws(DecisionStop) -> VersionedID {
    try view.requireNew(appointment, R4.Appointment.type)
    if let member = appointment.forbiddingMember { throw .refused(.forbidding("Appointment.\(member)")) }
    var draft = appointment
    var subject = patient
    var call: R4.Encounter?
    let encounter = encounter ?? appointment.encounter
    if let encounter {
      let found = try view.evidence(R4.Encounter.self, encounter)
      try found.requireNotArchived()
      call = found
      guard let status = found.status, status != .cancelled, status != .enteredInError else {
        throw .refused(
          EncounterError(
            .invalidTransition, "cannot book for an encounter that was cancelled or entered in error",
            about: ["\(R4.Encounter.type)/\(encounter)"]))
      }
      if view.isStale(R4.Encounter.type, encounter) {
        view.warnUnchecked(found.patient, because: "the encounter's nation has no majority")
      }
      if let own = found.patient, let patient {
        let stated = JSONValue.reference(R4.Patient.type, patient)
        _ = try view.patient(stated: stated, in: [:], is: .reference(R4.Patient.type, own), at: "patient")
      } else if let own = found.patient {
        subject = try view.whom(own, namedIn: try view.home(of: R4.Encounter.type, encounter))
      }
      try draft.setEncounter(encounter)
    }
    guard let subject else { throw .refused(.invalid("patient", "a booking needs a patient or an encounter")) }
    try view.requireExists(R4.Patient.type, subject)
    try setPatient(subject, in: &draft, &view)
    try view.requireAlive(subject, in: call, isOverridden: despiteDeath == true)
    let slot = try view.subject(R4.Slot.self, slot)
    view.note(encounter: encounter, patient: subject)
    try view.take(slot)
    var booked = view.booked(draft, in: slot)
    if let created = appointment.json["created"] { booked.json.setMember("created", to: created) }
    let made = try view.create(booked, role: "appointment")
    view.warnOfReplaced(in: appointment.json, by: booked.json, at: made.type, of: made)
    return made
  }

  /// Adds the patient as a participant if the draft does not list them. Throws if the draft lists a different patient.
  private func setPatient(
    _ id: ResourceID, in draft: inout R4.Appointment, _ view: inout DecisionView
  ) throws(DecisionStop) {
    let own = JSONValue.reference(R4.Patient.type, id)
    var participants = draft.json["participant"]?.array ?? []
    var count = 0
    for (place, participant) in participants.enumerated() {
      guard let actor = participant["actor"], SuppliedPatientReference(actor, in: draft.json).meansPatient else {
        continue
      }
      let path = "Appointment.participant[\(place)]"
      // Limit the number of patient references, because validating each one may need a read.
      count += 1
      try view.require(count <= 8, path, "a booking is for one patient: name the patient once")
      guard participant["status"] != "declined" else { throw .refused(.forbidding("\(path).status")) }
      participants[place].setMember(
        "actor", to: try view.patient(stated: actor, in: draft.json, is: own, at: "\(path).actor"))
      participants[place].fillMember("status", with: "accepted")
    }
    let isNamed = participants.contains { $0["actor"]?.referenced(R4.Patient.type) != nil }
    draft.json.setMember(
      "participant", to: .array((isNamed ? [] : [["actor": own, "status": "accepted"]]) + participants))
  }
}

extension BookAppointment: StagedOperation {
  func advice(_ reader: CheckReader) async -> (any Advice)? {
    async let deaths = warningsOfDeath(reader)
    let warnings: [EncounterWarning] = await warningsOfOtherBookings(reader) + deaths
    return warnings.isEmpty ? nil : warnings
  }

  /// Warns of a death on another record of the patient. The decision reads only the patient's own.
  private func warningsOfDeath(_ reader: CheckReader) async -> [EncounterWarning] {
    guard let home else { return [] }
    let call: Access.Subject? = (encounter ?? appointment.encounter).map { .encounter($0, near: home) }
    guard let subject = call ?? patient.map({ .patient($0, near: home) }) else { return [] }
    let found = await reader.read(.deathElsewhere) { await $0.alertsElsewhere(of: subject) }
    return found.value?.warnings.filter { $0.code == .deceased } ?? []
  }

  /// Warns if the call already has a booking. Only the slot's nation is searched.
  private func warningsOfOtherBookings(_ reader: CheckReader) async -> [EncounterWarning] {
    guard let home, let call = encounter ?? appointment.encounter else { return [] }
    let others = await reader.read(.otherBookings) {
      try await $0.resources(R4.Appointment.self, of: call, in: home)
    }
    let about = (others.value ?? []).filter { $0.resource.status == .booked }.map { "\(R4.Appointment.type)/\($0.id)" }
    let text = "the call has another booking: cancel the other booking unless both are needed"
    return about.isEmpty ? [] : [EncounterWarning(.orderStands, text, about: about)]
  }
}

extension R4.Appointment {
  /// The name of the field that rules out booking this appointment: `status` if it is cancelled, entered in error or a
  /// no-show. Otherwise nil.
  fileprivate var forbiddingMember: String? {
    status == .cancelled || status == .enteredInError || status == .noshow ? "status" : nil
  }

  /// Puts the encounter first in `supportingInformation`, which marks it as the booking's own. Other encounters may
  /// follow. Throws if encounters are listed but this one is not among them.
  fileprivate mutating func setEncounter(_ id: ResourceID) throws(DecisionStop) {
    let stated = json["supportingInformation"]?.array ?? []
    let named = stated.compactMap { ReferenceTarget($0) }.filter { $0.type == R4.Encounter.type }.map(\.id)
    guard named.isEmpty || named.contains(id) else {
      throw .refused(
        .contradicting("Appointment.supportingInformation", "names a different encounter from the one in the request"))
    }
    let own = stated.filter { $0.referenced(R4.Encounter.type) == id }
    let others = stated.filter { $0.referenced(R4.Encounter.type) != id }
    json.setMember(
      "supportingInformation", to: .array((own.isEmpty ? [.reference(R4.Encounter.type, id)] : own) + others))
  }
}

/// Cancels an appointment and frees its slot, because the patient will not come or has left without being seen.
public struct CancelAppointment: EncounterOperation, Decodable {
  public static let name = "cancelAppointment"
  public static let traits: OperationTraits<Self> = OperationTraits(creates: [], readsAllergies: false, lifts: nil)
  public var appointment: ResourceID
  public var reason: String

  public init(_ appointment: ResourceID, reason: String) {
    self.appointment = appointment
    self.reason = reason
  }

  public var home: Nation? { appointment.home }

  public func decide(_ view: inout DecisionView) throws(DecisionStop) -> VersionedID {
    let (loaded, status) = try view.appointment(appointment, .cancel)
    return try view.cancel(loaded, status, because: reason)
  }
}

/// Records that the patient has arrived, has been seen, or did not attend. The slot stays busy.
public struct MarkAttendance: EncounterOperation, Decodable {
  public static let name = "markAttendance"
  public static let traits: OperationTraits<Self> = OperationTraits(creates: [], readsAllergies: false, lifts: nil)
  public enum Attendance: String, Hashable, Sendable, CaseIterable, Codable { case arrived, fulfilled, noShow }
  public var appointment: ResourceID
  public var attendance: Attendance

  public init(_ appointment: ResourceID, _ attendance: Attendance) {
    self.appointment = appointment
    self.attendance = attendance
  }

  public var home: Nation? { appointment.home }

  public func decide(_ view: inout DecisionView) throws(DecisionStop) -> VersionedID {
    let event: AppointmentEvent =
      switch attendance {
      case .arrived: .arrive
      case .fulfilled: .fulfil
      case .noShow: .miss
      }
    var (loaded, status) = try view.appointment(appointment, event)
    try view.followLink(&loaded)
    var changed = loaded.resource
    changed.setStatus(status)
    return try view.update(loaded, changed)
  }
}

extension DecisionView {
  /// Makes a free slot busy.
  mutating func take(_ slot: Loaded<R4.Slot>) throws(DecisionStop) {
    guard let status = slot.resource.status, LifeCycles.slot.next(status, .book) == .busy else {
      throw .refused(EncounterError(.conflict, "the slot is not free: choose another", about: [slot.reference]))
    }
    if let end = slot.resource.end, end <= at {
      try require(
        request.isFromPaper, "slot", "the slot is over: choose a later one, or give the time at which it was booked")
      warnings.append(EncounterWarning(.slotOver, "the slot is in the past: check its date", about: [slot.reference]))
    }
    var busy = slot.resource
    busy.setStatus(.busy)
    try update(slot, busy)
  }

  mutating func free(_ id: ResourceID?) throws(DecisionStop) {
    guard let id else { return }
    let slot = try require(R4.Slot.self, id)
    let status = try next(LifeCycles.slot, slot.resource.status, .free, of: slot.reference)
    var free = slot.resource
    free.setStatus(status)
    try update(slot, free)
  }

  /// Ends the appointment with `status`, and frees its slot.
  mutating func cancel(
    _ loaded: Loaded<R4.Appointment>, _ status: AppointmentStatus, because reason: String
  ) throws(DecisionStop) -> VersionedID {
    var cancelled = loaded.resource
    cancelled.setStatus(status, reason: reason)
    try free(loaded.resource.slot)
    return try update(loaded, cancelled)
  }

  mutating func appointment(
    _ id: ResourceID, _ event: AppointmentEvent
  ) throws(DecisionStop) -> (Loaded<R4.Appointment>, AppointmentStatus) {
    let loaded = try subject(R4.Appointment.self, id)
    note(encounter: loaded.resource.encounter, patient: loaded.resource.patient)
    return (loaded, try next(LifeCycles.appointment, loaded.resource.status, event, of: loaded.reference))
  }

  /// Returns `draft` as a booked appointment with the slot's reference and times.
  func booked(_ draft: R4.Appointment, in slot: Loaded<R4.Slot>) -> R4.Appointment {
    var appointment = draft
    appointment.json.setIntent(nil)
    appointment.setStatus(.booked)
    if draft.slot != slot.id || draft.json["slot"]?.array?.count != 1 {
      appointment.json.setMember("slot", to: [.reference(R4.Slot.type, slot.id)])
    }
    // Copy the slot's times, but keep the caller's text if it is the same instant, perhaps in another time zone.
    for member in ["start", "end"] {
      let time = slot.resource.json[member]
      if time?.instant == nil || draft.json[member]?.instant != time?.instant {
        appointment.json.setMember(member, to: time)
      }
    }
    appointment.json.setMember("created", to: .instant(at))
    return appointment
  }
}

extension IndexEntries {
  func appointment(_ appointment: R4.Appointment, _ id: ResourceID) -> [IndexEntry] {
    var entries = ofEncounter(appointment.encounter, R4.Appointment.type, id)
    if let slot = appointment.slot, appointment.status?.holdsSlot == true {
      entries.append(IndexEntry(key: Keys.holder(ofSlot: slot), place: .exclusive(rule: 2)))
    }
    return entries
  }
}

extension Check {
  static let otherBookings: Check = Check(
    subject: "the call's other bookings", advice: "ask whether the patient is booked already")
}

extension Check {
  static let deathElsewhere: Check = Check(
    subject: "a death on another record of the patient", advice: "confirm the patient's identity", isBrief: true,
    ownCodes: [.deceased, .unchecked])
}
