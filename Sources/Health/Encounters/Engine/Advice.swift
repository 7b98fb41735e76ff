/// What an operation has looked up beside its decision.
protocol Advice: Sendable {
  /// Returns the warnings for the request record.
  /// - Parameter patient: whom the decision acted on, which may have changed since the lookup.
  func warnings(about patient: ResourceID?) -> [EncounterWarning]

  /// Adds to the answer what the request record must not hold.
  func complete<Result>(_ performed: inout Performed<Result>, about patient: ResourceID?)
}

extension [EncounterWarning]: Advice {
  func warnings(about patient: ResourceID?) -> [EncounterWarning] { self }
  func complete<Result>(_ performed: inout Performed<Result>, about patient: ResourceID?) {}
}
