package import QuartetBase
import QuartetClient
package import QuartetIdentifiers
package import QuartetJSON
import QuartetModel

extension StoreContext {
  package func find(
    _ type: String, called id: String, by source: String? = nil, at nation: Nation? = nil
  ) async throws(EncounterError) -> ResourceID {
    let own = ResourceID(id, at: nation)
    if source == nil, let own, own.home != nil { return own }
    let range = Keys.records(of: secrets.code(ofID: id, type: type))
    let answers = try await everywhereInReach { (store) async throws(QuartetError) in
      try await store.range(RangeQuery(range: range, limit: 1_000), options: clock.reading).value.items
    }
    var found: [(record: ResourceID, source: String)] = []
    for (home, rows) in answers.heard + answers.stale where nation == nil || nation == home {
      for row in rows.compactMap({ $0.value.flatMap { SourceIDMappingRow($0.bytes) } })
      where source == nil || source == row.source {
        if let record = row.record { found.append((record, row.source)) }
      }
    }
    var homes: [Nation] = []
    if source == nil, let own {
      let stored = try await self.homes(of: type, own)
      if found.isEmpty, stored.homes.isEmpty, let first = stored.silent.first { throw first.error }
      // A resource that kept its source system's id is found by both lookups. Count it only once.
      homes = stored.homes.filter { home in !found.contains { $0.record == own && $0.record.home == home } }
    }
    var records: [ResourceID] = homes.compactMap { ResourceID(id, at: $0) }
    for (record, _) in found where !records.contains(where: { $0 == record && $0.home == record.home }) {
      records.append(record)
    }
    if let record = records.first, records.count == 1 { return record }
    if let silence = answers.silent.first, records.isEmpty { throw silence.error }
    guard !records.isEmpty else {
      throw EncounterError(
        .notFound, source == nil ? "there is no such \(type)" : "no such \(type) was imported from that source")
    }
    guard !found.isEmpty, let own else { throw .ambiguous(type, own ?? records[0], homes) }
    let names =
      Set(found.map(\.source)).sorted().map { $0.isEmpty ? "an import without --source" : "'\($0)'" }
      + homes.map { "an import into \($0) without --source" }
    throw EncounterError(
      .conflict,
      "the id is ambiguous: it matches different \(type) resources from \(names.joined(separator: " and ")). "
        + "Write it as SOURCE/ID, where SOURCE is the system that the resource was imported from",
      about: ["\(type)/\(own)"])
  }

  // MARK: For imports

  /// The result of looking up one id for an import.
  package struct IDLookupResult: Sendable {
    /// Nations that have a resource with this id.
    package var homes: [Nation] = []
    /// True if the id is ambiguous, because several suppliers imported it without naming a source.
    package var isDisputed = false
    /// The stored resource that each source id maps to, in the order of ``IDLookupQuery/names``.
    package var linked: [ResourceID?]

    package init(linked: [ResourceID?]) { self.linked = linked }
  }

  /// An id to look up.
  package struct IDLookupQuery: Hashable, Sendable {
    package var type: String
    /// The id under which Quartet may have stored the resource.
    package var id: ResourceID
    /// The ids that source systems may use for the resource.
    package var names: [SourceID]

    package init(_ type: String, _ id: ResourceID, names: [SourceID]) {
      self.type = type
      self.id = id
      self.names = names
    }
  }

  /// Looks up many ids at once, in all nations. For a nation without a quorum, falls back to a stale read from one
  /// node.
  package func sightings(of sought: [IDLookupQuery]) async throws(EncounterError) -> [IDLookupResult] {
    var keys: [Key] = []
    for one in sought {
      keys.append(Keys.head(one.type, one.id))
      keys += one.names.map { secrets.key(of: $0) }
    }
    let asked = keys
    let answers = try await everywhere { (store) async throws(QuartetError) in
      try await Self.lastKnown(asked, in: store, timeout)
    }
    var sightings = sought.map { IDLookupResult(linked: [ResourceID?](repeating: nil, count: $0.names.count)) }
    for (nation, rows) in try answers.all() {
      var place = 0
      for (number, one) in sought.enumerated() {
        if rows[place] != nil { sightings[number].homes.append(nation) }
        place += 1
        for name in one.names.indices {
          if let row = rows[place]?.value.flatMap({ SourceIDMappingRow($0.bytes) }) {
            sightings[number].linked[name] = row.record
            if row.isDisputed { sightings[number].isDisputed = true }
          }
          place += 1
        }
      }
    }
    return sightings
  }

  static func lastKnown(
    _ keys: [Key], in store: EncryptedKeyspace, _ timeout: Interval
  ) async throws(QuartetError) -> [KeyValue?] {
    do {
      return try await store.get(keys, options: ReadOptions(timeout: timeout)).value
    } catch {
      let view = store.stale(maxAge: AbsenceWatch.staleAgeMax)
      let answer = await outcome { try await view.get(keys, options: ReadOptions(timeout: timeout)) }
      guard case .success(let stale) = answer else { throw error }
      return stale.staleValue
    }
  }

  /// The current and the first version of a resource.
  package struct CurrentAndFirstVersion: Sendable {
    package var body: JSONValue
    package var first: JSONValue
  }

  /// Reads many resources of one nation; nil for missing ones.
  package func stored(
    _ resources: [(type: String, id: ResourceID)], at nation: Nation
  ) async throws(EncounterError) -> [CurrentAndFirstVersion?] {
    let keys = resources.flatMap { [Keys.body($0.type, $0.id), Keys.oldBody($0.type, $0.id, 1)] }
    let rows = try await reading { () async throws(QuartetError) in
      try await Self.lastKnown(keys, in: watchedStore(of: nation), timeout)
    }
    return resources.indices.map { place in
      guard let body = rows[2 * place]?.json else { return nil }
      return CurrentAndFirstVersion(body: body, first: rows[2 * place + 1]?.json ?? body)
    }
  }
}

/// A person who has a stored patient record.
package struct StoredPerson: Sendable {
  /// The id of the person's surviving record after all merges, with its home nation set.
  package var record: ResourceID
  package var identity: PersonIdentity

  package init(record: ResourceID, identity: PersonIdentity) {
    self.record = record
    self.identity = identity
  }
}

extension StoreContext {
  /// Returns the people in all nations who have this national number, verified or not. Their records may be inactive.
  /// - Parameter releases: if true, and the number is still reserved for a patient whose record lists it as a former
  ///   number, frees it for use by another patient.
  package func people(with number: PatientNumber, releases: Bool = false) async throws(EncounterError) -> [StoredPerson]
  {
    let found = try await findPatients(number)
    if releases { await releaseIfFormerNumber(number, found) }
    var reader = RecordReader(self)
    return try await reader.people(found).map { StoredPerson(record: $0.id, identity: $0.identity) }
  }

  /// Follows merges and returns the id of the surviving patient record, or nil if that is missing or inactive.
  ///
  /// For a nation that is known to be partitioned, the answer may be stale. This function does not warn about that,
  /// because an operation that uses the record adds its own warning.
  package func active(_ id: ResourceID) async throws(EncounterError) -> ResourceID? {
    var reader = RecordReader(self)
    reader.takesLastKnown = true
    guard let record = try await reader.patient(id) else { return nil }
    let person = try await reader.person(of: record)
    return person.resource.isActive ? person.id : nil
  }
}
