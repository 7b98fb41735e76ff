/// R4's MedicationRequest.status.
public enum PrescriptionStatus: String, Hashable, Sendable, CaseIterable, Codable {
  case active
  case onHold = "on-hold"
  case cancelled, completed
  case enteredInError = "entered-in-error"
  case stopped, draft, unknown
}

public enum PrescriptionEvent: String, Hashable, Sendable, CaseIterable, Codable {
  /// Part of the item was dispensed.
  case dispensePart
  /// The item was fully dispensed.
  case dispense
  case cancel
}

extension LifeCycles {
  /// The status changes of an item of a prescription.
  public static let prescription = LifeCycle<PrescriptionStatus, PrescriptionEvent>([
    (from: [.active], event: .dispensePart, to: .active),
    (from: [.active], event: .dispense, to: .completed),
    (from: [.active, .onHold], event: .cancel, to: .cancelled),
  ])
}
