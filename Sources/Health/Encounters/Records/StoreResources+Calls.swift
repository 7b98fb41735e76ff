import QuartetBase
import QuartetJSON

extension StoreResources {
  /// Refuses a new version that names one patient, but a call of another. It would be withdrawn with that call.
  func requireOwnCalls(_ view: DecisionView) throws(DecisionStop) {
    for staged in view.staged where !staged.isHidden {
      guard let call = misfiled["\(staged.type)/\(staged.id)"] else { continue }
      let text: String = "the resource names one patient, but a call of another: correct the reference that is wrong"
      throw .refused(
        EncounterError(.anothersRecord, text, about: ["\(staged.type)/\(staged.id)", "\(R4.Encounter.type)/\(call)"]))
    }
  }

  func prepared(_ reader: CheckReader) async -> StoreResources {
    var prepared: StoreResources = self
    if senderImport != nil, replaces {
      let sent: [(id: ResourceID, json: JSONValue)] = resources.compactMap { json in
        ResourceID(json["id"]?.string ?? "", at: nation).map { ($0, json) }
      }
      prepared.mirrored = await MirroredCalls(sent, in: nation, reader)
    }
    let parts: [StoredJSON] = resources.compactMap { json in
      guard let type = json.resourceType, let id = ResourceID(json["id"]?.string ?? "", at: nation),
        json.encounterReferred != nil, PatientReference(in: json)?.record != nil
      else { return nil }
      return StoredJSON(type: type, id: id, nation: nation, json: json)
    }
    guard !parts.isEmpty else { return prepared }
    let found = await reader.read(.callOfOtherPatient, about: parts.prefix(1).map(\.reference)) {
      try await misfiled(among: parts, in: $0)
    }
    prepared.misfiled = found.value ?? [:]
    return prepared
  }

  func followUp(_ reader: CheckReader, _ request: Request, _ performed: inout Performed<Written>) async {
    await reader.followMirroredCalls(&performed, request)
  }

  private func misfiled(among parts: [StoredJSON], in store: StoreContext)
    async throws -> [String: ResourceID]
  {
    let calls: [ResourceID: JSONValue] = try await store.bodies(
      R4.Encounter.type, parts.compactMap(\.json.encounterReferred), near: nation)
    var records: RecordReader = RecordReader(store)
    var found: [String: ResourceID] = [:]
    for part in parts {
      // The full comparison follows merges and links, and so is made only if the two references differ.
      guard let id = part.json.encounterReferred, let patient = calls[id].flatMap({ R4.Encounter(json: $0) })?.patient,
        patient != PatientReference(in: part.json)?.record,
        let owner = try await records.owner(of: part),
        try await owner != records.person(patient, near: id.home ?? nation)
      else { continue }
      found[part.reference] = id
    }
    return found
  }
}

extension Check {
  static let callOfOtherPatient: Check = Check(
    subject: "resources in another patient's call", advice: "compare each resource's patient with its call's")
}
