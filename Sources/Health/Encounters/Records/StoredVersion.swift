package import QuartetBase
import QuartetClient
package import QuartetJSON
import QuartetModel

/// One version of a resource of any type.
package struct StoredVersion: Sendable {
  package let name: VersionedID
  package let json: JSONValue
  package let at: Instant
  /// Whether it was entered in error.
  package let isHidden: Bool
}

extension EncounterStore {
  /// Reads resources as they stand, in their order. Their ids must tell their homes. One that is not there is left out.
  package func current(_ names: [(type: String, id: ResourceID)], timeout: Interval) async throws(EncounterError)
    -> [StoredVersion]
  {
    try await versions(names.map { ($0.type, $0.id, Keys.head($0.type, $0.id), Keys.body($0.type, $0.id)) }, timeout)
  }

  /// Reads versions up to `current`, in the order of `numbers`.
  package func versions(_ numbers: [UInt64], upTo current: StoredVersion, timeout: Interval)
    async throws(EncounterError)
    -> [StoredVersion]
  {
    let (type, id) = (current.name.type, current.name.id)
    let older = numbers.filter { $0 < current.name.version }
    let found = try await versions(
      older.map { (type, id, Keys.oldHead(type, id, $0), Keys.oldBody(type, id, $0)) }, timeout)
    guard found.count == older.count else { throw .damaged("a version is missing", [current.name.reference]) }
    return numbers.compactMap { number in (found + [current]).first { $0.name.version == number } }
  }

  private func versions(_ wanted: [(type: String, id: ResourceID, head: Key, body: Key)], _ timeout: Interval)
    async throws(EncounterError) -> [StoredVersion]
  {
    let clock = Deadline(timeout)
    var found = [StoredVersion?](repeating: nil, count: wanted.count)
    for nation in Nation.allCases {
      let places = wanted.indices.filter { wanted[$0].id.home == nation }
      guard !places.isEmpty else { continue }
      let rows = try await reading { () async throws(QuartetError) in
        try await store(of: nation).get(places.flatMap { [wanted[$0].head, wanted[$0].body] }, options: clock.reading)
          .value
      }
      for (number, place) in places.enumerated() {
        let (type, id, _, _) = wanted[place]
        guard let bytes = rows[2 * number]?.value?.bytes else { continue }
        guard let head = ResourceHead(bytes), let json = rows[2 * number + 1]?.json else {
          throw .damaged("a stored resource cannot be read", ["\(type)/\(id)"])
        }
        found[place] = StoredVersion(
          name: VersionedID(type: type, id: id, version: head.version), json: json, at: head.at, isHidden: head.isHidden
        )
      }
    }
    return found.compactMap(\.self)
  }

  /// Returns the resources of one type that name the encounter, by nation and id.
  package func parts(_ type: String, of encounter: ResourceID, timeout: Interval) async throws(EncounterError)
    -> [ResourceID]
  {
    let clock = Deadline(timeout)
    let others = try await namesakes(of: encounter, R4.Encounter.type, timeout: clock.rest)
    var ids: [ResourceID] = []
    for nation in Nation.allCases where !others.contains(nation) {
      try await scan(KeyRange(prefix: Keys.ofEncounter(encounter, type)), of: nation, clock.rest) { row in
        if let id = row.key.lastPart.flatMap({ ResourceID($0, at: nation) }) { ids.append(id) }
      }
    }
    return ids
  }

  /// Returns the appointment that holds a slot. The slot's id must tell its home.
  package func holder(ofSlot slot: ResourceID, timeout: Interval) async throws(EncounterError) -> ResourceID? {
    guard let nation = slot.home else { return nil }
    let row = try await reading { () async throws(QuartetError) in
      try await store(of: nation).get(Keys.holder(ofSlot: slot), options: ReadOptions(timeout: timeout)).value
    }
    return (row?.value?.bytes).flatMap { LocalReference(String(decoding: $0, as: UTF8.self)) }
      .flatMap { ResourceID($0.id.text, at: nation) }
  }
}
