import QuartetBase
import QuartetClient
import QuartetModel

extension IndexEntries {
  func encounter(_ encounter: R4.Encounter, _ id: ResourceID) -> [IndexEntry] {
    var entries = ofEncounter(encounter.partOf, R4.Encounter.type, id)
    guard let status = encounter.status, status != .enteredInError else { return entries }
    let start = encounter.toldStart
    let summary =
      start.moment == nil
      ? IndexEntry.untold
      : .object(present: [
        "status": .string(status.rawValue), "rank": encounter.rank.map { .integer($0) },
      ])
    if let patient = encounter.patient {
      entries.append(IndexEntry(key: Keys.ofPatient(patient, start.earliest, id), place: .own(summary)))
    }
    if !status.isTerminal, let service = keyPart(encounter.service) {
      let isPlain = encounter.json["serviceProvider"]?.hasPlainOrganisationCode == true
      entries.append(
        IndexEntry(
          key: Keys.openEncounter(service, start.latest, id), place: .own(isPlain ? summary : IndexEntry.untold)))
    }
    return entries
  }
}

/// An encounter in a list.
public struct EncounterFound: Hashable, Sendable, Encodable {
  public var encounter: ResourceID
  /// When the encounter began. For a partial date this is the start of that day, month or year, and without a date it
  /// is 1970.
  public var start: Instant
  public var status: EncounterStatus
  public var rank: Int?
  /// Whether ``start`` is the exact time.
  public var isStartKnown = true
  /// The stored start if it is only a partial date, such as `2026-03`. Nil if it is exact or missing.
  public var partialStart: String?
}

extension EncounterFound: ListItem {
  static var resourceType: String { R4.Encounter.type }

  init?(_ id: ResourceID, resource: JSONValue) {
    guard let encounter = R4.Encounter(json: resource), let status = encounter.status else { return nil }
    let start = encounter.toldStart
    self.init(
      encounter: id, start: start.earliest ?? SharedRow.epoch, status: status, rank: encounter.rank,
      isStartKnown: start.moment != nil, partialStart: start.inexactText)
  }

  init?(told row: ListIndexRow) {
    let isLatestFirst = row.key.bytes.starts(with: "ix/pat/".utf8)
    guard let start = isLatestFirst ? Instant(reverseSortText: row.place) : Instant(sortText: row.place),
      let status = row.json?["status"]?.string.flatMap({ EncounterStatus(rawValue: $0) })
    else { return nil }
    self.init(encounter: row.id, start: start, status: status, rank: row.json?["rank"]?.int64.map { Int($0) })
  }
}

extension StoreContext {
  package func openEncounters(at service: Service, limit: Int = .max) async throws(EncounterError) -> [EncounterFound] {
    try await openEncountersAndSilence(at: service, limit: limit).calls
  }

  /// The same, with the other nations whose calls are missing or more than a second old.
  func openEncountersAndSilence(at service: Service, limit: Int) async throws(EncounterError)
    -> (calls: [EncounterFound], silent: [Nation])
  {
    let range = Keys.openEncounters(service.code)
    let others = Nation.allCases.filter { $0 != service.nation }
    async let reading = Set(others).results { await staleItems(range, of: $0, limit: limit) }
    let own = try await list(EncounterFound.self, range, of: service.nation, limit: limit)
    let transferred = await reading
    let all = (own + others.flatMap { transferred[$0]?.items ?? [] }).sorted {
      ($0.row.place, $0.row.id) < ($1.row.place, $1.row.id)
    }
    return (all.prefix(limit).map(\.item), others.filter { transferred[$0]?.isCurrent != true })
  }

  /// Lists a nation's encounters with a stale read from any node. Returns nil if no node answers.
  private func staleItems(_ range: KeyRange, of nation: Nation, limit: Int) async -> (
    items: [ListEntry<EncounterFound>], isCurrent: Bool
  )? {
    for isCurrent in [true, false] {
      let age: Interval = isCurrent ? .seconds(1) : AbsenceWatch.staleAgeMax
      let reader = readingStale([nation], maxAge: age).within(min(clock.rest, .seconds(1))).listReader(of: nation)
      let found = await outcome { try await reader.list(EncounterFound.self, range, limit: limit) }
      if case .success(let items) = found { return (items, isCurrent) }
    }
    return nil
  }
}
