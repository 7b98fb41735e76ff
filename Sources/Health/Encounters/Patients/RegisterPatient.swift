/// Creates a patient record. Fails with `duplicate` if one of its verified national numbers is already verified for
/// another active patient.
public struct RegisterPatient: EncounterOperation {
  public static let name = "registerPatient"
  /// The home nation of the new record.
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

/// Replaces a patient's details, for example to add a verified number or to correct a name. A recorded death or
/// restriction is kept unless the new version explicitly denies it.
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
    let loaded = try view.subject(R4.Patient.self, id)
    try view.requireValidNumbers(patient, besidesThoseOf: loaded.resource.json)
    view.note(encounter: nil, patient: id)
    view.sentWhole = [id]
    if let replacedBy = loaded.resource.replacedBy {
      throw .refused(
        EncounterError(
          .invalidTransition, "the record was merged into another: amend the surviving record instead",
          about: ["\(R4.Patient.type)/\(replacedBy)"]))
    }
    if let stated = patient.json["id"], stated.string != id.text, patient.id.map(loaded.resource.replaces) != true {
      throw .refused(.contradicting("Patient.id", "refers to another patient, not the one in the request"))
    }
    try view.requireReferred(by: patient, before: loaded.resource)
    let differences = PersonIdentity(patient: patient.json).contradictions(
      withEarlier: PersonIdentity(patient: loaded.resource.json))
    if differences.count > 1, let text = differences.text {
      view.warnings.append(
        EncounterWarning(
          .contradiction, "the \(text) have changed: check that you amended the correct patient",
          about: [loaded.reference]))
    }
    try view.warnOfRenumbering(loaded, to: patient)
    var changed = view.next(patient, after: loaded.resource, id)
    changed.json.setIntent(loaded.resource.intent)
    return try view.update(loaded, changed)
  }
}
