/// R4's Appointment.status.
public enum AppointmentStatus: String, Hashable, Sendable, CaseIterable, Codable {
  case proposed, pending, booked, arrived, fulfilled, cancelled, noshow
  case enteredInError = "entered-in-error"
  case checkedIn = "checked-in"
  case waitlist

  /// True if an appointment with this status occupies its slot, or has already used it.
  public var holdsSlot: Bool {
    switch self {
    case .booked, .arrived, .checkedIn, .fulfilled, .noshow: true
    case .proposed, .pending, .cancelled, .enteredInError, .waitlist: false
    }
  }
}

public enum AppointmentEvent: String, Hashable, Sendable, CaseIterable, Codable {
  case arrive, fulfil, miss, cancel
}

/// R4's Slot.status.
public enum SlotStatus: String, Hashable, Sendable, CaseIterable, Codable {
  case busy, free
  case busyUnavailable = "busy-unavailable"
  case busyTentative = "busy-tentative"
  case enteredInError = "entered-in-error"
}

public enum SlotEvent: String, Hashable, Sendable, CaseIterable, Codable {
  case book
  /// The slot's appointment was cancelled.
  case free
}

extension LifeCycles {
  /// The status changes of an appointment.
  public static let appointment = LifeCycle<AppointmentStatus, AppointmentEvent>([
    (from: [.booked, .noshow], event: .arrive, to: .arrived),
    (from: [.arrived, .checkedIn], event: .fulfil, to: .fulfilled),
    (from: [.booked], event: .miss, to: .noshow),
    (from: [.booked, .arrived, .checkedIn], event: .cancel, to: .cancelled),
  ])

  /// The status changes of a slot.
  public static let slot = LifeCycle<SlotStatus, SlotEvent>([
    (from: [.free], event: .book, to: .busy),
    (from: [.busy], event: .free, to: .free),
  ])
}
