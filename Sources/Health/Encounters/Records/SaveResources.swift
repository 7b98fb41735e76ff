package import QuartetBase
package import QuartetJSON

/// Creates a patient, an encounter and findings about one person, all or nothing, by the rules of the other operations.
package struct SaveResources: EncounterOperation {
  package static let name = "saveResources"
  /// These types have no life cycle here, so they can be written as they are.
  package static let findingTypes: [String] = ["Observation", "Condition", "Procedure", R4.AllergyIntolerance.type]
  package static let types: [String] = [R4.Patient.type, R4.Encounter.type] + findingTypes

  package struct Entry: Hashable, Sendable, Encodable {
    /// The other entries refer to it by this text.
    package let placeholder: String?
    package let json: JSONValue

    package init(_ json: JSONValue, placeholder: String? = nil) {
      self.placeholder = placeholder
      self.json = json
    }
  }

  package let nation: Nation
  package let entries: [Entry]

  package init(at nation: Nation, _ entries: [Entry]) {
    self.nation = nation
    self.entries = entries
  }

  package var home: Nation? { nation }

  /// The result names the resources in the order of the entries.
  package func decide(_ view: inout DecisionView) throws(DecisionStop) -> Written {
    let types = entries.map { $0.json.resourceType ?? "" }
    try view.require(
      types.allSatisfy(Self.types.contains), "Bundle.entry", "only \(Self.types.joined(separator: ", ")) are saved")
    for single in [R4.Patient.type, R4.Encounter.type] {
      try view.require(types.count { $0 == single } <= 1, "Bundle.entry", "a transaction has one \(single) at most")
    }
    let ids = types.indices.map { id(of: $0, among: types, view.request.id) }
    var targets: [String: String] = [:]
    for place in entries.indices {
      if let placeholder = entries[place].placeholder { targets[placeholder] = "\(types[place])/\(ids[place])" }
    }
    let bodies = entries.map { $0.json.replacingReferences(targets) }
    var patients: Set<ResourceID> = []
    // An encounter needs its patient, and a finding both.
    for type in Self.types {
      for place in types.indices where types[place] == type {
        patients.insert(try create(bodies[place], ids[place], &view))
      }
    }
    try view.require(patients.count == 1, "Bundle.entry", "a transaction is about one patient")
    for (type, body) in zip(types, bodies) { try view.requireNew(AnyResource(body), type) }
    view.note(encounter: view.encounter, patient: patients.first)
    return Written(zip(types, ids).map { VersionedID(type: $0, id: $1, version: 1) })
  }

  /// A patient and an encounter get the ids that `OpenEncounter` gives them, because other operations compute those again.
  private func id(of place: Int, among types: [String], _ request: Identifier) -> ResourceID {
    switch types[place] {
    case R4.Patient.type: ResourceID(home: nation, request: request, role: "patient")
    case R4.Encounter.type where types.contains(R4.Patient.type):
      ResourceID(home: nation, request: request, role: "encounter")
    case R4.Encounter.type: ResourceID(home: nation, inMinuteOf: request, role: "encounter")
    default: ResourceID(home: nation, inMinuteOf: request, role: "entry-\(place)")
    }
  }

  /// Returns whose resource it is.
  private func create(_ body: JSONValue, _ id: ResourceID, _ view: inout DecisionView) throws(DecisionStop)
    -> ResourceID
  {
    if let patient = R4.Patient(json: body) {
      try view.requireValidNumbers(patient)
      return try view.create(patient, id: id).id
    }
    guard let encounter = R4.Encounter(json: body) else { return try view.createFinding(body, id) }
    let subject = try view.namedPatient(in: body)
    let patient = try view.activePatient(subject)
    guard let status = encounter.status, [.planned, .arrived, .inProgress].contains(status) else {
      throw .refused(.invalid("Encounter.status", "an encounter begins planned, arrived or in-progress"))
    }
    try view.require(
      body["serviceProvider"] == nil || encounter.service.map(Service.isCode) == true, "Encounter.serviceProvider",
      "name the service by an identifier of the system \(Vocabulary.odsCode)")
    _ = try view.open(encounter, of: subject, patient, at: encounter.service, status: status)
    return subject
  }
}

extension SaveResources: PatientRecording {
  var recorded: R4.Patient? { entries.lazy.compactMap { R4.Patient(json: $0.json) }.first }
  var amended: ResourceID? { nil }
}

