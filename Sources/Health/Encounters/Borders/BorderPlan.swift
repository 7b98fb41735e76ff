import QuartetBase

/// Supplies the operation for each step of a request that spans two nations. See ``BorderCrossing`` for the protocol.
enum BorderPlan: Sendable {
  case task(ResourceID, to: Service, reason: String)
  case booking(ResourceID, to: ResourceID, reason: String)
  case record(ResourceID, into: ResourceID)

  /// Rebuilds the plan from an intent found in a resource of `type`. Returns nil if the intent is invalid for that
  /// type.
  init?(_ type: String, _ intent: BorderIntent) {
    switch type {
    case R4.Task.type:
      guard let service = Service(intent.nation, intent.target) else { return nil }
      self = .task(intent.origin, to: service, reason: intent.reason)
    case R4.Appointment.type:
      guard let slot = ResourceID(intent.target, at: intent.nation) else { return nil }
      self = .booking(intent.origin, to: slot, reason: intent.reason)
    case R4.Patient.type:
      guard let survivor = ResourceID(intent.target, at: intent.nation) else { return nil }
      self = .record(intent.origin, into: survivor)
    default: return nil
    }
  }

  // MARK: The steps, in order

  /// Step 1, in the origin nation: stores the intent in the original resource.
  func mark(_ request: Identifier) -> any EncounterOperation {
    switch self {
    case .task(let task, let service, let reason):
      RecordCrossingIntent<R4.Task>(
        subject: task, nation: service.nation, target: service.code, reason: reason, request: request.hex)
    case .booking(let booking, let slot, let reason):
      RecordCrossingIntent<R4.Appointment>(
        subject: booking, nation: slot.home ?? .england, target: slot.text, reason: reason, request: request.hex)
    case .record(let duplicate, let survivor):
      RecordCrossingIntent<R4.Patient>(
        subject: duplicate, nation: survivor.home ?? .england, target: survivor.text, reason: "", request: request.hex)
    }
  }

  /// Step 2, in the destination nation: creates or prepares the replacement.
  func prepare(_ request: Identifier) -> any EncounterOperation {
    switch self {
    case .task(let task, let service, let reason):
      CreateReplacementTask(origin: task, service: service, reason: reason, for: request)
    case .booking(let booking, let slot, _): CreateReplacementBooking(origin: booking, slot: slot)
    case .record(let duplicate, let survivor): AnnounceMerge(of: duplicate, into: survivor)
    }
  }

  /// Step 3, in the origin nation and under the request's own id: ends the original resource. This is the commit point.
  func end(inFavourOf made: ResourceID) -> any EncounterOperation {
    switch self {
    case .task(let task, _, let reason): HandOverTask(task: task, successor: made, reason: reason)
    case .booking(let booking, _, let reason):
      CancelReplacedBooking(appointment: booking, successor: made, reason: reason)
    case .record(let duplicate, let survivor): MergePatients(duplicate, into: survivor)
    }
  }

  /// Step 4, in the destination nation: unlocks the new task for all clients. Returns nil for bookings and patient
  /// records, whose replacements are not locked.
  func free(_ made: ResourceID) -> (any EncounterOperation)? {
    if case .task = self { UnlockReplacementTask(task: made) } else { nil }
  }

  // MARK: Rollback

  /// Aborts the request in the origin nation. It runs under the request's own id, in place of the end step.
  var giveUp: any EncounterOperation {
    switch self {
    case .task(let task, _, _): AbortCrossing<R4.Task>(subject: task)
    case .booking(let booking, _, _): AbortCrossing<R4.Appointment>(subject: booking)
    case .record(let duplicate, _): AbortCrossing<R4.Patient>(subject: duplicate)
    }
  }

  /// Reverses the prepare step in the destination nation.
  func undo(_ made: ResourceID) -> any EncounterOperation {
    switch self {
    case .task: StandDown(made, reason: "the task was not handed over")
    case .booking: CancelAppointment(made, reason: "the other booking stands")
    case .record(let duplicate, let survivor): WithdrawMerge(of: duplicate, into: survivor)
    }
  }

  // MARK: Names

  /// The labels from which the request ids of the prepare and undo steps are derived. They must never change, because
  /// they are needed to resume a request that another version of this library left unfinished.
  var labels: (prepare: String, undo: String) {
    switch self {
    case .task: ("take-over", "stand-down")
    case .booking: ("book", "cancel")
    case .record: ("announce", "withdraw")
    }
  }

  /// The destination nation.
  var nation: Nation {
    switch self {
    case .task(_, let service, _): service.nation
    case .booking(_, let slot, _): slot.home ?? .england
    case .record(_, let survivor): survivor.home ?? .england
    }
  }

  /// Returns the id of the replacement resource, given the request id of the ``prepare(_:)`` step.
  func made(by step: Identifier) -> ResourceID {
    switch self {
    case .task: ResourceID(home: nation, request: step, role: "task")
    case .booking: ResourceID(home: nation, request: step, role: "appointment")
    case .record(_, let survivor): survivor
    }
  }
}
