import QuartetClient

extension StoreContext {
  package func everything(of encounter: ResourceID) async throws(EncounterError) -> [StoredJSON] {
    let subjects: [Access.Subject] = encounter.home.map { [.encounter(encounter, near: $0)] } ?? []
    return try await readingAhead(about: subjects, .wholeCall).failingOnUnreportedCorruption {
      (store) async throws(EncounterError) in
      try await store.everything(of: encounter, without: [])
    }
  }

  /// The types among an encounter's resources that the caller's roles may not read.
  package func withheldTypes(of encounter: ResourceID) async throws(EncounterError) -> [String] {
    async let byContext = outcome { () async throws(EncounterError) -> [String] in
      var reader: RecordReader = RecordReader(self)
      guard let call = try await reader.find(R4.Encounter.type, encounter, near: nil) else { return [] }
      return try await contextResources(of: call).withheld
    }
    let indexed = await Nation.allCases.concurrentMap { nation async throws(EncounterError) -> [String] in
      var samples: [String: ResourceID] = [:]
      try await scan(Keys.ofEncounter(encounter), of: nation) { row in
        if let name = row.key.resource(at: nation) { samples[name.type] = name.id }
      }
      let refused = await Set(samples.map { ResourceName(type: $0, id: $1) }).results { name -> String? in
        do throws(QuartetError) {
          _ = try await store(of: nation).get(Keys.head(name.type, name.id), options: clock.reading)
          return nil
        } catch {
          return error.code == .unauthorised ? name.type : nil
        }
      }
      return Array(refused.values)
    }
    let others = await byContext
    return Set(try indexed.get().joined() + others.get()).sorted()
  }

  package func everything(of encounter: ResourceID, without types: [String]) async throws(EncounterError)
    -> [StoredJSON]
  {
    try await contents(of: encounter, without: types) { _ in true }.resources
  }

  /// Returns the types and ids of the resources that `everything` returns. Most come from the index without being read.
  /// Encounters and ServiceRequests are still read, to find the Locations that they refer to.
  package func namesOfEverything(of encounter: ResourceID, without types: [String]) async throws(EncounterError) -> [(
    type: String, id: ResourceID
  )] {
    try await contents(of: encounter, without: types) {
      $0 == R4.Encounter.type || $0 == R4.ServiceRequest.type
    }.names
  }

  private func contents(
    of encounter: ResourceID, without types: [String], reading isRead: @escaping @Sendable (_ type: String) -> Bool
  ) async throws(EncounterError) -> (names: [(type: String, id: ResourceID)], resources: [StoredJSON]) {
    let encounter = try await locate(R4.Encounter.type, encounter)
    let head = try await read(R4.Encounter.self, encounter, includingHidden: true)
    let call = StoredJSON(type: R4.Encounter.type, id: head.id, nation: head.nation, json: head.resource.json)
    let others = try await namesakes(of: encounter, R4.Encounter.type)
    async let patient = outcome { () async throws(EncounterError) in try await self.patient(namedBy: call) }
    async let byContext = outcome { () async throws(EncounterError) in
      try await contextResources(of: call, without: types).resources
    }
    async let byIndex = Nation.allCases.filter { !others.contains($0) }.concurrentMap {
      nation async throws(EncounterError) in
      try await indexedParts(of: encounter, in: nation, without: types, reading: isRead)
    }
    let answers = await (patient: patient, byIndex: byIndex, byContext: byContext)
    let first = try [call] + answers.patient.get()
    let indexed = try answers.byIndex.get()
    let last = try answers.byContext.get().filter {
      !others.contains($0.nation) && $0.json.encounterReferred != encounter
    }
    let found: [StoredJSON] = first + indexed.flatMap(\.resources) + last
    let places: [StoredJSON] = try await places(namedBy: found)
    var names: [(type: String, id: ResourceID)] = first.map { ($0.type, $0.id) }
    names += indexed.flatMap(\.names).map { ($0.type, $0.id) }
    names += (last + places).map { ($0.type, $0.id) }
    return (names, found + places)
  }

  /// Returns the call's patient, or nothing. An imported encounter can refer to a patient who is not stored
  /// (`notFound`), or to an id that exists in several nations (`conflict`).
  private func patient(namedBy call: StoredJSON) async throws(EncounterError) -> [StoredJSON] {
    guard let patient = R4.Encounter(json: call.json)?.patient else { return [] }
    do {
      let located = try await locate(R4.Patient.type, patient, near: call.nation)
      guard let read = try await readIfSound(R4.Patient.self, located) else { return [] }
      return [StoredJSON(type: R4.Patient.type, id: read.id, nation: read.nation, json: read.resource.json)]
    } catch  where error.code == .notFound || error.code == .conflict {
      return []
    }
  }

  /// Returns what one nation's index lists for the encounter, and the resources among them that `isRead` selects.
  private func indexedParts(
    of encounter: ResourceID, in nation: Nation, without types: [String], reading isRead: (_ type: String) -> Bool
  ) async throws(EncounterError) -> (names: [ResourceName], resources: [StoredJSON]) {
    var names: [ResourceName] = []
    try await scan(Keys.ofEncounter(encounter), of: nation) { row in
      guard let name = row.key.resource(at: nation) else { return reportDamage(row.key, of: nation) }
      if !types.contains(name.type) { names.append(name) }
    }
    let wanted = names.filter { isRead($0.type) }
    let bodies = try await RecordReader(self).rows(wanted.map { Keys.body($0.type, $0.id) }, of: nation)
    var found: [StoredJSON] = []
    for (name, body) in zip(wanted, bodies) {
      if body == nil { reportDamage(Keys.ofEncounter(encounter, name.type, name.id), of: nation) }
      guard let body, let json = resource(name.type, in: body, of: nation) else { continue }
      found.append(StoredJSON(type: name.type, id: name.id, nation: nation, json: json))
    }
    return (names, found)
  }

  /// Returns one nation's resources of a type that refer to the encounter, ordered by id. Corrupt ones are reported and
  /// omitted.
  func resources<Resource: R4Resource>(
    _ type: Resource.Type, of encounter: ResourceID, besides known: ResourceID? = nil, in nation: Nation
  ) async throws(EncounterError) -> [(id: ResourceID, resource: Resource)] {
    var ids: [ResourceID] = []
    try await scan(KeyRange(prefix: Keys.ofEncounter(encounter, type.type)), of: nation) { row in
      if let id = row.key.lastPart.flatMap({ ResourceID($0, at: nation) }), id != known { ids.append(id) }
    }
    let read = try await bodies(type.type, ids, near: nation)
    return ids.compactMap { id in
      if let json = read[id], let resource = Resource(json: json) { return (id, resource) }
      reportDamage(Keys.body(type.type, id), of: nation)
      return nil
    }
  }

  /// Returns the patient's current and earlier Locations. A Location does not refer to its encounter, so they are found
  /// through the references in `resources`.
  private func places(namedBy resources: [StoredJSON]) async throws(EncounterError) -> [StoredJSON] {
    var places: [StoredJSON] = []
    for request in resources {
      for id in request.json.patientPlaces where !places.contains(where: { $0.id == id }) {
        do {
          let located = try await locate(R4.Location.type, id, near: request.nation)
          guard let found = try await readIfSound(R4.Location.self, located, includingHidden: true) else {
            continue
          }
          places.append(
            StoredJSON(type: R4.Location.type, id: found.id, nation: found.nation, json: found.resource.json))
        } catch  where error.code == .notFound {
          // Skip it: an imported resource may refer to a Location that was not imported.
        }
      }
    }
    return places
  }
}
