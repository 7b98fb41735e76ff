public import QuartetBase
import QuartetClient
package import QuartetIdentifiers
package import QuartetJSON
import QuartetModel

extension EncounterStore {
  /// Finds a resource by its id in the store, or by an id that a source uses for it.
  ///
  /// - Parameters:
  ///   - source: the source whose id it is; nil for any.
  ///   - nation: the home of the resource; nil for any.
  /// - Throws: `conflict` if the id means several resources. The message names the sources.
  public func find(
    _ type: String, called id: String, by source: String? = nil, at nation: Nation? = nil,
    timeout: Interval = .seconds(5)
  ) async throws(EncounterError) -> ResourceID {
    let clock = Deadline(timeout)
    let own = ResourceID(id, at: nation)
    if source == nil, let own, own.home != nil { return own }
    try await chooseKeys(timeout: clock.rest)
    let range = Keys.records(of: secrets.code(ofID: id, type: type))
    let answers = try await everywhereInReach { (store) async throws(QuartetError) in
      try await store.range(RangeQuery(range: range, limit: 1_000), options: clock.reading).value.items
    }
    var found: [(record: ResourceID, source: String)] = []
    for (home, rows) in answers.heard + answers.stale where nation == nil || nation == home {
      for row in rows.compactMap({ $0.value.flatMap { SourceRow($0.bytes) } })
      where source == nil || source == row.source {
        if let record = row.record { found.append((record, row.source)) }
      }
    }
    var homes: [Nation] = []
    if source == nil, let own {
      let stored = try await self.homes(of: type, own, timeout: clock.rest)
      if found.isEmpty, stored.homes.isEmpty, let first = stored.silent.first { throw first.error }
      // A record that kept its source's id is in both lists.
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
        .notFound, source == nil ? "there is no such \(type)" : "the source has no such \(type) on record")
    }
    guard !found.isEmpty, let own else { throw .ambiguous(type, own ?? records[0], homes) }
    let names =
      Set(found.map(\.source)).sorted().map { $0.isEmpty ? "a file without a source" : "'\($0)'" }
      + homes.map { "a file without a source in \($0)" }
    throw EncounterError(
      .conflict,
      "\(names.joined(separator: " and ")) each mean another \(type) by this id: say whose is meant, as SOURCE/ID",
      about: ["\(type)/\(own)"])
  }

  // MARK: For imports

  /// What the store has under an id.
  package struct Sighting: Sendable {
    /// Nations that have a resource with this id.
    package var homes: [Nation] = []
    /// Whether several suppliers used the id without a source.
    package var isDisputed = false
    /// The records that the sources use the id for, in the order of ``Sought/names``.
    package var linked: [ResourceID?]

    package init(linked: [ResourceID?]) { self.linked = linked }
  }

  /// An id to look up.
  package struct Sought: Hashable, Sendable {
    package var type: String
    /// The id of a resource in the store.
    package var id: ResourceID
    /// Ids of sources.
    package var names: [SourceID]

    package init(_ type: String, _ id: ResourceID, names: [SourceID]) {
      self.type = type
      self.id = id
      self.names = names
    }
  }

  /// Looks up many ids at once, in all nations. A nation without a majority answers with what one of its nodes knows.
  package func sightings(of sought: [Sought], timeout: Interval) async throws(EncounterError) -> [Sighting] {
    var keys: [Key] = []
    for one in sought {
      keys.append(Keys.head(one.type, one.id))
      keys += one.names.map { secrets.key(of: $0) }
    }
    let asked = keys
    let answers = try await everywhere { (store) async throws(QuartetError) in
      try await Self.lastKnown(asked, in: store, timeout)
    }
    var sightings = sought.map { Sighting(linked: [ResourceID?](repeating: nil, count: $0.names.count)) }
    for (nation, rows) in try answers.all() {
      var place = 0
      for (number, one) in sought.enumerated() {
        if rows[place] != nil { sightings[number].homes.append(nation) }
        place += 1
        for name in one.names.indices {
          if let row = rows[place]?.value.flatMap({ SourceRow($0.bytes) }) {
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
    _ keys: [Key], in store: EncryptedKeyspace<Store>, _ timeout: Interval
  ) async throws(QuartetError) -> [KeyValue?] {
    do {
      return try await store.get(keys, options: ReadOptions(timeout: timeout)).value
    } catch {
      let view = store.stale(maxAge: AbsenceWatch.staleAgeMax)
      guard let stale = try? await view.get(keys, options: ReadOptions(timeout: timeout)) else { throw error }
      return stale.staleValue
    }
  }

  /// The current and the first version of a resource.
  package struct Stored: Sendable {
    package var body: JSONValue
    package var first: JSONValue
  }

  /// Reads many resources of one nation; nil for missing ones.
  package func stored(
    _ resources: [(type: String, id: ResourceID)], at nation: Nation, timeout: Interval
  ) async throws(EncounterError) -> [Stored?] {
    let keys = resources.flatMap { [Keys.body($0.type, $0.id), Keys.oldBody($0.type, $0.id, 1)] }
    let rows = try await reading { () async throws(QuartetError) in
      try await Self.lastKnown(keys, in: watchedStore(of: nation), timeout)
    }
    return resources.indices.map { place in
      guard let body = rows[2 * place]?.json else { return nil }
      return Stored(body: body, first: rows[2 * place + 1]?.json ?? body)
    }
  }
}

/// A person in the store.
package struct PersonOnRecord: Sendable {
  /// The record that stands for the person, with its home.
  package var record: ResourceID
  package var identity: PersonIdentity

  package init(record: ResourceID, identity: PersonIdentity) {
    self.record = record
    self.identity = identity
  }
}

extension EncounterStore {
  /// The people who have a number, verified or not, in all nations. Some may be inactive.
  ///
  /// - Parameter releases: whether the number is freed if it is registered for a record that calls it old.
  package func people(
    with number: PatientNumber, releases: Bool = false, timeout: Interval
  ) async throws(EncounterError) -> [PersonOnRecord] {
    let clock = Deadline(timeout)
    let found = try await findPatients(number, timeout: clock.rest)
    if releases { await releaseIfGivenUp(number, found, timeout: clock.rest) }
    var reader = RecordReader(self) { clock.rest }
    return try await reader.people(found).map { PersonOnRecord(record: $0.id, identity: $0.identity) }
  }

  /// The record itself, or the one that it was merged into; nil if neither is active.
  ///
  /// Of a nation that is away it is the last known state. An operation that is given the record says so itself.
  package func active(_ id: ResourceID, timeout: Interval) async throws(EncounterError) -> ResourceID? {
    let clock = Deadline(timeout)
    var reader = RecordReader(self) { clock.rest }
    reader.takesLastKnown = true
    guard let record = try await reader.patient(id) else { return nil }
    let person = try await reader.person(of: record)
    return person.resource.isActive ? person.id : nil
  }
}
