import QuartetJSON

extension EncounterWarning {
  /// Returns the warnings about the content of a resource that is about to be stored, whichever interface sent it.
  /// - Parameter before: the stored version. What it had already is not warned of again.
  static func ofContent(_ resource: JSONValue, before: JSONValue?, named name: String) -> [EncounterWarning] {
    guard resource.hasDeceasedWithoutValue, before?.hasDeceasedWithoutValue != true else { return [] }
    let text: String =
      "'deceased' has an extension but no value, so no death is recorded: if the patient has died, send "
      + "'deceasedBoolean: true'"
    return [EncounterWarning(.incomplete, text, about: [name])]
  }
}

extension JSONValue {
  /// Whether a Patient has only an extension for `deceased`, such as a data-absent reason. The sender may mean a death
  /// at an unknown time, or that it does not know whether the patient lives.
  fileprivate var hasDeceasedWithoutValue: Bool {
    let fields: [String] = ["deceasedBoolean", "deceasedDateTime"]
    return resourceType == R4.Patient.type && fields.allSatisfy { self[$0] == nil }
      && fields.contains { self["_" + $0] != nil }
  }
}
