package import QuartetBase
package import QuartetJSON

/// Stores a new version of an observation, condition, procedure or allergy. Its patient and encounter cannot change.
package struct ReviseFinding: EncounterOperation {
  package static let name = "reviseFinding"
  package static let traits: OperationTraits<Self> = OperationTraits(creates: [], readsAllergies: false, lifts: nil)
  package let id: ResourceID
  package let json: JSONValue
  /// The resource with its references resolved to Quartet's ids. See ``SaveResources/Entry/resolved``.
  package var resolved: JSONValue

  private enum CodingKeys: CodingKey { case id, json }

  package init(_ id: ResourceID, to json: JSONValue) {
    self.id = id
    self.json = json
    resolved = json
  }

  package var home: Nation? { id.home }

  package func decide(_ view: inout DecisionView) throws(DecisionStop) -> VersionedID {
    let json = resolved
    let type = json.resourceType ?? ""
    try view.require(
      SaveResources.findingTypes.contains(type), type,
      "this resource type cannot be updated directly: use a FHIR $operation"
    )
    guard let before = try view.stored(type, id) else { throw .refused(.notFound(type, id)) }
    if let expected = view.request.expectedVersion, expected != before.head.version {
      throw .refused(.wrongVersion(before.head.version, not: expected, of: "\(type)/\(id)"))
    }
    for member in [json.patientMember, "encounter"]
    where json[member]?["reference"] != before.body[member]?["reference"]
      || json[member]?["identifier"] != before.body[member]?["identifier"]
    {
      throw .refused(
        EncounterError(
          .anothersRecord, "'\(member)' cannot change: mark the resource as entered in error, and create another",
          about: ["\(type)/\(id)"], path: "\(type).\(member)"))
    }
    if before.body.isEnteredInError, !json.isEnteredInError, let encounter = json.encounterReferred {
      let status = try view.evidence(R4.Encounter.self, encounter).status
      try view.require(
        status != .enteredInError, "\(type).encounter",
        "the encounter was entered in error: create a new resource without the encounter")
    }
    try view.requireReferred(by: AnyResource(json), before: AnyResource(before.body))
    view.note(encounter: json.encounterReferred, patient: json[json.patientMember]?.referenced(R4.Patient.type))
    view.sentWhole = [id]
    try view.stageFinding(json, type, id, replacing: before)
    return VersionedID(type: type, id: id, version: before.head.version + 1)
  }
}

extension DecisionView {
  /// Stores a new observation, condition, procedure or allergy unchanged, and returns its patient.
  @discardableResult
  mutating func createFinding(_ body: JSONValue, _ id: ResourceID) throws(DecisionStop) -> ResourceID {
    let type = body.resourceType ?? ""
    let subject = try namedPatient(in: body)
    var own = JSONValue.reference(R4.Patient.type, subject)
    // Validate only references to encounters in this cluster. Another system's encounter is given by URL or identifier,
    // and the finding is then indexed under its patient.
    if let text = body["encounter"]?["reference"]?.string, !text.hasPrefix("#"), !text.contains("://") {
      guard let encounter = body.encounterReferred else {
        let advice = "write Encounter/ID for an encounter in Quartet, or an identifier or full URL for an external one"
        throw .refused(.invalid("\(type).encounter", "'\(type).encounter' cannot be resolved: \(advice)"))
      }
      own = try self.subject(of: encounter, gaining: body) ?? [:]
      try requireExists(R4.Patient.type, subject)
      note(encounter: encounter, patient: subject)
    } else {
      _ = try activePatient(subject)
      note(encounter: encounter, patient: subject)
    }
    _ = try patient(stated: body[body.patientMember], in: body, is: own, at: "\(type).\(body.patientMember)")
    guard try fresh(Keys.head(type, id)) == nil else {
      throw .refused(
        .damaged(
          "the resource already exists, but the record of the request that created it is missing", ["\(type)/\(id)"]))
    }
    try stageFinding(body, type, id, replacing: nil)
    return subject
  }

  /// Returns the encounter's patient reference, after checking that the resource may be added to the encounter in this
  /// nation.
  mutating func subject(of encounter: ResourceID, gaining resource: JSONValue, isRevision: Bool = false)
    throws(DecisionStop) -> JSONValue?
  {
    let type: String = resource.resourceType ?? ""
    let found = try evidence(R4.Encounter.self, encounter)
    // An archived encounter accepts a new resource only if archiving would leave it in the cluster, as with allergies.
    if !isRevision, ArchivableResources.includes(resource, isImported: true) { try found.requireNotArchived() }
    try require(
      found.status != .enteredInError, "\(type).encounter",
      "the encounter was entered in error: leave it out, or name the right one")
    if type == R4.AllergyIntolerance.type {
      let nation = try home(of: R4.Encounter.type, encounter)
      try require(
        nation == home, "\(type).encounter", "an allergy must be stored in its encounter's nation, '\(nation)'")
    }
    return found.json["subject"]
  }

  func requireSubstance(in json: JSONValue) throws(DecisionStop) {
    guard let allergy = R4.AllergyIntolerance(json: json), !json.isEnteredInError else { return }
    try require(
      !allergy.substances.isEmpty, "AllergyIntolerance.code",
      "the allergy must name the substance that the patient reacts to")
  }

  func namedPatient(in body: JSONValue) throws(DecisionStop) -> ResourceID {
    guard let patient = body[body.patientMember]?.referenced(R4.Patient.type) else {
      let path = "\(body.resourceType ?? "").\(body.patientMember)"
      let advice = "write Patient/ID, or give the NHS, CHI or H&C number as its identifier"
      throw .refused(.invalid(path, "'\(path)' must name a patient stored in Quartet: \(advice)"))
    }
    return patient
  }

  fileprivate mutating func stageFinding(
    _ json: JSONValue, _ type: String, _ id: ResourceID, replacing before: StoredResource?
  )
    throws(DecisionStop)
  {
    try requireSubstance(in: json)
    // Check references that are nested inside the patient and encounter fields. The general reference check skips these
    // two fields.
    for var member in [json[json.patientMember], json["encounter"]].compactMap(\.self) {
      member.setMember("reference", to: nil)
      for reference in member.localReferences where reference.mustExist {
        try requireExists(reference.type, reference.id)
      }
    }
    var body = json
    body.setMember("id", to: .string(id.text))
    stage(
      Staged(
        type: type, id: id, before: before, body: body, isHidden: json.isEnteredInError,
        isImported: before?.head.isImported ?? false))
  }
}

/// Wraps a resource of any type, so that it can be passed to the reference checks.
struct AnyResource: R4Resource {
  static let type = ""
  var json: JSONValue
  init(_ json: JSONValue) { self.json = json }
  init?(json: JSONValue) { self.json = json }
}

extension JSONValue {
  /// The name of the field in which an encounter or a finding refers to its patient.
  package var patientMember: String { resourceType == R4.AllergyIntolerance.type ? "patient" : "subject" }
}
