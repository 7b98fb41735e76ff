import QuartetBase
import QuartetClient
import QuartetJSON
import QuartetModel

extension JSONValue {
  /// Resource types that refer to their encounter through `context`. They are not indexed by encounter, so they are not
  /// updated when the call is relinked or entered in error.
  fileprivate static let typesWithContext: [String] = [
    "DocumentReference", "MedicationStatement", "MedicationAdministration", "ChargeItem",
  ]

  var contextEncounters: [ResourceID] {
    guard Self.typesWithContext.contains(resourceType ?? ""), let context = self["context"] else { return [] }
    return ([context] + context.elements("encounter")).compactMap { $0.referenced(R4.Encounter.type) }
  }
}

extension RecordReader {
  /// Returns the index ranges of the resources that may have one of these encounters as their `context`.
  ///
  /// They are filed under the Patient that they name, which no link or merge changes. So the ranges cover the call's
  /// patient, the records merged with that one, and the record that was made for an unidentified caller.
  mutating func contextRanges(of calls: [StoredJSON]) async throws(EncounterError) -> [Nation: [KeyRange]] {
    var ranges: [Nation: [KeyRange]] = [:]
    for (nation, calls) in Dictionary(grouping: calls, by: \.nation) {
      let firstVersions: [KeyValue?] = try await rows(calls.map { Keys.oldBody($0.type, $0.id, 1) }, of: nation)
      let firstPatients: [ResourceID?] = firstVersions.map { $0?.json.flatMap { R4.Encounter(json: $0)?.patient } }
      let patients: [ResourceID?] = calls.map { R4.Encounter(json: $0.json)?.patient }
      try await preload(
        (patients + firstPatients).compactMap(\.self).map { ResourceName(type: R4.Patient.type, id: $0) })
      for (place, call) in calls.enumerated() {
        var records: [ResourceID] = [patients[place], R4.Encounter(json: call.json)?.callerRecord].compactMap(\.self)
        if let id = patients[place], let record = try await patient(id, near: nation) {
          let survivor: Record = try await person(of: record)
          records += [survivor.id] + record.resource.replaced + survivor.resource.replaced
          if let first = firstPatients[place], try await person(first, near: nation) == survivor.key {
            records.append(first)
          }
        }
        for id in Set(records).sorted() {
          for home in Set([nation, id.home ?? nation]) {
            ranges[home, default: []] += JSONValue.typesWithContext.map {
              KeyRange(prefix: Key("\(Keys.filing(id))\($0)/"))
            }
          }
        }
      }
    }
    return ranges
  }
}

extension StoreContext {
  /// Returns the resources of the call's patient whose `context` is the call, and the types that may have more but
  /// that the caller may not read. Those cause no error, because they may all belong to the patient's other calls.
  func contextResources(of call: StoredJSON, without types: [String] = [])
    async throws(EncounterError) -> (resources: [StoredJSON], withheld: [String])
  {
    guard !JSONValue.typesWithContext.allSatisfy(types.contains) else { return ([], []) }
    var reader: RecordReader = RecordReader(self)
    let names: [ResourceName]
    do {
      let ranges: [Nation: [KeyRange]] = try await reader.contextRanges(of: [call])
      names = try await reader.names(in: ranges)
    } catch {
      guard error.code == .unauthorised else { throw error }
      return ([], JSONValue.typesWithContext)
    }
    var resources: [StoredJSON] = []
    var withheld: [String] = []
    for nation in Nation.allCases {
      for type in JSONValue.typesWithContext where !types.contains(type) {
        do {
          resources += try await reader.load(names.filter { $0.type == type && $0.id.home == nation }, of: nation)
        } catch {
          guard error.code == .unauthorised else { throw error }
          withheld.append(type)
        }
      }
    }
    return (resources.filter { $0.json.contextEncounters.contains(call.id) }, withheld)
  }

  /// Returns references to the resources whose `context` is the call, but which name a patient that it had earlier.
  package func contextParts(ofEarlierPatientsOf call: ResourceID) async throws(EncounterError)
    -> [String]
  {
    guard let current = try await current(R4.Encounter.type, call) else { return [] }
    let numbers: [UInt64] = Array((1..<current.name.version).prefix(CallOverview.versionsMax))
    let earlier: [StoredVersion] = try await versions(numbers, upTo: current)
    var parts: [String] = []
    for patient in Set(earlier.compactMap { R4.Encounter(json: $0.json)?.patient }).sorted()
    where patient != R4.Encounter(json: current.json)?.patient {
      parts += try await contextParts(of: call, filedUnder: patient)
    }
    return parts
  }

  /// Returns references to the patient's resources whose `context` is the encounter. Resources that cannot be read are
  /// included, since their context is unknown.
  func contextParts(of encounter: ResourceID, filedUnder patient: ResourceID)
    async throws(EncounterError) -> [String]
  {
    var parts: [String] = []
    for nation in Set([encounter.home, patient.home].compactMap(\.self)) {
      for type in JSONValue.typesWithContext {
        var ids: [ResourceID] = []
        try await scan(KeyRange(prefix: Key("\(Keys.filing(patient))\(type)/")), of: nation) { row in
          if let name = row.key.resource(at: nation) { ids.append(name.id) }
        }
        guard !ids.isEmpty else { continue }
        let found: [ResourceID: JSONValue] = await unlessFailed { try await bodies(type, ids, near: nation) } ?? [:]
        for id in ids {
          if let json = found[id], json.isEnteredInError || !json.contextEncounters.contains(encounter) { continue }
          parts.append("\(type)/\(id)")
        }
      }
    }
    return parts.sorted()
  }
}

extension CheckReader {
  /// Returns a warning that lists the documents and medication records which are left unmarked when their encounter is
  /// entered in error.
  func warnings(ofUnmarkedContextPartsOf encounter: ResourceID) async -> [EncounterWarning] {
    let found: CheckResult<[String]> = await read(.partsOfCall) { store in
      let call = try await store.read(R4.Encounter.self, encounter, includingHidden: true)
      guard let patient = call.resource.patient else { return [] }
      return try await store.contextParts(of: encounter, filedUnder: patient)
    }
    guard let parts = found.value else {
      return [EncounterWarning(.notMarked, "the call's documents could not be looked up: repeat the request")]
    }
    let text: String =
      "these documents or medication records were not marked as entered in error: "
      + "ask their senders to mark any that belong to this call"
    return parts.isEmpty ? [] : [EncounterWarning(.notMarked, text, about: parts)]
  }
}
