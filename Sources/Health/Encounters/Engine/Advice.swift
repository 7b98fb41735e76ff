import QuartetBase

/// The warnings and allergy status that an operation has looked up beside its decision.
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
