import QuartetJSON

/// Records an allergy or intolerance. It is stored in its encounter's nation or, without an encounter, in the
/// patient's.
public struct RecordAllergy: EncounterOperation, Decodable {
  public static let name = "recordAllergy"
  public static let traits: OperationTraits<Self> = OperationTraits(creates: [], readsAllergies: false, lifts: nil)
  public var patient: ResourceID
  /// The allergy to record. Its clinical status defaults to active, unless it is refuted or entered in error.
  public var allergy: R4.AllergyIntolerance
  /// The encounter in which the allergy became known.
  public var encounter: ResourceID?

  public init(_ allergy: R4.AllergyIntolerance, of patient: ResourceID, in encounter: ResourceID? = nil) {
    self.patient = patient
    self.allergy = allergy
    self.encounter = encounter
  }

  public var home: Nation? { (encounter ?? allergy.encounter)?.home ?? patient.home }

  public func decide(_ view: inout DecisionView) throws(DecisionStop) -> VersionedID {
    let type = R4.AllergyIntolerance.type
    try view.requireNew(allergy, type)
    try view.requireValidCodes(in: allergy.json["code"], at: "\(type).code")
    var body = allergy.json
    let own = JSONValue.reference(R4.Patient.type, patient)
    body.setMember("patient", to: try view.patient(stated: body["patient"], in: body, is: own, at: "\(type).patient"))
    if let encounter {
      let found = try view.evidence(R4.Encounter.self, encounter)
      let reference = try view.encounter(stated: body["encounter"], is: encounter, found, at: "\(type).encounter")
      body.setMember("encounter", to: reference)
    }
    let status = body["verificationStatus"]?.codes.contains("refuted") == true ? "inactive" : "active"
    if !body.isEnteredInError { body.fillMember("clinicalStatus", with: EndAllergy.clinicalStatus(status)) }
    body.fillMember("recordedDate", with: .instant(view.at))
    let made = VersionedID(
      type: type, id: ResourceID(home: view.home, inMinuteOf: view.request.id, role: "allergy"), version: 1)
    try view.createFinding(body, made.id)
    view.warnOfReplaced(in: allergy.json, by: body, at: type, of: made)
    return made
  }
}

/// Ends an allergy, so that prescribers are not warned of it any more. Its history stays.
public struct EndAllergy: EncounterOperation, Decodable {
  public static let name = "endAllergy"
  public static let traits: OperationTraits<Self> = OperationTraits(creates: [], readsAllergies: false, lifts: nil)

  /// The reason why an allergy no longer applies.
  public enum Ending: String, Hashable, Sendable, CaseIterable, Codable {
    /// The patient does not react any more.
    case resolved
    /// A test has shown that the patient does not react.
    case refuted
    /// The allergy was recorded for this patient by mistake.
    case enteredInError = "entered-in-error"
  }

  public var allergy: ResourceID
  public var ending: Ending
  public var reason: String

  public init(_ allergy: ResourceID, as ending: Ending, reason: String) {
    self.allergy = allergy
    self.ending = ending
    self.reason = reason
  }

  public var home: Nation? { allergy.home }

  public func decide(_ view: inout DecisionView) throws(DecisionStop) -> VersionedID {
    try view.require(!reason.isEmpty, "reason", "a reason is required to end an allergy")
    let loaded = try view.subject(R4.AllergyIntolerance.self, allergy)
    guard !loaded.resource.json.isEnteredInError else {
      throw .refused(EncounterError(.invalidTransition, "the allergy was entered in error", about: [loaded.reference]))
    }
    view.note(encounter: loaded.resource.encounter, patient: loaded.resource.patient)
    var changed = loaded.resource
    switch ending {
    case .resolved: changed.json.setMember("clinicalStatus", to: Self.clinicalStatus("resolved"))
    case .refuted:
      changed.json.setMember("clinicalStatus", to: Self.clinicalStatus("inactive"))
      changed.json.setMember("verificationStatus", to: .concept(Vocabulary.allergyVerification, "refuted"))
    case .enteredInError: changed.json.markEnteredInError()
    }
    let note: JSONValue = ["time": .instant(view.at), "text": .string(reason)]
    changed.json.setMember("note", to: .array((changed.json["note"]?.array ?? []) + [note]))
    return try view.update(loaded, changed, isHidden: ending == .enteredInError)
  }

  fileprivate static func clinicalStatus(_ code: String) -> JSONValue { .concept(Vocabulary.allergyStatus, code) }
}
