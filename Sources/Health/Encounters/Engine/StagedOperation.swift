import QuartetBase
import QuartetClient

/// The life cycle of an operation: prepare, check, advise, fall back and follow up.
///
/// `decide` is pure, and can only read single rows. These steps run around it, and read through a ``CheckReader``. The
/// steps before the commit share half of the request's time. Each step has a default that does nothing, which is also
/// what an operation gets that does not conform.
protocol StagedOperation<Result>: EncounterOperation {
  /// Whether the operation brings a resource up to date with other nations. Their data can change at any time, so each
  /// attempt reads it again. An attempt that finds nothing to update commits nothing, not even a request record.
  static var isReconciling: Bool { get }

  /// The patient record that the operation creates or amends. Its national numbers are looked up before the decision.
  var recorded: R4.Patient? { get }
  /// The id of that record, or nil if it is new.
  var amended: ResourceID? { get }

  /// Returns the operation with the data that `decide` cannot look up. That data must be left out of `CodingKeys`, so that
  /// a retry counts as the same request although it finds other data. A minimal request skips this step.
  func prepared(_ reader: CheckReader) async -> Self

  /// Refuses the request before the other steps run. The keys are not checked yet, so it must not search for patients.
  func check(_ reader: CheckReader, _ request: Request) async throws(EncounterError)

  /// Looks up warnings while `decide` runs. They are stored in the request record.
  func advice(_ reader: CheckReader) async -> (any Advice)?

  /// Runs once just before the first attempt to commit, and once more after the request has succeeded. Its warnings are
  /// not stored.
  func accompany(_ decision: DecisionView, isCommitted: Bool, _ reader: CheckReader) async
    -> [EncounterWarning]

  /// Returns what to try after `error`, so that an optional write does not block the main one. Each fallback must do
  /// less than the one before, and warn of what it leaves out.
  func fallback(after error: EncounterError, of request: Request) -> (operation: Self, request: Request)?

  /// Runs after the commit, and again on each repeat of the request. It reports a failure as a warning.
  func followUp(_ reader: CheckReader, _ request: Request, _ performed: inout Performed<Result>) async

  /// Runs instead if the request fails and has no fallback. Returns the request if it should be tried again.
  func recover(from error: EncounterError, of request: Request, _ reader: CheckReader) async -> Request?
}

extension StagedOperation {
  static var isReconciling: Bool { false }
  var recorded: R4.Patient? { nil }
  var amended: ResourceID? { nil }

  func prepared(_ reader: CheckReader) async -> Self { self }
  func check(_ reader: CheckReader, _ request: Request) async throws(EncounterError) {}
  func advice(_ reader: CheckReader) async -> (any Advice)? { nil }
  func fallback(after error: EncounterError, of request: Request) -> (operation: Self, request: Request)? { nil }
  func followUp(_ reader: CheckReader, _ request: Request, _ performed: inout Performed<Result>) async {}
  func recover(from error: EncounterError, of request: Request, _ reader: CheckReader) async -> Request? {
    nil
  }
  func accompany(_ decision: DecisionView, isCommitted: Bool, _ reader: CheckReader) async
    -> [EncounterWarning]
  { [] }

  /// The usual fallback: the same operation with ``Request/isMinimal`` set, once.
  func minimal(_ request: Request, if isWanted: Bool) -> (operation: Self, request: Request)? {
    guard isWanted, !request.isMinimal else { return nil }
    var minimal: Request = request
    minimal.isMinimal = true
    return (self, minimal)
  }
}
