import QuartetBase

/// Work that a decision leaves to the operation's follow-up, because a transaction cannot do it.
///
/// The request record stores each step as the warning that is true while the step is not done. So a repeat resumes the
/// work, and a caller whose follow-up fails, or whose release lacks it, is told. This file alone knows that mapping.
enum PendingStep: Hashable, Sendable {
  /// Apply the change to the call's other resources, or look for its orders.
  case finish(call: ResourceID)
  /// Synchronise the task that the request is about, which another nation has taken over.
  case passOn(task: ResourceID)
  /// Synchronise another task of the call.
  case update(task: ResourceID)
  /// Copy what the request stated about a patient to the record in another nation.
  case copyDetails(patient: ResourceID)
  /// Look for the help among the ended tasks of these calls.
  case confirm(Help, calls: [ResourceID])
  /// Finish the link of an order's call. The order and the patient are given as `Type/id`. This warning always stays.
  case finishLink(call: ResourceID?, order: String, patient: String?)

  enum Help: Hashable, Sendable { case ambulance, callback, clinician }

  /// The codes of the warnings that a follow-up may have removed from the answer, although the record still has them.
  static let provisionalCodes: [EncounterWarning.Code] = [
    .unfinished, .notUpdated, .notPassedOn, .noAmbulance, .noCallback, .noClinician,
  ]

  /// Returns nil for a warning that stands for no step. It ignores the message, which differs between releases.
  init?(stored warning: EncounterWarning) {
    let names: [LocalReference] = warning.about.compactMap { LocalReference($0) }
    let calls: [ResourceID] = names.filter { $0.type == R4.Encounter.type }.map(\.id)
    guard let first = names.first?.id else { return nil }
    switch warning.code {
    case .unfinished: self = .finish(call: first)
    case .notPassedOn: self = .passOn(task: first)
    case .notUpdated: self = names[0].type == R4.Patient.type ? .copyDetails(patient: first) : .update(task: first)
    case .noAmbulance: self = .confirm(.ambulance, calls: calls)
    case .noCallback: self = .confirm(.callback, calls: calls)
    case .noClinician: self = .confirm(.clinician, calls: calls)
    case .relinked:
      let patient: String? = warning.about.dropFirst().first { LocalReference($0)?.type != R4.Encounter.type }
      self = .finishLink(call: calls.first, order: warning.about[0], patient: patient)
    default: return nil
    }
  }

  var stored: EncounterWarning {
    func call(_ id: ResourceID) -> String { "\(R4.Encounter.type)/\(id)" }
    switch self {
    case .finish(let id):
      let text: String =
        "the change may not have been applied to all of the call's resources: "
        + "repeat the request with the Quartet release that first sent it"
      return EncounterWarning(.unfinished, text, about: [call(id)])
    case .passOn(let task):
      let text: String =
        "a service in another nation has the task, "
        + "and may not have received the new priority or location yet: ring that service"
      return EncounterWarning(.notPassedOn, text, about: ["\(R4.Task.type)/\(task)"])
    case .update(let task):
      let text: String =
        "one of the call's tasks may not have been updated, "
        + "because it is in another nation or you lack permission to change it: ring the service that has the task"
      return EncounterWarning(.notUpdated, text, about: ["\(R4.Task.type)/\(task)"])
    case .copyDetails(let patient):
      let text: String =
        "the patient's record is in another nation, and does not have the new details yet: "
        + "they are kept here, and are copied when that nation answers"
      return EncounterWarning(.notUpdated, text, about: ["\(R4.Patient.type)/\(patient)"])
    case .confirm(.ambulance, let calls):
      let text: String =
        "the call was triaged as needing an ambulance, but none was open then or requested since: "
        + "check whether one is needed"
      return EncounterWarning(.noAmbulance, text, about: calls.map(call))
    case .confirm(.callback, let calls):
      let text: String =
        "the call was triaged as needing a callback, but no callback of that urgency was claimed since: "
        + "check whether one is needed"
      return EncounterWarning(.noCallback, text, about: calls.map(call))
    case .confirm(.clinician, let calls):
      let text: String =
        "this is a repeat caller, and no clinician is known to have called back or attended: "
        + "reopen the encounter and ask for a callback"
      return EncounterWarning(.noClinician, text, about: calls.map(call))
    case .finishLink(let id, let order, let patient):
      let text: String =
        "this order was created for a different patient record, "
        + "and its call has since been linked to this patient: check who the order is for"
      return EncounterWarning(.relinked, text, about: [order, patient, id.map(call)].compactMap(\.self))
    }
  }
}

extension DecisionView {
  mutating func postpone(_ step: PendingStep) { warnings.append(step.stored) }
  mutating func postponeOnce(_ step: PendingStep) { warnOnce(step.stored) }
}

extension RequestRecord {
  var pendingSteps: [PendingStep] { warnings.compactMap(PendingStep.init) }
}

extension Performed {
  /// Adds the warnings of the request record, and the steps that they stand for.
  func resuming(_ stored: [EncounterWarning]) -> Performed {
    var performed: Performed = warning(stored)
    performed.pendingSteps = stored.compactMap(PendingStep.init)
    return performed
  }

  /// Marks a step as done, which removes its warning from the answer.
  mutating func complete(_ step: PendingStep) {
    pendingSteps.removeAll { $0 == step }
    warnings.removeAll { PendingStep(stored: $0) == step }
  }

  /// Completes the step `finish`, and returns its call. Returns nil if there is none, as in an earlier release's record.
  mutating func takeCallToFinish() -> ResourceID? {
    for case .finish(let call) in pendingSteps {
      complete(.finish(call: call))
      return call
    }
    return nil
  }

  /// The tasks of the steps `passOn`.
  var tasksToPassOn: [ResourceID] { pendingSteps.compactMap { if case .passOn(let task) = $0 { task } else { nil } } }
}
