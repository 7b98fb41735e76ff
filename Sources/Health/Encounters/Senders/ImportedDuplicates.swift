package import QuartetBase
import QuartetClient
package import QuartetJSON
import QuartetModel

extension StoreContext {
  /// Warns of a sender's new resources whose id an import gave to a resource of the same patient. The import was then
  /// most likely the sender's own history, and has not been adopted.
  package func warningsOfImportedDuplicates(among entries: [ReceiveResources.Entry]) async
    -> [EncounterWarning]
  {
    let new: [ReceiveResources.Entry] = entries.filter { $0.action == .create }
    let reader: CheckReader = CheckReader(self, home: new.first?.record.home, Deadline(timeout))
    var found: [EncounterWarning] = await withTaskGroup(of: EncounterWarning?.self) { group in
      for entry in new {
        let patient: ResourceID? = PatientReference(in: entry.json)?.record
        let isOfStoredPatient: Bool = patient != nil && !new.contains { $0.record == patient }
        guard let name = entry.newName?.name, !name.isIdentifier, isOfStoredPatient || entry.type == R4.Patient.type
        else { continue }
        group.addTask {
          await reader.read(.importedDuplicates) {
            try await $0.allowingEachRead($0.timeout).warning(ofDuplicate: entry, called: name)
          }.value ?? nil
        }
      }
      let warnings: [EncounterWarning?] = await group.reduce(into: []) { $0.append($1) }
      return warnings.compactMap(\.self).sorted { $0.about[0] < $1.about[0] }
    }
    found.append(gaps: reader.gaps)
    return found
  }

  private func warning(ofDuplicate entry: ReceiveResources.Entry, called name: SourceID) async throws
    -> EncounterWarning?
  {
    let source: String? = try await importSource(using: name, in: entry.record.home ?? .england) {
      _, imported in
      name.type == R4.Patient.type
        ? PersonIdentity(patient: entry.json).isCertainly(PersonIdentity(patient: imported))
        : PatientReference(in: imported)?.record == PatientReference(in: entry.json)?.record
    }
    guard let source else { return nil }
    let text: String =
      "this may duplicate a resource that was imported from '\(source)' with the same id and patient. If that "
      + "import is your history, stop sending until an administrator has run 'quartet fhir adopt'"
    return EncounterWarning(.importedBefore, text, about: [entry.reference])
  }

  /// Returns the source of an import that gave a sender's id to a resource for which `isSame` holds.
  package func importSource(
    using name: SourceID, in nation: Nation, where isSame: (ResourceID, JSONValue) -> Bool
  ) async throws(EncounterError) -> String? {
    var imports: [(source: String, record: ResourceID)] = []
    try await scan(Keys.records(of: secrets.code(ofID: name.id, type: name.type)), of: nation, limit: 64) {
      row in
      guard let mapping = SourceIDMappingRow(row.value?.bytes ?? []), let record = mapping.record,
        !mapping.source.isEmpty,
        ResourceSender(source: mapping.source) == nil
      else { return }
      imports.append((mapping.source, record))
    }
    guard !imports.isEmpty else { return nil }
    let resources: [CurrentAndFirstVersion?] = try await stored(
      imports.map { (name.type, $0.record) }, at: nation)
    for case (let mapping, let resource?) in zip(imports, resources) where isSame(mapping.record, resource.body) {
      return mapping.source
    }
    return nil
  }
}

extension Check {
  static let importedDuplicates: Check = Check(
    subject: "imported resources with the same id", advice: "if your history was imported, look for a duplicate")
}
