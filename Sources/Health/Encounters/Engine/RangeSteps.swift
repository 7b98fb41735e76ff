import QuartetBase
import QuartetClient

// An operation's `decide` can only read individual rows. These protocols add steps before or after its transaction,
// mostly for work that needs range reads, or change how it is retried.

/// An operation with a precondition that is checked before `decide` runs, typically with range reads.
protocol CheckedFirst: EncounterOperation {
  func check<Store>(in store: EncounterStore<Store>, _ request: Request, _ clock: Deadline) async throws(EncounterError)
}

/// An operation that fetches data before `decide` runs. That data is not part of the argument digest, so a retry still
/// counts as the same request if it finds more.
protocol Prepared: EncounterOperation {
  func prepared<Store>(in store: EncounterStore<Store>, _ clock: Deadline) async -> Self
}

/// An operation whose main effect must succeed even if a side effect cannot. After such a failure it is retried with
/// ``Request/isMinimal``, and warns of the side effects that it skips.
protocol Reducible: EncounterOperation {
  func isReduced(after error: EncounterError) -> Bool
}

extension Reducible {
  func isReduced(after error: EncounterError) -> Bool { error.code == .unauthorised }
}

/// An operation that copies changeable state from other nations. Each attempt reads everything anew, and one that
/// finds nothing to change commits nothing, not even a request record.
protocol Reconciling: EncounterOperation {}

/// An operation with a follow-up step after its transaction. Retrying the request runs that step again.
protocol FollowedUp: EncounterOperation {
  /// Runs the follow-up step. The request has already committed, so failures are reported as warnings instead of
  /// thrown.
  func followUp<Store>(
    in store: EncounterStore<Store>, _ request: Request, _ clock: Deadline, _ performed: inout Performed<Result>
  ) async
}

extension FollowedUp {
  /// Calls `followUp` from generic code, where the compiler cannot prove that `Other` is this operation's result type.
  func followingUp<Store, Other>(
    _ performed: Performed<Other>, in store: EncounterStore<Store>, _ request: Request, _ clock: Deadline
  ) async -> Performed<Other> {
    guard var own = performed as? Performed<Result> else { return performed }
    await followUp(in: store, request, clock, &own)
    return own as? Performed<Other> ?? performed
  }
}

extension EncounterWarning {
  /// A marker that an operation stores in its request record if a follow-up step is due. That step removes it from the
  /// response. Records from earlier releases lack the marker, so retrying their requests starts no such step.
  static func unfinished(_ encounter: ResourceID) -> EncounterWarning {
    EncounterWarning(
      .unfinished,
      "the change may not have been applied to all of the call's resources: "
        + "repeat the request with the Quartet release that first sent it",
      about: ["\(R4.Encounter.type)/\(encounter)"])
  }
}

extension Performed {
  /// Removes the `unfinished` marker from the warnings, and returns whether it was present.
  mutating func takeUnfinished() -> Bool {
    defer { warnings.removeAll { $0.code == .unfinished } }
    return warnings.contains { $0.code == .unfinished }
  }
}

/// An operation with warnings that need range reads, such as those about allergies. The reads run in parallel with
/// `decide`, and the warnings are stored in the request record.
protocol Advised: EncounterOperation {
  /// Looks up the warnings. A failed read is reported as a warning instead of thrown.
  func advice<Store>(from store: EncounterStore<Store>, _ clock: Deadline) async -> Advice
}

/// The warnings and allergy status that an ``Advised`` operation has looked up.
struct Advice: Sendable {
  /// Nil if the patient was not found. A warning then says so.
  var patient: ResourceID?
  var warnings: [EncounterWarning] = []
  var allergyStatus: SafetySummary.AllergyStatus?

  func allergyStatus(of decided: ResourceID?) -> SafetySummary.AllergyStatus? {
    allergyStatus != nil && decided != nil && patient != decided ? .unread : allergyStatus
  }

  /// Returns the warnings, provided that they concern the patient whom the operation acted on. The encounter may have
  /// been linked to another patient since the lookup.
  func warnings(about decided: ResourceID?) -> [EncounterWarning] {
    guard patient != nil, patient != decided else { return warnings }
    return [.allergiesUnchecked("the encounter's patient has just changed")]
  }
}
