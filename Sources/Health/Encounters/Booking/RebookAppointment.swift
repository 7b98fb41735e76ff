/// Moves a booking to another slot. The result is the new appointment and the cancelled one.
///
/// Across nations, the new slot is booked before the old booking is cancelled, so both are held briefly. If the old
/// booking can no longer be cancelled, the request is aborted and the new booking is cancelled instead. If the caller
/// crashes midway, ``EncounterStore/settle(_:by:at:timeout:)`` completes the request or rolls it back.
public struct RebookAppointment: EncounterOperation, Decodable {
  public static let name = "rebookAppointment"
  public static let traits: OperationTraits<Self> = OperationTraits(creates: [], readsAllergies: false, lifts: nil)
  public var appointment: ResourceID
  public var slot: ResourceID
  public var reason: String

  public init(_ appointment: ResourceID, to slot: ResourceID, reason: String) {
    self.appointment = appointment
    self.slot = slot
    self.reason = reason
  }

  public var home: Nation? { appointment.home }

  public func decide(_ view: inout DecisionView) throws(DecisionStop) -> Written {
    let (old, status) = try view.appointment(appointment, .cancel)
    let new = try view.require(R4.Slot.self, slot)
    try view.require(old.resource.slot != slot, "slot", "the appointment is already in this slot")
    try view.requireAlive(old.resource.patient, isOverridden: true)
    try view.take(new)
    var draft = old.resource
    draft.json.setMember("id", to: nil)
    let made = try view.create(view.booked(draft, in: new), role: "appointment")
    return Written([made, try view.cancel(old, status, because: reason)])
  }
}

extension RebookAppointment: CrossingOperation {
  func run(in store: StoreContext, as request: Request) async throws(EncounterError)
    -> Performed<Written>
  {
    let clock = Deadline(request.deadline)
    var located = self
    located.appointment = try await store.within(clock).locate(R4.Appointment.type, appointment, for: request)
    located.slot = try await store.within(clock).locate(R4.Slot.type, slot, for: request)
    let old = located.appointment
    guard let nation = located.slot.home, nation != old.home else {
      return try await store.performUnreported(located, as: request.within(clock))
    }
    let done = try await store.within(clock).cross(
      .booking(old, to: located.slot, reason: reason), R4.Appointment.self, old, as: request)
    let performed = Performed(
      Written([done.made, done.ended]), nation: nation, revision: done.revision, isRepeat: done.isRepeat)
    return store.noting(performed.warning(done.warnings), request)
  }
}

extension StoreContext {
  package func rebook(_ rebooking: RebookAppointment, as request: Request) async throws(EncounterError)
    -> Performed<Written>
  {
    try await perform(rebooking, as: request)
  }
}

/// The prepare step of a rebooking across nations: copies the booking into a slot of the destination nation. Its
/// arguments are only ids, so that a retry is recognised as the same request even after the old booking was cancelled.
package struct CreateReplacementBooking: EncounterOperation {
  package static let name = "takeOverBooking"
  package static let traits: OperationTraits<Self> = OperationTraits(creates: [], readsAllergies: false, lifts: nil)
  package var origin: ResourceID
  package var slot: ResourceID

  package init(origin: ResourceID, slot: ResourceID) {
    self.origin = origin
    self.slot = slot
  }

  package var home: Nation? { slot.home }

  package func decide(_ view: inout DecisionView) throws(DecisionStop) -> VersionedID {
    let old = try view.evidence(R4.Appointment.self, origin)
    _ = try view.next(LifeCycles.appointment, old.status, .cancel, of: "\(R4.Appointment.type)/\(origin)")
    let slot = try view.require(R4.Slot.self, slot)
    view.note(encounter: old.encounter, patient: old.patient)
    try view.requireAlive(old.patient, isOverridden: true)
    try view.take(slot)
    var draft = old
    for member in ["id", "slot"] { draft.json.setMember(member, to: nil) }
    try view.requireMeaning(of: draft.json)
    return try view.create(view.booked(draft, in: slot), role: "appointment")
  }
}

/// The final step of a rebooking across nations: cancels the old booking, provided that the new one still holds its
/// slot.
package struct CancelReplacedBooking: EncounterOperation {
  package static let name = "giveBackBooking"
  package static let traits: OperationTraits<Self> = OperationTraits(creates: [], readsAllergies: false, lifts: nil)
  package var appointment: ResourceID
  /// The new booking, which replaces `appointment`.
  package var successor: ResourceID
  package var reason: String

  package init(appointment: ResourceID, successor: ResourceID, reason: String) {
    self.appointment = appointment
    self.successor = successor
    self.reason = reason
  }

  package var home: Nation? { appointment.home }

  package func decide(_ view: inout DecisionView) throws(DecisionStop) -> VersionedID {
    let (old, status) = try view.appointment(appointment, .cancel)
    guard try view.evidence(R4.Appointment.self, successor).status?.holdsSlot == true else {
      throw .refused(
        EncounterError(
          .conflict, "the new booking was cancelled: send a new request", about: ["\(R4.Appointment.type)/\(successor)"]
        ))
    }
    var free = old
    free.resource.dropIntent(at: view.at)
    return try view.cancel(free, status, because: reason)
  }
}
