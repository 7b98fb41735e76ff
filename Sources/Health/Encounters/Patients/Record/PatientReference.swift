package import QuartetIdentifiers
package import QuartetJSON

/// A resource's reference to its patient: by record id, by national number, or to a contained Patient.
package struct PatientReference: Hashable, Sendable {
  /// The FHIR Reference itself.
  package let json: JSONValue
  /// The id of the patient record, if the reference points to one in this cluster.
  package let record: ResourceID?
  /// If ``record`` is nil, the person's details from the contained Patient or from the reference's identifier.
  package let identity: PersonIdentity?

  /// The NHS, CHI or H&C number by which the person is looked up.
  package var number: PatientNumber? { identity?.numbers.first }

  package func hasNumber(of patient: R4.Patient) -> Bool { patient.numbers.contains { $0.number == number } }

  /// The JSON fields that refer to the person whom a resource is about.
  package static let members = ["subject", "patient", "for", "beneficiary"]

  /// Finds the patient reference in a resource. Returns nil if the resource is itself a Patient, or refers to none. A
  /// resource without a subject, such as an appointment, belongs to the first patient that it mentions.
  package init?(in resource: JSONValue) {
    guard resource.resourceType != R4.Patient.type else { return nil }
    var found = Self.members.lazy.compactMap { resource[$0].flatMap { Self($0, resource, isSubject: true) } }.first
    for member in resource.members ?? [] where found == nil && member.name != "contained" {
      found = Self.mention(in: member.value, resource)
    }
    guard let found else { return nil }
    self = found
  }

  private static func mention(in value: JSONValue, _ resource: JSONValue) -> PatientReference? {
    if let found = Self(value, resource, isSubject: false) { return found }
    for part in value.array ?? value.members?.map(\.value) ?? [] {
      if let found = mention(in: part, resource) { return found }
    }
    return nil
  }

  /// - Parameter isSubject: whether a reference that does not say its type is taken to mean a patient.
  private init?(_ value: JSONValue, _ resource: JSONValue, isSubject: Bool) {
    guard value.members != nil else { return nil }
    let text = value["reference"]?.string
    var described: JSONValue?
    json = value
    record = value.referenced(R4.Patient.type)
    if let text, text.hasPrefix("#") {
      described = resource["contained"]?.array?.first { $0["id"]?.string == String(text.dropFirst()) }
      guard described?.resourceType == R4.Patient.type else { return nil }
    } else if record == nil {
      if let text, LocalReference(text) != nil { return nil }
      if let identifier = value["identifier"], PatientNumber(identifier: identifier) != nil {
        described = ["resourceType": .string(R4.Patient.type), "identifier": [identifier]]
      }
      let mayBePatient: Bool = [nil, R4.Patient.type].contains(value["type"]?.string)
      guard described != nil || isSubject && mayBePatient else {
        return nil
      }
    }
    identity = described.map { PersonIdentity(patient: $0) }
  }

  /// Filters the people who have the reference's national number down to those whose details do not contradict it.
  /// Inactive records are returned only if no active record matches.
  package func fitting<Person>(_ people: [Person], _ identityOf: (Person) -> PersonIdentity) -> [Person] {
    let fitting = people.filter { identity?.contradictions(with: identityOf($0)).isEmpty ?? true }
    let active = fitting.filter { identityOf($0).isActive }
    return active.isEmpty ? fitting : active
  }
}

extension JSONValue {
  /// The encounter that this resource was recorded for. Nil if the resource is itself an Encounter.
  var encounterReferred: ResourceID? {
    if let appointment = R4.Appointment(json: self) { return appointment.encounter }
    return self[resourceType == R4.MedicationDispense.type ? "context" : "encounter"]?.referenced(R4.Encounter.type)
  }
}

extension IndexEntries {
  /// Returns the index row that lists a resource under its patient, or a merged patient record under its survivor.
  func filing(_ type: String, _ id: ResourceID, _ json: JSONValue) -> IndexEntry? {
    let reference = PatientReference(in: json)
    guard let prefix = filingPrefix(json, reference) else { return nil }
    // Write no row for a valid Encounter that refers to its patient by id, because a separate index already lists each
    // patient's encounters.
    if let status = R4.Encounter(json: json)?.status, status != .enteredInError,
      json["subject"]?.referenced(R4.Patient.type) != nil
    {
      return nil
    }
    return IndexEntry(key: Keys.filed(prefix, type, id), place: .own(.null))
  }

  func filingPrefix(_ json: JSONValue, _ reference: PatientReference?) -> String? {
    if let record = R4.Patient(json: json)?.replacedBy ?? reference?.record { return Keys.filing(record) }
    return reference?.number.map { Keys.filing(number: secrets.code(of: $0)) }
  }

  /// Returns true if a resource can be found through its encounter, and so needs no index row under its patient.
  ///
  /// That is safe for resources that Quartet's operations write, because they have the same patient as their encounter.
  /// Imported resources, allergies and appointments are always indexed by patient. For appointments, the reason is that
  /// an older release could book one for somebody other than the encounter's patient.
  package static func isFoundByEncounter(_ json: JSONValue, isImported: Bool) -> Bool {
    let isAlwaysFiled = json.resourceType == R4.Appointment.type || json.resourceType == R4.AllergyIntolerance.type
    return !isImported && !isAlwaysFiled && json.encounterReferred != nil
  }
}