/// Stores another version of an observation, condition, procedure or allergy. Its patient and its encounter stay.
package struct ReviseFinding: EncounterOperation {
  package static let name = "reviseFinding"
  package let id: ResourceID
  package let json: JSONValue

  package init(_ id: ResourceID, to json: JSONValue) {
    self.id = id
    self.json = json
  }

  package var home: Nation? { id.home }

  package func decide(_ view: inout DecisionView) throws(DecisionStop) -> VersionedID {
    let type = json.resourceType ?? ""
    try view.require(SaveResources.findingTypes.contains(type), type, "this type is changed by operations")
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
        "the encounter was entered in error: record this anew without it")
    }
    try view.requireReferred(by: AnyResource(json), before: AnyResource(before.body))
    view.note(encounter: json.encounterReferred, patient: json[json.patientMember]?.referenced(R4.Patient.type))
    try view.stageFinding(json, type, id, replacing: before)
    return VersionedID(type: type, id: id, version: before.head.version + 1)
  }
}

extension DecisionView {
  /// Stores a new finding as it is, and returns its patient.
  @discardableResult
  mutating func createFinding(_ body: JSONValue, _ id: ResourceID) throws(DecisionStop) -> ResourceID {
    let type = body.resourceType ?? ""
    let subject = try namedPatient(in: body)
    var own = JSONValue.reference(R4.Patient.type, subject)
    if let named = body["encounter"] {
      guard let encounter = named.referenced(R4.Encounter.type) else {
        throw .refused(.invalid("\(type).encounter", "it must refer to an encounter of this store, as Encounter/ID"))
      }
      let found = try evidence(R4.Encounter.self, encounter)
      try require(found.status != .enteredInError, "\(type).encounter", "the encounter was entered in error")
      if type == R4.AllergyIntolerance.type {
        let nation = try home(of: R4.Encounter.type, encounter)
        try require(nation == home, "\(type).encounter", "an allergy is at home with its encounter, in '\(nation)'")
      }
      try requireExists(R4.Patient.type, subject)
      own = found.json["subject"] ?? [:]
      note(encounter: encounter, patient: subject)
    } else {
      _ = try activePatient(subject)
      note(encounter: encounter, patient: subject)
    }
    _ = try patient(stated: body[body.patientMember], in: body, is: own, at: "\(type).\(body.patientMember)")
    guard try fresh(Keys.head(type, id)) == nil else {
      throw .refused(.damaged("a new resource is there before its request", ["\(type)/\(id)"]))
    }
    try stageFinding(body, type, id, replacing: nil)
    return subject
  }

  fileprivate func namedPatient(in body: JSONValue) throws(DecisionStop) -> ResourceID {
    guard let patient = body[body.patientMember]?.referenced(R4.Patient.type) else {
      let path = "\(body.resourceType ?? "").\(body.patientMember)"
      throw .refused(.invalid(path, "it must refer to a patient of this store, as Patient/ID"))
    }
    return patient
  }

  fileprivate mutating func stageFinding(
    _ json: JSONValue, _ type: String, _ id: ResourceID, replacing before: StoredResource?
  )
    throws(DecisionStop)
  {
    if let allergy = R4.AllergyIntolerance(json: json), !json.isEnteredInError {
      try require(!allergy.substances.isEmpty, "\(type).code", "say what the patient reacts to")
    }
    // The usual check passes over what these two members hold.
    for var member in [json[json.patientMember], json["encounter"]].compactMap(\.self) {
      member.setMember("reference", to: nil)
      for reference in member.localReferences { try requireExists(reference.type, reference.id) }
    }
    var body = json
    body.setMember("id", to: .string(id.text))
    stage(
      Staged(
        type: type, id: id, before: before, body: body, isHidden: json.isEnteredInError,
        isImported: before?.head.isImported ?? false))
  }
}

/// Lets the checks of references look at a resource of any type.
private struct AnyResource: R4Resource {
  static let type = ""
  var json: JSONValue
  init(_ json: JSONValue) { self.json = json }
  init?(json: JSONValue) { self.json = json }
}

extension JSONValue {
  /// The member in which an encounter or a finding names its patient.
  fileprivate var patientMember: String { resourceType == R4.AllergyIntolerance.type ? "patient" : "subject" }

  /// FHIR's rules for transactions name references and URIs. An identifier's value stays, as it names something beyond the bundle.
  private static let links: Set<String> = ["reference", "url", "valueUri", "valueUrl", "valueCanonical"]

  fileprivate func replacingReferences(_ targets: [String: String]) -> JSONValue {
    switch self {
    case .array(let elements): .array(elements.map { $0.replacingReferences(targets) })
    case .object(let members):
      .object(
        members.map { member in
          let target = Self.links.contains(member.name) ? member.value.string.flatMap { targets[$0] } : nil
          return JSONMember(member.name, target.map { .string($0) } ?? member.value.replacingReferences(targets))
        })
    case .null, .bool, .number, .string: self
    }
  }
}
