package import QuartetIdentifiers
package import QuartetJSON

/// How a resource says whose it is.
package struct PatientReference: Hashable, Sendable {
  /// The FHIR Reference itself.
  package let json: JSONValue
  /// The record, if the reference names one of this store.
  package let record: ResourceID?
  /// Without a record: what the contained patient or the identifier says of the person.
  package let identity: PersonIdentity?

  /// The number by which the person is looked up.
  package var number: PatientNumber? { identity?.numbers.first }

  /// Members that name the person whom a resource is about.
  package static let members = ["subject", "patient", "for", "beneficiary"]

  /// Returns nil if the resource is a patient or names none. One without a subject, such as an appointment, belongs
  /// to the first patient that it mentions.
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
      guard described != nil || isSubject && value["type"]?.string ?? R4.Patient.type == R4.Patient.type else {
        return nil
      }
    }
    identity = described.map { PersonIdentity(patient: $0) }
  }

  /// Returns the people whom the reference can mean, among those who have its number. Inactive records count only if
  /// no active one fits.
  package func fitting<Person>(_ people: [Person], _ identityOf: (Person) -> PersonIdentity) -> [Person] {
    let fitting = people.filter { identity?.contradictions(with: identityOf($0)).isEmpty ?? true }
    let active = fitting.filter { identityOf($0).isActive }
    return active.isEmpty ? fitting : active
  }
}

extension JSONValue {
  /// The encounter that a resource was recorded for. An encounter has none.
  var encounterReferred: ResourceID? {
    if let appointment = R4.Appointment(json: self) { return appointment.encounter }
    return self[resourceType == R4.MedicationDispense.type ? "context" : "encounter"]?.referenced(R4.Encounter.type)
  }
}

extension IndexEntries {
  /// The row that leads from a patient to a resource, or from a record to one that was merged into it.
  func filing(_ type: String, _ id: ResourceID, _ json: JSONValue) -> IndexEntry? {
    let reference = PatientReference(in: json)
    guard let prefix = filingPrefix(json, reference) else { return nil }
    // The list of a patient's encounters has these.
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

  /// Whether a resource is found through its encounter, and needs no filing row. An operation gives it the
  /// encounter's patient, except that a booking of an older program may name another. An allergy is always filed.
  package static func isFoundByEncounter(_ json: JSONValue, isImported: Bool) -> Bool {
    let isAlwaysFiled = json.resourceType == R4.Appointment.type || json.resourceType == R4.AllergyIntolerance.type
    return !isImported && !isAlwaysFiled && json.encounterReferred != nil
  }
}
