import QuartetBase
import QuartetClient
package import QuartetJSON
import QuartetModel

/// One version of a resource of any type.
package struct StoredVersion: Sendable {
  package let name: VersionedID
  package var json: JSONValue
  /// When the recorded event happened. For an entry from a paper form, this is earlier than ``storedAt``.
  package let at: Instant
  package let storedAt: Instant
  /// True if the resource is marked as entered in error.
  package let isHidden: Bool
}

/// The two rows of one resource version: its head (metadata) and its body. Both are nil until they have been read.
private struct VersionRows {
  let type: String
  let id: ResourceID
  /// The version number, or nil for the current version.
  let number: UInt64?
  var head: KeyValue?
  var body: KeyValue?

  init(_ type: String, _ id: ResourceID, version: UInt64? = nil) {
    self.type = type
    self.id = id
    number = version
  }

  var headKey: Key { if let number { Keys.oldHead(type, id, number) } else { Keys.head(type, id) } }
  var bodyKey: Key { if let number { Keys.oldBody(type, id, number) } else { Keys.body(type, id) } }

  /// Returns nil if the version is not there.
  func single() throws(EncounterError) -> StoredVersion? { head == nil ? nil : try version() }

  func version() throws(EncounterError) -> StoredVersion {
    guard let head = ResourceHead(head?.value?.bytes ?? []), number == nil || number == head.version else {
      throw .unreadable(type, id, row: headKey)
    }
    guard let json = body?.json, json.resourceType == type, json["id"]?.string == id.text else {
      throw .unreadable(type, id, row: bodyKey)
    }
    let name = VersionedID(type: type, id: id, version: head.version)
    return StoredVersion(
      name: name, json: json, at: head.at, storedAt: head.storedAt ?? head.at, isHidden: head.isHidden)
  }
}

extension StoreContext {
  /// Reads the current version of a resource, or returns nil if it does not exist. The id must have its home nation
  /// set.
  package func current(_ type: String, _ id: ResourceID) async throws(EncounterError)
    -> StoredVersion?
  {
    try await read([VersionRows(type, id)]).first?.single()
  }

  /// Reads a version up to `current`, or returns nil if there is no such version.
  package func version(_ number: UInt64, upTo current: StoredVersion) async throws(EncounterError)
    -> StoredVersion?
  {
    guard number != current.name.version else { return current }
    if number > current.name.version, R4.Encounter(json: current.json)?.archiveFile != nil {
      throw .archived([current.name.reference])
    }
    guard (1..<current.name.version).contains(number) else { return nil }
    let rows = VersionRows(current.name.type, current.name.id, version: number)
    guard let found = try await read([rows]).first?.single() else {
      throw .damaged("a version is missing from the resource's history", [current.name.reference])
    }
    return found
  }

  /// Reads the current versions of these resources, in the given order. Each id must have its home nation set. Missing
  /// or corrupt resources are reported and omitted.
  package func current(_ names: [(type: String, id: ResourceID)]) async throws(EncounterError)
    -> [StoredVersion]
  {
    sound(try await read(names.map { VersionRows($0.type, $0.id) }))
  }

  /// Reads versions of one resource up to `current`, in the order of `numbers`. Missing or corrupt versions are
  /// reported and omitted.
  package func versions(_ numbers: [UInt64], upTo current: StoredVersion)
    async throws(EncounterError) -> [StoredVersion]
  {
    let older = numbers.filter { $0 < current.name.version }
    let wanted = older.map { VersionRows(current.name.type, current.name.id, version: $0) }
    let found = sound(try await read(wanted)) + [current]
    return numbers.compactMap { number in found.first { $0.name.version == number } }
  }

  private func sound(_ read: [VersionRows]) -> [StoredVersion] {
    read.compactMap { rows in
      do throws(EncounterError) { return try rows.version() } catch {
        if let key = error.row, let nation = rows.id.home { reportDamage(key, of: nation) }
        return nil
      }
    }
  }

  private func read(_ wanted: [VersionRows]) async throws(EncounterError) -> [VersionRows] {
    var found = wanted
    for nation in Nation.allCases {
      let places = wanted.indices.filter { wanted[$0].id.home == nation }
      guard !places.isEmpty else { continue }
      let keys = places.flatMap { [wanted[$0].headKey, wanted[$0].bodyKey] }
      let rows = try await reading { () async throws(QuartetError) in
        try await store(of: nation).get(keys, options: clock.reading).value
      }
      for (number, place) in places.enumerated() {
        found[place].head = rows[2 * number]
        found[place].body = rows[2 * number + 1]
      }
    }
    return found
  }

  /// Returns the appointment that is booked in a slot. The slot's id must have its home nation set.
  package func holder(ofSlot slot: ResourceID) async throws(EncounterError) -> ResourceID? {
    guard let nation = slot.home else { return nil }
    let row = try await reading { () async throws(QuartetError) in
      try await store(of: nation).get(Keys.holder(ofSlot: slot), options: clock.reading).value
    }
    guard let row else { return nil }
    let appointment = row.holder(R4.Appointment.type, at: nation)
    if appointment == nil { reportDamage(row.key, of: nation) }
    return appointment
  }
}
