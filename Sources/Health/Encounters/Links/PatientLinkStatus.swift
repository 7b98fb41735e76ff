import QuartetBase
package import QuartetJSON

/// Whether a resource's patient reference is still correct, given that its call may have been linked to another
/// patient.
package enum PatientLinkStatus: Hashable, Sendable {
  case asNamed
  /// The resource refers to a previous patient of its call, but belongs to the call's current subject.
  /// - Parameter isMerged: true if merges connect the two records, so that the old reference still resolves to the
  ///   right person.
  case linkedAway(to: JSONValue, isMerged: Bool)
  /// The call or its history could not be read.
  case unknown

  /// The correct patient Reference if the resource's own is outdated, and nil otherwise.
  package var subject: JSONValue? {
    guard case .linkedAway(let subject, _) = self else { return .none }
    return subject
  }

  /// True if the resource's patient reference resolves to the wrong person.
  package var isMisleading: Bool { if case .linkedAway(_, false) = self { true } else { false } }
}

/// One change of a call's patient.
struct PatientLinkChange {
  var formerSubject: JSONValue
  var request: Identifier

  /// Returns the id of the message that notifies an order's pharmacy or clinic of this link.
  func message(about order: ResourceName, in home: Nation) -> ResourceID {
    ResourceID(home: home, request: request, role: "message about \(order)")
  }
}

/// Provides the rows from which a call's history of patient links is derived. Reads, operations, exports and the
/// checker all share this logic.
///
/// A row that has not been fetched is returned as nil and makes `isComplete` false. The caller must then discard the
/// result, fetch the row and try again.
protocol PatientLinkRows {
  var isComplete: Bool { get }
  /// Returns the patient Reference in a version of an encounter. Pass a nil `version` for the current one.
  mutating func subject(of encounter: ResourceID, version: UInt64?, in nation: Nation) -> JSONValue?
  mutating func head(of encounter: ResourceID, version: UInt64?, in nation: Nation) -> ResourceHead?
  mutating func operation(of request: Identifier, in nation: Nation) -> String?
  mutating func successor(of patient: ResourceID, in nation: Nation) -> ResourceID?
}

extension PatientLinkRows {
  /// An encounter with a higher version number than this is treated as corrupt.
  private static var versionsMax: UInt64 { 4_096 }

  /// Returns the patient links of a call, oldest first, or nil if its history is corrupt.
  mutating func links(of encounter: ResourceID, in nation: Nation) -> [PatientLinkChange]? {
    guard let last = head(of: encounter, version: nil, in: nation)?.version, last <= Self.versionsMax else {
      return nil
    }
    let versions = (1...last).map { $0 == last ? nil : $0 }
    let subjects = versions.map { subject(of: encounter, version: $0, in: nation) }
    let heads = versions.compactMap { head(of: encounter, version: $0, in: nation) }
    guard heads.count == versions.count, subjects.allSatisfy({ $0 != nil }) else { return nil }
    return versions.indices.dropFirst().compactMap { place in
      guard let before = subjects[place - 1], before != subjects[place],
        operation(of: heads[place].request, in: nation) == LinkPatient.name
      else { return nil }
      return PatientLinkChange(formerSubject: before, request: heads[place].request)
    }
  }

  mutating func standing(of resource: JSONValue, in nation: Nation) -> PatientLinkStatus {
    guard let encounter = resource.encounterReferred, let named = PatientReference(in: resource) else {
      return .asNamed
    }
    return standing(of: named.json, in: encounter, near: nation)
  }

  /// Determines whether a resource's patient Reference (`named`) is outdated because its call (`encounter`) has been
  /// linked to another patient. `nation` is where the resource is stored.
  mutating func standing(of named: JSONValue, in encounter: ResourceID, near nation: Nation) -> PatientLinkStatus {
    guard let (subject, home) = call(encounter, near: nation), !named.namesSamePatient(as: subject) else {
      return .asNamed
    }
    guard let links = links(of: encounter, in: home) else { return .unknown }
    guard !links.isEmpty else { return .asNamed }
    let records = merges(from: named, near: nation)
    let isMerged = !records.isDisjoint(with: merges(from: subject, near: home))
    // Match a previous patient directly, or through a record that was merged with theirs.
    let wasLinked = links.contains { link in
      named.namesSamePatient(as: link.formerSubject)
        || !isMerged && !records.isDisjoint(with: merges(from: link.formerSubject, near: home))
    }
    return wasLinked ? .linkedAway(to: subject, isMerged: isMerged) : .asNamed
  }

  /// Returns an encounter's patient and nation. An imported id is looked up in `nation` first, and otherwise must exist
  /// in exactly one other nation.
  private mutating func call(_ id: ResourceID, near nation: Nation) -> (subject: JSONValue, home: Nation)? {
    if let subject = subject(of: id, version: nil, in: id.home ?? nation) { return (subject, id.home ?? nation) }
    guard id.home == nil, isComplete else { return nil }
    let found = Nation.allCases.compactMap { home in subject(of: id, version: nil, in: home).map { ($0, home) } }
    return found.count == 1 ? found[0] : nil
  }

  /// Returns the referenced Patient record and the chain of records that it was merged into.
  private mutating func merges(from reference: JSONValue, near nation: Nation) -> Set<ResourceID> {
    var records: Set<ResourceID> = []
    var next = reference.referenced(R4.Patient.type)
    while let id = next, records.count < MergedRecords.countMax, records.insert(id).inserted {
      next = successor(of: id, in: id.home ?? nation)
    }
    return records
  }
}

extension JSONValue {
  /// Returns true if two FHIR References are equal, or point to the same Patient id.
  package func namesSamePatient(as other: JSONValue?) -> Bool {
    self == other || referenced(R4.Patient.type).map { $0 == other?.referenced(R4.Patient.type) } == true
  }

  /// Returns this resource with its patient references replaced by `subject`. Generated narrative and unreferenced
  /// contained Patients are removed, because they may describe the previous patient.
  package func naming(patient subject: JSONValue) -> JSONValue {
    guard let named = PatientReference(in: self)?.json else { return self }
    var changed = replacing(named, by: subject)
    if changed["text"]?["status"] == "generated" { changed.setMember("text", to: nil) }
    let text = changed.text()
    let contained = changed.elements("contained").filter {
      $0.resourceType != R4.Patient.type || text.contains("\"#\($0["id"]?.string ?? "")\"")
    }
    changed.setMember("contained", to: contained.isEmpty ? .none : .array(contained))
    return changed
  }

  private func replacing(_ named: JSONValue, by subject: JSONValue) -> JSONValue {
    if let array { return .array(array.map { $0.replacing(named, by: subject) }) }
    guard let members else { return self }
    if namesSamePatient(as: named) { return subject }
    return .object(members.map { JSONMember($0.name, $0.value.replacing(named, by: subject)) })
  }
}
