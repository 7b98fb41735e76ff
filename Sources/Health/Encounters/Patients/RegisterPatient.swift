/// Records a patient. A verified number that another active patient has is refused (`duplicate`).
public struct RegisterPatient: EncounterOperation {
  public static let name = "registerPatient"
  /// Where the record is at home.
  public var nation: Nation
  public var patient: R4.Patient

  public init(at nation: Nation, _ patient: R4.Patient) {
    self.nation = nation
    self.patient = patient
  }

  public var home: Nation? { nation }

  public func decide(_ view: inout DecisionView) throws(DecisionStop) -> VersionedID {
    try view.requireNew(patient, R4.Patient.type)
    try view.requireValidNumbers(patient)
    let version = try view.create(patient, role: "patient")
    view.note(encounter: nil, patient: version.id)
    return version
  }
}

/// Replaces what is recorded of a patient: a traced number, a corrected name.
public struct AmendPatient: EncounterOperation {
  public static let name = "amendPatient"
  public var id: ResourceID
  public var patient: R4.Patient

  public init(_ id: ResourceID, to patient: R4.Patient) {
    self.id = id
    self.patient = patient
  }

  public var home: Nation? { id.home }

  public func decide(_ view: inout DecisionView) throws(DecisionStop) -> VersionedID {
    try view.requireValidNumbers(patient)
    let loaded = try view.subject(R4.Patient.self, id)
    view.note(encounter: nil, patient: id)
    if let replacedBy = loaded.resource.replacedBy {
      throw .refused(
        EncounterError(
          .invalidTransition, "the record was replaced: amend the one that took its place",
          about: ["\(R4.Patient.type)/\(replacedBy)"]))
    }
    try view.requireReferred(by: patient, before: loaded.resource)
    let differences = PersonIdentity(patient: patient.json).contradictions(
      with: PersonIdentity(patient: loaded.resource.json))
    if differences.count > 1, let text = differences.text {
      view.warnings.append(
        EncounterWarning(
          .contradiction, "the \(text) have changed: check that it is the same person", about: [loaded.reference]))
    }
    // Whoever writes the demographics anew does not undo a merge.
    var changed = patient
    for replaced in loaded.resource.replaced where !patient.replaces(replaced) { changed.setReplaces(replaced, true) }
    changed.json.setIntent(loaded.resource.intent)
    return try view.update(loaded, changed)
  }
}
