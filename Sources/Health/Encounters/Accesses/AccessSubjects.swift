import QuartetBase
import QuartetIdentifiers
package import QuartetJSON
import QuartetModel

extension Access.Subject {
  /// Returns the patient and the encounter that a resource names, the patient first.
  package static func all(of version: StoredVersion) -> [Access.Subject] {
    let (id, nation) = (version.name.id, version.name.id.home ?? .england)
    if version.name.type == R4.Patient.type { return [.patient(id, near: nation)] }
    let patient = PatientReference(in: version.json)?.record.map { Access.Subject.patient($0, near: nation) }
    // Include the encounter: after it is linked to another patient, its resources may still refer to the previous one.
    let encounter = version.name.type == R4.Encounter.type ? id : version.json.encounterReferred
    return [patient, encounter.map { .encounter($0, near: nation) }].compactMap(\.self)
  }
}

extension StoreContext {
  /// Returns the patients and encounters that each resource concerns, looking them up for resources without a patient
  /// reference. An element is nil if its lookup failed.
  package func subjects(of versions: [StoredVersion]) async -> [[Access.Subject]?] {
    let unnamed = versions.indices.filter {
      [R4.Location.type, "Binary"].contains(versions[$0].name.type) || versions[$0].json.numberOfUnnamedPatient != nil
    }
    let found = await Set(unnamed).results { index -> [Access.Subject]? in
      let version = versions[index]
      switch version.name.type {
      case R4.Location.type:
        return await unlessFailed { try await Access.Subject.all(of: version) + subjects(ofPlace: version.name.id) }
      case "Binary": return await unlessFailed { try await subjects(ofBinary: version) }
      default: return await unlessFailed { try await namedSubjects(of: version) }
      }
    }
    var all: [[Access.Subject]?] = versions.map(Access.Subject.all)
    for index in unnamed { all[index] = found[index] }
    return all
  }

  /// Returns the patients and the encounter that a resource identifies by reference or by NHS, CHI or H&C number.
  func namedSubjects(of version: StoredVersion) async throws(EncounterError) -> [Access.Subject] {
    try await Access.Subject.all(of: version)
      + holders(ofNumberIn: version.json).map { .patient($0, near: .england) }
  }

  func holders(ofNumberIn resource: JSONValue) async throws(EncounterError) -> [ResourceID] {
    guard let number = resource.numberOfUnnamedPatient else { return [] }
    let found = try await findPatients(number)
    if found.patients.isEmpty, let nation = found.silent.first {
      throw EncounterError(
        .unavailable, "'\(nation)' does not answer, so the patient's number could not be looked up there")
    }
    return found.patients.map(\.patient)
  }

  /// A Location has no patient reference, so this takes its subjects from the request that stored it.
  func subjects(ofPlace id: ResourceID) async throws(EncounterError) -> [Access.Subject] {
    guard let home = id.home, let request = try await firstRequest(of: R4.Location.type, id) else { return [] }
    let row = try await RecordReader(self).rows([Keys.request(request)], of: home)[0]
    guard let record = RequestRecord(row?.value?.bytes ?? [], request: request, home: home) else {
      throw EncounterError(.damaged, "the record of the request that stored a location cannot be read")
    }
    if record.operation != StoreResources.name, let call = record.encounter { return [.encounter(call, near: home)] }
    let others = record.writes.filter { [R4.ServiceRequest.type, R4.Encounter.type].contains($0.type) }
    return try await current(others.map { ($0.type, $0.id) })
      .filter { $0.json.patientPlaces.contains(id) }.flatMap(Access.Subject.all)
  }

  func firstRequest(of type: String, _ id: ResourceID) async throws(EncounterError) -> Identifier? {
    guard let home = id.home else { return nil }
    let heads = try await RecordReader(self).rows(
      [Keys.oldHead(type, id, 1), Keys.head(type, id)], of: home)
    return ResourceHead((heads[0] ?? heads[1])?.value?.bytes ?? [])?.request
  }
}

extension JSONValue {
  /// Whether the resource is a restricted patient, or contains one.
  package var holdsRestrictedPatient: Bool {
    ([self] + elements("contained")).contains { R4.Patient(json: $0)?.alerts.contains(.restricted) == true }
      || R4.Encounter(json: self)?.statedAlerts.contains(.restricted) == true
  }

  /// The NHS, CHI or H&C number in the resource's patient reference, or nil if that reference has a generated id. An
  /// imported resource may identify its patient by number alone, or by a number and an id that is not stored.
  fileprivate var numberOfUnnamedPatient: PatientNumber? {
    PatientReference(in: self).flatMap { $0.record?.isMadeHere == true ? nil : $0.number }
  }
}
