import QuartetBase
import QuartetClient

// A decision reads single rows. What needs a range of rows is done before or after its transaction.

/// An operation that is checked against ranges of rows before it is decided.
protocol CheckedFirst: EncounterOperation {
  func check<Store>(in store: EncounterStore<Store>, _ request: Request, _ clock: Deadline) async throws(EncounterError)
}

/// An operation that looks something up before it is decided. What it finds is no argument, so a repeat may find more.
protocol Prepared: EncounterOperation {
  func prepared<Store>(in store: EncounterStore<Store>, _ clock: Deadline) async -> Self
}

/// An operation whose main effect must not fail for a side effect. After such a failure it is decided once more with
/// ``Request/isMinimal``, and warns of what it leaves out.
protocol Reducible: EncounterOperation {
  func isReduced(after error: EncounterError) -> Bool
}

extension Reducible {
  func isReduced(after error: EncounterError) -> Bool { error.code == .unauthorised }
}

/// An operation that copies changeable state from other nations. Each attempt reads everything anew, and one that
/// finds nothing to change commits nothing, not even a request record.
protocol Reconciling: EncounterOperation {}

/// An operation that has more to do after its transaction. A repeat of the request does that again.
protocol FollowedUp: EncounterOperation {
  /// It cannot fail, because the request has been carried out. It says in the warnings what it could not do.
  func followUp<Store>(
    in store: EncounterStore<Store>, _ request: Request, _ clock: Deadline, _ performed: inout Performed<Result>
  ) async
}

extension FollowedUp {
  /// The same for a caller that does not know that `Other` is this operation's result.
  func followingUp<Store, Other>(
    _ performed: Performed<Other>, in store: EncounterStore<Store>, _ request: Request, _ clock: Deadline
  ) async -> Performed<Other> {
    guard var own = performed as? Performed<Result> else { return performed }
    await followUp(in: store, request, clock, &own)
    return own as? Performed<Other> ?? performed
  }
}

extension EncounterWarning {
  /// A decision records this if a step follows its transaction, and the step takes it back. So the repeat of a request
  /// that an earlier release carried out starts no such step.
  static func unfinished(_ encounter: ResourceID) -> EncounterWarning {
    EncounterWarning(
      .unfinished, "the change may not have reached everything in the call: repeat the request with this release",
      about: ["\(R4.Encounter.type)/\(encounter)"])
  }
}

extension Performed {
  /// Takes the warning `unfinished` back, and returns whether there was one.
  mutating func takeUnfinished() -> Bool {
    defer { warnings.removeAll { $0.code == .unfinished } }
    return warnings.contains { $0.code == .unfinished }
  }
}

/// An operation whose caller is warned of things that only ranges of rows tell. They are read while it decides, and
/// the warnings go into the request's record.
protocol Advised: EncounterOperation {
  /// It cannot fail. It says in the warnings what it could not read.
  func advice<Store>(from store: EncounterStore<Store>, _ clock: Deadline) async -> Advice
}

/// What was found out about a patient.
struct Advice: Sendable {
  /// Nil if the patient was not found. A warning then says so.
  var patient: ResourceID?
  var warnings: [EncounterWarning] = []
  var allergyStatus: SafetySummary.AllergyStatus?

  func allergyStatus(of decided: ResourceID?) -> SafetySummary.AllergyStatus? {
    allergyStatus != nil && decided != nil && patient != decided ? .unread : allergyStatus
  }

  /// The encounter may have been linked to another patient since the search.
  func warnings(about decided: ResourceID?) -> [EncounterWarning] {
    guard patient != nil, patient != decided else { return warnings }
    return [.allergiesUnchecked("the encounter's patient has just changed")]
  }
}
