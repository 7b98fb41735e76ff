import QuartetBase
import QuartetClient

// An operation's `decide` can only read individual rows. These protocols add steps before or after its transaction,
// mostly for work that needs range reads, or change how it is retried.

/// An operation with a precondition that is checked before `decide` runs, typically with range reads.
protocol CheckedFirst: EncounterOperation {
  func check<Store>(in store: EncounterStore<Store>, _ request: Request, _ clock: Deadline) async throws(EncounterError)
}

/// An operation that fetches data before `decide` runs. The fetched data is left out of the digest of arguments by
/// which a retry is recognised, so a retry counts as the same request even if it fetches different data.
protocol Prepared: EncounterOperation {
  func prepared<Store>(in store: EncounterStore<Store>, _ clock: Deadline) async -> Self
}

/// An operation with optional writes, whose failure must not block its main write. If the first attempt fails (by
/// default, for lack of permission), it is retried with ``Request/isMinimal`` set. The retry skips the optional writes,
/// and warns that it did.
protocol Reducible: EncounterOperation {
  func isReduced(after error: EncounterError) -> Bool
}

extension Reducible {
  func isReduced(after error: EncounterError) -> Bool { error.code == .unauthorised }
}

/// An operation that brings a local resource up to date with data in other nations. That data can change at any time,
/// so each attempt reads it all again. An attempt that finds nothing to update commits nothing, not even a request
/// record.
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
  /// A warning that serves as an internal flag: the operation has more work to do in `followUp`, after its transaction.
  ///
  /// The flag is saved in the request record, so a retry does that work too. `followUp` removes it from the response.
  /// Records from earlier releases lack the flag, so retrying their requests does not start that work.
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

  /// Returns the warnings if they were looked up for `decided`, the patient whom the operation acted on. If the
  /// encounter was linked to another patient after the lookup, returns a warning that allergies were not checked
  /// instead.
  func warnings(about decided: ResourceID?) -> [EncounterWarning] {
    guard patient != nil, patient != decided else { return warnings }
    return [.allergiesUnchecked("the encounter's patient has just changed")]
  }
}
