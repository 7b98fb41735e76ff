import QuartetBase
import QuartetClient

// A decision reads single rows. What needs a range of rows is done before or after its transaction.

/// An operation that is checked against ranges of rows before it is decided.
protocol CheckedFirst: EncounterOperation {
  func check<Store>(in store: EncounterStore<Store>, _ request: Request, _ clock: Deadline) async throws(EncounterError)
}

/// An operation that has more to do after its transaction. A repeat of the request does that again.
protocol FollowedUp: EncounterOperation {
  /// It cannot fail, because the request has been carried out. It says in `warnings` what it could not do.
  func followUp<Store>(
    in store: EncounterStore<Store>, _ request: Request, _ clock: Deadline, isRepeat: Bool,
    warnings: inout [EncounterWarning]
  ) async
}
