package import QuartetBase
import QuartetClient
import QuartetJSON

/// Finds the targets of references, and decides whether they may be shown with one person's call or record.
package struct ReferenceTargets {
  private var reader: RecordReader
  private let subject: Access.Subject

  /// - Parameter store: must be allowed to read every resource, because the owner may follow from any type.
  package init(for subject: Access.Subject, in store: StoreContext, timeout: Interval) {
    reader = RecordReader(store.allowingEachRead(timeout))
    self.subject = subject
  }

  /// Reads many targets at once, so that ``find(_:_:near:)`` need not wait for each.
  package mutating func preload(_ names: [(type: String, id: ResourceID)]) async throws(EncounterError) {
    try await reader.preload(names.map { ResourceName(type: $0.type, id: $0.id) })
  }

  package mutating func find(_ type: String, _ id: ResourceID, near nation: Nation?) async throws(EncounterError)
    -> StoredJSON?
  {
    try await reader.find(type, id, near: nation)
  }

  /// Whether the resource is about nobody, as a medicine or a clinic is, or is certainly about this person.
  package mutating func isOwnOrShared(_ resource: StoredJSON) async throws(EncounterError) -> Bool {
    var owners: [RecordReader.Person?] = []
    if resource.type == R4.Patient.type || PatientReference(in: resource.json) != nil
      || resource.json.encounterReferred != nil
    {
      owners.append(try await reader.owner(of: resource))
    }
    var subjects: [Access.Subject] = resource.json.contextEncounters.map { .encounter($0, near: resource.nation) }
    if resource.type == R4.Location.type {
      subjects += try await reader.store.subjects(ofPlace: resource.id)
    }
    for other in subjects where other != subject { owners.append(try await person(other)) }
    guard !owners.isEmpty else { return true }
    guard let own = try await person(subject) else { return false }
    return owners.allSatisfy { $0 == own }
  }

  private mutating func person(_ subject: Access.Subject) async throws(EncounterError) -> RecordReader.Person? {
    switch subject {
    case .everybody: return nil
    case .patient(let id, let nation): return try await reader.person(id, near: nation)
    case .encounter(let id, let nation):
      guard let call = try await reader.find(R4.Encounter.type, id, near: nation) else { return nil }
      return try await reader.owner(of: call)
    }
  }
}
