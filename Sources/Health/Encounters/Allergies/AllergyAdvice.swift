/// The allergy warnings and status for a prescription or dispense.
struct AllergyAdvice: Advice {
  /// Whose allergies were read. Nil if the patient was not found, in which case a warning says so.
  var patient: ResourceID?
  var warnings: [EncounterWarning]
  var status: SafetySummary.AllergyStatus

  func warnings(about decided: ResourceID?) -> [EncounterWarning] {
    guard patient != nil, patient != decided else { return warnings }
    return [.allergiesUnchecked("the encounter's patient has just changed")]
  }

  func complete<Result>(_ performed: inout Performed<Result>, about decided: ResourceID?) {
    performed.allergyStatus = decided != nil && patient != decided ? .unread : status
  }
}
