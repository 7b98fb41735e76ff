import QuartetBase
import QuartetJSON

extension StoreResources {
  /// Warns of each resource that names one patient, but a call of another. The import stores it, because either
  /// reference may be the right one.
  func advice<Store>(_ reader: CheckReader<Store>) async -> (any Advice)? {
    let parts: [StoredJSON] = resources.compactMap { json in
      guard let type = json.resourceType, let id = ResourceID(json["id"]?.string ?? "", at: nation),
        json.encounterReferred != nil, PatientReference(in: json)?.record != nil
      else { return nil }
      return StoredJSON(type: type, id: id, nation: nation, json: json)
    }
    guard !parts.isEmpty else { return nil }
    let found = await reader.read(.callOfOtherPatient, about: parts.prefix(1).map(\.reference)) {
      try await warnings(ofMisfiled: parts, in: $0, $1)
    }
    return found.value
  }

  private func warnings<Store>(ofMisfiled parts: [StoredJSON], in store: EncounterStore<Store>, _ clock: Deadline)
    async throws -> [EncounterWarning]
  {
    let calls: [ResourceID: JSONValue] = try await store.bodies(
      R4.Encounter.type, parts.compactMap(\.json.encounterReferred), near: nation, clock)
    var records: RecordReader<Store> = RecordReader(store) { clock.rest }
    var warnings: [EncounterWarning] = []
    for part in parts {
      // The full comparison follows merges and links, and so is made only if the two references differ.
      guard let id = part.json.encounterReferred, let patient = calls[id].flatMap({ R4.Encounter(json: $0) })?.patient,
        patient != PatientReference(in: part.json)?.record,
        let owner = try await records.owner(of: part),
        try await owner != records.person(patient, near: id.home ?? nation)
      else { continue }
      let text: String =
        "the resource names one patient, but a call of another. It would be withdrawn with that call: correct the "
        + "reference that is wrong, and import the resource again with --replace"
      warnings.append(EncounterWarning(.contradiction, text, about: [part.reference, "\(R4.Encounter.type)/\(id)"]))
    }
    return warnings
  }
}

extension Check {
  static let callOfOtherPatient: Check = Check(
    subject: "resources in another patient's call", advice: "compare each resource's patient with its call's",
    ownCodes: [.contradiction])
}
