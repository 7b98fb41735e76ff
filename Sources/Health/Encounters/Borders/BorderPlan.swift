import QuartetBase

/// What a request over a border does, transaction by transaction.
enum BorderPlan: Sendable {
  case task(ResourceID, to: Service, reason: String)
  case booking(ResourceID, to: ResourceID, reason: String)
  case record(ResourceID, into: ResourceID)

  /// What an intent asks for that was found in a resource of `type`; nil when it makes no sense there.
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

  /// At the origin: writes the intent down.
  func mark(_ request: Identifier) -> any EncounterOperation {
    switch self {
    case .task(let task, let service, let reason):
      MarkIntent<R4.Task>(
        subject: task, nation: service.nation, target: service.code, reason: reason, request: request.hex)
    case .booking(let booking, let slot, let reason):
      MarkIntent<R4.Appointment>(
        subject: booking, nation: slot.home ?? .england, target: slot.text, reason: reason, request: request.hex)
    case .record(let duplicate, let survivor):
      MarkIntent<R4.Patient>(
        subject: duplicate, nation: survivor.home ?? .england, target: survivor.text, reason: "", request: request.hex)
    }
  }

  /// Elsewhere: makes what is to take the place.
  func prepare(_ request: Identifier) -> any EncounterOperation {
    switch self {
    case .task(let task, let service, let reason):
      TakeOverTask(origin: task, service: service, reason: reason, for: request)
    case .booking(let booking, let slot, _): TakeOverBooking(origin: booking, slot: slot)
    case .record(let duplicate, let survivor): AnnounceMerge(of: duplicate, into: survivor)
    }
  }

  /// At the origin, under the request's own id: ends what was there. This decides the request.
  func end(inFavourOf made: ResourceID) -> any EncounterOperation {
    switch self {
    case .task(let task, _, let reason): HandOverTask(task: task, successor: made, reason: reason)
    case .booking(let booking, _, let reason): GiveBackBooking(appointment: booking, successor: made, reason: reason)
    case .record(let duplicate, let survivor): MergePatients(duplicate, into: survivor)
    }
  }

  /// Elsewhere: frees what took the place for everybody. Nil where it is free from the start.
  func free(_ made: ResourceID) -> (any EncounterOperation)? {
    if case .task = self { ReceiveTask(task: made) } else { nil }
  }

  // MARK: The way back

  /// At the origin, under the request's own id, instead of the end.
  var giveUp: any EncounterOperation {
    switch self {
    case .task(let task, _, _): GiveUp<R4.Task>(subject: task)
    case .booking(let booking, _, _): GiveUp<R4.Appointment>(subject: booking)
    case .record(let duplicate, _): GiveUp<R4.Patient>(subject: duplicate)
    }
  }

  /// Elsewhere: ends what was made there.
  func undo(_ made: ResourceID) -> any EncounterOperation {
    switch self {
    case .task: StandDown(made, reason: "the task was not handed over")
    case .booking: CancelAppointment(made, reason: "the other booking stands")
    case .record(let duplicate, let survivor): WithdrawMerge(of: duplicate, into: survivor)
    }
  }

  // MARK: Names

  /// Of the steps elsewhere, from which their ids are made. They never change: a request that another version of this library
  /// left half done is found by them.
  var labels: (prepare: String, undo: String) {
    switch self {
    case .task: ("take-over", "stand-down")
    case .booking: ("book", "cancel")
    case .record: ("announce", "withdraw")
    }
  }

  /// Where the steps elsewhere are.
  var nation: Nation {
    switch self {
    case .task(_, let service, _): service.nation
    case .booking(_, let slot, _): slot.home ?? .england
    case .record(_, let survivor): survivor.home ?? .england
    }
  }

  /// What ``prepare(_:)`` makes, or has made, under this id.
  func made(by step: Identifier) -> ResourceID {
    switch self {
    case .task: ResourceID(home: nation, request: step, role: "task")
    case .booking: ResourceID(home: nation, request: step, role: "appointment")
    case .record(_, let survivor): survivor
    }
  }
}
