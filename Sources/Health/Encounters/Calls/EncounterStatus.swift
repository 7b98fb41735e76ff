/// R4's Encounter.status.
public enum EncounterStatus: String, Hashable, Sendable, CaseIterable, Codable {
  case planned, arrived, triaged
  case inProgress = "in-progress"
  case onLeave = "onleave"
  case finished, cancelled
  case enteredInError = "entered-in-error"
  /// Occurs only in encounters from other systems.
  case unknown

  /// True if the encounter has ended. The only remaining transition is to `enteredInError`.
  public var isTerminal: Bool {
    switch self {
    case .finished, .cancelled, .enteredInError: true
    case .planned, .arrived, .triaged, .inProgress, .onLeave, .unknown: false
    }
  }
}

public enum EncounterEvent: String, Hashable, Sendable, CaseIterable, Codable {
  /// The caller waits in the queue.
  case arrive
  /// Triage answers were saved, which shows that the caller is no longer waiting in the queue.
  case triage
  /// A disposition was set.
  case dispose
  /// A clinician or a crew is with the patient.
  case attend
  /// The patient is put under observation, which is stored as the FHIR status `onleave`.
  case leave
  case comeBack
  case close
  case cancel
  case enterInError
  /// Care was transferred, or help such as an ambulance or callback was requested. The status does not change.
  case arrange
}

extension LifeCycles {
  /// The status changes of an encounter.
  public static let encounter = LifeCycle<EncounterStatus, EncounterEvent>([
    (from: [.planned], event: .arrive, to: .arrived),
    (from: [.planned, .arrived, .inProgress], event: .triage, to: .inProgress),
    (from: [.triaged], event: .triage, to: .triaged),
    (from: [.inProgress, .triaged], event: .dispose, to: .triaged),
    (from: [.planned, .arrived, .triaged], event: .attend, to: .inProgress),
    (from: [.inProgress], event: .leave, to: .onLeave),
    (from: [.onLeave], event: .comeBack, to: .inProgress),
    (from: [.inProgress, .triaged, .unknown], event: .close, to: .finished),
    (from: [.planned, .arrived, .inProgress, .triaged, .unknown], event: .cancel, to: .cancelled),
    (
      from: EncounterStatus.allCases, event: .enterInError, to: .enteredInError
    ),
    (from: [.planned], event: .arrange, to: .planned), (from: [.arrived], event: .arrange, to: .arrived),
    (from: [.inProgress], event: .arrange, to: .inProgress), (from: [.triaged], event: .arrange, to: .triaged),
    (from: [.onLeave], event: .arrange, to: .onLeave),
  ])
}
