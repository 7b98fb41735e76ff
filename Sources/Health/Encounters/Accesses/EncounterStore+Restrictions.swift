package import QuartetBase
import QuartetJSON

extension Access.Subject {
  /// Returns the patient and the encounter that a resource names, the patient first.
  package static func all(of version: StoredVersion) -> [Access.Subject] {
    let (id, nation) = (version.name.id, version.name.id.home ?? .england)
    if version.name.type == R4.Patient.type { return [.patient(id, near: nation)] }
    let patient = PatientReference(in: version.json)?.record.map { Access.Subject.patient($0, near: nation) }
    // A link gives an encounter another patient, and its parts may still name the earlier one.
    let encounter = version.name.type == R4.Encounter.type ? id : version.json.encounterReferred
    return [patient, encounter.map { .encounter($0, near: nation) }].compactMap(\.self)
  }
}

extension EncounterStore {
  private static var mergesMax: Int { 8 }
  private static var oldCopyPatience: Interval { .milliseconds(250) }

  /// Tells whose records are restricted. A subject is missing if its record could not be read in time.
  package func restrictions(of subjects: Set<Access.Subject>, timeout: Interval) async -> [Access.Subject: Bool] {
    let clock = Deadline(timeout)
    return await withTaskGroup(of: (Access.Subject, Bool?).self) { group in
      for subject in subjects { group.addTask { (subject, await verdict(on: subject, clock)) } }
      return await group.reduce(into: [:]) { $0[$1.0] = $1.1 }
    }
  }

  private func verdict(on subject: Access.Subject, _ clock: Deadline) async -> Bool? {
    do { return try await isRestricted(subject, clock) } catch {
      // A damaged record counts as restricted, so that damaging it cannot lift the guard.
      guard error.mayPass else { return true }
    }
    // An outage must not lift the guard either. An old copy can show a restriction, but not that there is none.
    let known = try? await lastKnown(maxAge: AbsenceWatch.staleAgeMax) {
      try await $0.isRestricted(subject, Deadline(Self.oldCopyPatience))
    }
    return known?.staleValue == true ? true : nil
  }

  private func isRestricted(_ subject: Access.Subject, _ clock: Deadline) async throws(EncounterError) -> Bool {
    var next: ResourceID?
    var nation = subject.nation
    switch subject {
    case .everybody: return false
    case .patient(let id, _): next = id
    case .encounter(let id, _): next = try await nearest(R4.Encounter.self, id, &nation, clock)?.patient
    }
    for _ in 0..<Self.mergesMax {
      guard let id = next, let patient = try await nearest(R4.Patient.self, id, &nation, clock) else { break }
      if patient.alerts.contains(.restricted) { return true }
      next = patient.replacedBy
    }
    return false
  }

  /// Returns nil if no nation has the resource. A silent nation must not hide an imported one that is near.
  private func nearest<Resource: R4Resource>(
    _ type: Resource.Type, _ id: ResourceID, _ nation: inout Nation, _ clock: Deadline
  ) async throws(EncounterError) -> Resource? {
    for candidate in [ResourceID(id.text, at: id.home ?? nation), id.isMadeHere ? nil : ResourceID(id.text)] {
      guard let candidate else { continue }
      do throws(EncounterError) {
        let found = try await read(type, candidate, includingHidden: true, timeout: clock.rest)
        nation = found.nation
        return found.resource
      } catch {
        guard error.code == .notFound else { throw error }
      }
    }
    return nil
  }
}
