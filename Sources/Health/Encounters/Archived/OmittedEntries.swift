import QuartetBase
package import QuartetJSON

/// The entries of a transaction that are not stored, because they belong to an archived call. Leaving them out lets the
/// other entries, such as a new allergy, be stored.
///
/// A finding that seems new is left out too, because only the archive file could show whether it is a duplicate.
struct OmittedEntries {
  /// The omitted entries, as `Type/id`. The operation's result lists them under these names.
  private(set) var references: [String] = []
  /// What replaces a reference to an omitted entry whose id was never stored.
  private var substitutes: [String: JSONValue] = [:]

  /// Omits an entry that has a stub or an archived resource under its id, so that references to it stay valid.
  mutating func add(archived reference: String) { references.append(reference) }

  /// Omits an entry whose id was made for this request.
  mutating func add(new reference: String, _ resource: JSONValue) {
    references.append(reference)
    substitutes[reference] = resource.referenceWithoutID
  }

  func contains(_ reference: String) -> Bool { references.contains(reference) }

  /// Lists the omitted entries in an `archived` warning. The request's record keeps the warning for retries.
  ///
  /// Refuses the request if all of its entries are omitted, because standard FHIR clients do not show warnings.
  func report(ofEntries count: Int, calls: [ResourceID], _ view: inout DecisionView) throws(DecisionStop) {
    guard !references.isEmpty else { return }
    guard references.count < count else {
      let stored: [String] = references.filter { substitutes[$0] == nil } + calls.map { "\(R4.Encounter.type)/\($0)" }
      throw .refused(.archived(Set(stored).sorted()))
    }
    view.warnings.append(EncounterWarning(.archived, EncounterWarning.omissionText, about: references))
  }

  /// Returns the resource without references to ids that were never stored, and warns if it had any.
  func detaching(_ resource: JSONValue, named name: String, _ view: inout DecisionView) -> JSONValue {
    let detached: JSONValue = resource.detached(from: substitutes)
    if detached != resource { view.warnings.append(.detached(name)) }
    return detached
  }
}

extension EncounterWarning {
  package static let omissionText: String =
    "not stored, because the call is archived. If the content is new or changed, have the call recalled with "
    + "'quartet archive recall', and send it again with a new request id"

  package static func detached(_ name: String) -> EncounterWarning {
    EncounterWarning(
      .unresolved,
      "a reference was stored without an id, because its target seems to belong to an archived call. "
        + "To link them, have the call recalled, and update this resource", about: [name])
  }
}

extension JSONValue {
  /// A FHIR Reference that describes this resource by its type and first identifier.
  package var referenceWithoutID: JSONValue {
    .object(present: [
      "type": self["resourceType"], "identifier": identifiers.first, "display": "part of an archived call",
    ])
  }

  /// Replaces each Reference to a key of `substitutes` with that key's value, keeping the Reference's other fields.
  /// Other links to such a key, as in a narrative, get a URN that matches nothing.
  package func detached(from substitutes: [String: JSONValue]) -> JSONValue {
    guard !substitutes.isEmpty else { return self }
    return substituting(substitutes).replacingReferences(substitutes.mapValues { _ in "urn:quartet:not-stored" })
  }

  private func substituting(_ substitutes: [String: JSONValue]) -> JSONValue {
    if let array { return .array(array.map { $0.substituting(substitutes) }) }
    guard let members else { return self }
    var result: JSONValue = .object(members.map { JSONMember($0.name, $0.value.substituting(substitutes)) })
    guard let text = self["reference"]?.string, let substitute = substitutes[text] else { return result }
    result.setMember("reference", to: nil)
    for member in substitute.members ?? [] { result.fillMember(member.name, with: member.value) }
    return result
  }
}

extension DecisionView {
  /// Returns the stub of the resource's call, or nil if the resource names no archived call.
  /// - Parameter new: the ids that this request creates, which need not be read.
  mutating func stub(ofCallOf resource: JSONValue, besides new: [ResourceID]) throws(DecisionStop) -> R4.Encounter? {
    guard let id = resource.encounterReferred, !new.contains(id) else { return nil }
    do {
      let call: R4.Encounter = try evidence(R4.Encounter.self, id)
      return call.archiveFile == nil ? nil : call
    } catch {
      // The checks for storing the resource decide whether a missing encounter is an error.
      guard case .refused(let refusal) = error, refusal.code == .notFound else { throw error }
      return nil
    }
  }

  /// Refuses an omitted entry that names an unknown patient, or another patient than its call's stub does. The sender
  /// has then confused two patients, so its other entries cannot be trusted.
  mutating func requirePatient(ofOmitted resource: JSONValue) throws(DecisionStop) {
    guard let record = PatientReference(in: resource)?.record else { return }
    try requireExists(R4.Patient.type, record)
    guard let own = try stub(ofCallOf: resource, besides: [])?.patient else { return }
    _ = try patient(
      stated: .reference(R4.Patient.type, record), in: resource, is: .reference(R4.Patient.type, own),
      at: "\(resource.resourceType ?? "").\(resource.patientMember)")
  }

  /// Returns true if a resource of an archivable type is not in the cluster.
  mutating func hasLeft(_ type: String, _ id: ResourceID) throws(DecisionStop) -> Bool {
    guard ArchivableResources.types.contains(type) else { return false }
    return try elsewhere(id.home ?? home, Keys.head(type, id), mustAnswer: true) == .row(nil)
  }

  /// Like ``requireExists(_:_:)``, but only warns if the resource may have been archived.
  mutating func requireExistsOrArchived(_ reference: LocalReference) throws(DecisionStop) {
    do {
      try requireExists(reference.type, reference.id)
    } catch {
      guard case .refused(let refusal) = error, refusal.code == .notFound, try mayBeArchived(reference) else {
        throw error
      }
      let warning: EncounterWarning = EncounterWarning(
        .unresolved, "a reference was stored unchecked, because its target may be archived: make sure the id is right",
        about: refusal.about)
      if !warnings.contains(warning) { warnings.append(warning) }
    }
  }

  /// An imported id is reserved while its resource is archived. A generated id leaves no trace, so it may be archived
  /// once its nation has archived anything.
  private mutating func mayBeArchived(_ reference: LocalReference) throws(DecisionStop) -> Bool {
    guard ArchivableResources.types.contains(reference.type) else { return false }
    for nation in reference.id.home.map({ [$0] }) ?? Nation.allCases {
      guard case .row(.some) = try elsewhere(nation, Keys.archiveHorizon, mustAnswer: false) else { continue }
      if reference.id.isMadeHere { return true }
      let reservation: Key = Keys.archivedID(reference.type, reference.id)
      if case .row(.some) = try elsewhere(nation, reservation, mustAnswer: false) { return true }
    }
    return false
  }
}
