/// Books a slot: the slot becomes busy and the appointment booked in one transaction, in the slot's keyspace.
public struct BookAppointment: EncounterOperation {
  public static let name = "bookAppointment"
  public var slot: ResourceID
  public var encounter: ResourceID?
  public var patient: ResourceID?
  /// What else is known; status, slot, times and participants are filled in.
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
    var subject = patient
    if let encounter {
      let found = try view.evidence(R4.Encounter.self, encounter)
      guard let status = found.status, status != .cancelled, status != .enteredInError else {
        throw .refused(
          EncounterError(
            .invalidTransition, "nothing is booked for an encounter that was cancelled or entered in error",
            about: ["\(R4.Encounter.type)/\(encounter)"]))
      }
      if subject == nil, let patient = found.patient {
        let nation = try view.home(of: R4.Encounter.type, encounter)
        subject = try view.whom(patient, namedIn: nation)
      }
    }
    guard let subject else { throw .refused(.invalid("patient", "say for whom it is, or for which encounter")) }
    try view.requireExists(R4.Patient.type, subject)
    try view.requireAlive(subject, isOverridden: despiteDeath == true)
    let slot = try view.subject(R4.Slot.self, slot)
    view.note(encounter: encounter, patient: subject)
    try view.take(slot)
    var draft = appointment
    let others = draft.json["participant"]?.array ?? []
    let person: JSONValue = ["actor": .reference(R4.Patient.type, subject), "status": "accepted"]
    draft.json.setMember("participant", to: .array([person] + others))
    if let encounter {
      let others = draft.json["supportingInformation"]?.array ?? []
      draft.json.setMember(
        "supportingInformation", to: .array([.reference(R4.Encounter.type, encounter)] + others))
    }
    return try view.create(view.booked(draft, in: slot), role: "appointment")
  }
}

/// The slot is free again.
public struct CancelAppointment: EncounterOperation {
  public static let name = "cancelAppointment"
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

/// The patient has come, has been seen, or has not come; the slot stays used.
public struct MarkAttendance: EncounterOperation {
  public static let name = "markAttendance"
  public enum Attendance: String, Hashable, Sendable, CaseIterable, Encodable { case arrived, fulfilled, noShow }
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
    let (loaded, status) = try view.appointment(appointment, event)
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
      warnings.append(EncounterWarning(.slotOver, "the slot is over: check its date", about: [slot.reference]))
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

  /// The appointment ends in `status`, and its slot is free.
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

  /// A booked appointment in a slot.
  func booked(_ draft: R4.Appointment, in slot: Loaded<R4.Slot>) -> R4.Appointment {
    var appointment = draft
    appointment.json.setIntent(nil)
    appointment.setStatus(.booked)
    appointment.json.setMember("slot", to: [.reference(R4.Slot.type, slot.id)])
    appointment.json.setMember("start", to: slot.resource.json["start"])
    appointment.json.setMember("end", to: slot.resource.json["end"])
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
