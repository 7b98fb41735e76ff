import QuartetJSON

/// Creates a patient record. Fails with `duplicate` if one of its verified national numbers is already verified for
/// another active patient.
public struct RegisterPatient: EncounterOperation, Decodable {
  public static let name = "registerPatient"
  public static let traits: OperationTraits<Self> = OperationTraits(creates: [], readsAllergies: false, lifts: nil)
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
    try view.requirePossibleDates(patient)
    let version = try view.create(patient, role: "patient")
    view.note(encounter: nil, patient: version.id)
    return version
  }
}

/// Replaces a patient's details, for example to add a verified number or to correct a name. A recorded death or
/// restriction is kept unless the new version explicitly denies it.
///
/// The request must expect the version that was edited, unless the resource has that in `meta.versionId`. Details that
/// describe another person are refused; a wrong national number needs ``CorrectNumber``.
public struct AmendPatient: EncounterOperation, Decodable {
  public static let name = "amendPatient"
  public static let traits: OperationTraits<Self> = OperationTraits(
    creates: [], readsAllergies: false, lifts: { [.replacing($0.id, with: $0.patient)] })
  public var id: ResourceID
  public var patient: R4.Patient

  public init(_ id: ResourceID, to patient: R4.Patient) {
    self.id = id
    self.patient = patient
  }

  public var home: Nation? { id.home }

  public func decide(_ view: inout DecisionView) throws(DecisionStop) -> VersionedID {
    let loaded = try view.subject(R4.Patient.self, id)
    guard
      let edited = view.request.expectedVersion ?? patient.json["meta"]?["versionId"]?.string.flatMap({ UInt64($0) })
    else {
      let text: String =
        "give the version that you edited, so that no later change is lost: "
        + "as the request's expected version (--expect-version), or in 'meta.versionId'"
      throw .refused(.invalid("Patient.meta.versionId", text))
    }
    guard edited == loaded.version else {
      throw .refused(.wrongVersion(loaded.version, not: edited, of: loaded.reference))
    }
    var amendment: AmendPatient = self
    amendment.patient.json = patient.json.withoutExportMeta
    let version: VersionedID = try amendment.replace(loaded, &view)
    try view.require(
      patient.isActive || !loaded.resource.isActive, "Patient.active",
      "only a merge makes a record inactive: leave 'active' as it is, and merge the records")
    let before: PersonIdentity = PersonIdentity(patient: loaded.resource.json)
    guard let obstacle = PersonIdentity(patient: patient.json).obstacle(toReplacing: before) else { return version }
    let text: String =
      "the new details may describe another person: \(obstacle). Check the id. "
      + "If it is right, correct one detail at a time, or keep the stored name with 'use: old'. "
      + "Correct a number with 'quartet patient correct-number' ($correctNumber)"
    throw .refused(EncounterError(.anothersRecord, text, about: [loaded.reference]))
  }

  func replace(_ loaded: Loaded<R4.Patient>, _ view: inout DecisionView) throws(DecisionStop) -> VersionedID {
    try view.requireValidNumbers(patient, besidesThoseOf: loaded.resource.json)
    try view.requirePossibleDates(patient, besidesThoseOf: loaded.resource.json)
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
