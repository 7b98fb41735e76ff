import QuartetBase
package import QuartetJSON

// Writes that concern an archived call. A transaction with such an entry is refused whole, even if the entry seems new,
// because only the archive file could show whether it is a duplicate.
extension EncounterWarning {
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
