public import QuartetBase
import QuartetIdentifiers
import QuartetJSON
import QuartetModel
import QuartetClient

/// A slot as a search shows it.
public struct SlotFound: Hashable, Sendable {
  public var slot: ResourceID
  public var start: Instant
  public var end: Instant?
  public var status: SlotStatus
}

/// An item of a prescription as a pharmacy's list shows it.
public struct PrescriptionFound: Hashable, Sendable {
  public var item: ResourceID
  /// If the exact time is not known: the beginning of the day, month or year that is known, or of 1970.
  public var issued: Instant
  public var status: PrescriptionStatus
  /// Whether ``issued`` is the exact time.
  public var isIssueKnown = true
  /// What the record has if that is no exact time: `2026-03`. Nil if it has nothing.
  public var partialIssue: String?
}

/// A message that waits to be sent.
public struct MessageFound: Hashable, Sendable {
  public var message: ResourceID
  public var due: Instant
}

/// An encounter in a list.
public struct EncounterFound: Hashable, Sendable {
  public var encounter: ResourceID
  /// If the exact time is not known: the beginning of the day, month or year that is known, or of 1970.
  public var start: Instant
  public var status: EncounterStatus
  public var rank: Int?
  /// Whether ``start`` is the exact time.
  public var isStartKnown = true
  /// What the record has if that is no exact time: `2026-03`. Nil if it has nothing.
  public var partialStart: String?
}

extension EncounterStore {
  // MARK: Encounters

  /// The encounters that a service has open, oldest first. Those without a start come last.
  ///
  /// Those that another nation's service transferred stay at home there: they are listed as some node knew them within
  /// the last second, or longer ago where that keyspace has no majority. The service's own nation has to answer.
  public func openEncounters(
    at service: Service, limit: Int = 500, timeout: Interval = .seconds(5)
  ) async throws(EncounterError) -> [EncounterFound] {
    let range = Keys.openEncounters(service.code)
    async let transferred = withTaskGroup(of: [ListedRow].self) { group in
      for nation in Nation.allCases where nation != service.nation {
        group.addTask { await lastKnown(range, of: nation, limit: limit, timeout: timeout) }
      }
      return await group.reduce(into: []) { $0 += $1 }
    }
    let own = try await list(R4.Encounter.type, range, of: service.nation, timeout, limit: limit)
    let rows = (own + (await transferred)).sorted(by: ListedRow.isBefore)
    return Array(rows.compactMap { EncounterFound($0, start: Instant(sortText: $0.place)) }.prefix(limit))
  }

  /// Encounters as some node of a keyspace knows them; none when no node answers.
  private func lastKnown(_ range: KeyRange, of nation: Nation, limit: Int, timeout: Interval) async -> [ListedRow] {
    let clock = Deadline(timeout)
    let query = RangeQuery(range: range, limit: min(limit, Limits.rangeKeysMax))
    for age in [Interval.seconds(1), .seconds(7 * 24 * 3_600)] {
      let options = ReadOptions(timeout: min(clock.rest, .seconds(1)))
      let view = store(of: nation).stale(maxAge: age)
      guard let reply = try? await view.range(query, options: options) else { continue }
      let rows = try? await listed(reply.staleValue.items, R4.Encounter.type, of: nation) {
        (keys) async throws(QuartetError) in try await view.get(keys, options: options).staleValue
      }
      if let rows { return rows }
    }
    return []
  }

  // MARK: Queues

  /// Tasks that wait for a unit: most urgent first, then longest waiting. Those of unknown urgency come last.
  public func dispatchQueue(
    of service: Service, limit: Int = 500, timeout: Interval = .seconds(5)
  ) async throws(EncounterError) -> [QueueItem] {
    try await queue(Keys.dispatch(service.nation, service.code), of: service.nation, limit, timeout)
  }

  /// Of these, those whose target passes before `instant`, soonest first.
  public func breaching(
    before instant: Instant, of service: Service, limit: Int = 500, timeout: Interval = .seconds(5)
  ) async throws(EncounterError) -> [QueueItem] {
    try await queue(
      Keys.breaches(service.nation, service.code, before: instant), of: service.nation, limit, timeout)
  }

  /// Callbacks that wait: most urgent first, then soonest due.
  public func callbackQueue(
    of provider: Service, limit: Int = 500, timeout: Interval = .seconds(5)
  ) async throws(EncounterError) -> [QueueItem] {
    try await queue(Keys.callbacks(provider.nation, provider.code), of: provider.nation, limit, timeout)
  }

  private func queue(
    _ range: KeyRange, of nation: Nation, _ limit: Int, _ timeout: Interval
  ) async throws(EncounterError) -> [QueueItem] {
    try await list(R4.Task.type, range, of: nation, timeout, limit: limit).compactMap { row in
      if let task = row.resource.flatMap({ R4.Task(json: $0) }) { return QueueItem(task, row.id) }
      return row.json.flatMap { QueueItem($0, home: nation) }
    }
  }

  /// The task that a unit is on; nil when it is free.
  public func task(of unit: Unit, timeout: Interval = .seconds(5)) async throws(EncounterError) -> ResourceID? {
    let key = Keys.task(ofUnit: unit.callsign, service: unit.service.code)
    let reply = try await reading { () async throws(QuartetError) in
      try await store(of: unit.service.nation).get(key, options: ReadOptions(timeout: timeout))
    }
    guard let bytes = reply.value?.value?.bytes else { return nil }
    return LocalReference(String(decoding: bytes, as: UTF8.self)).flatMap {
      ResourceID($0.id.text, at: unit.service.nation)
    }
  }

  /// Messages that are due before `instant`, soonest first.
  public func outbox(
    _ channel: OutboxChannel, of nation: Nation, before instant: Instant, limit: Int = 500,
    timeout: Interval = .seconds(5)
  ) async throws(EncounterError) -> [MessageFound] {
    var found: [MessageFound] = []
    try await scan(Keys.outbox(channel, before: instant), of: nation, timeout, limit: limit) { row in
      guard let id = row.key.lastPart.flatMap({ ResourceID($0, at: nation) }),
        let due = row.key.part(fromEnd: 1).flatMap({ Instant(sortText: $0) })
      else { return }
      found.append(MessageFound(message: id, due: due))
    }
    return found
  }

  // MARK: Slots and prescriptions

  /// Slots of a healthcare service that begin in `from` up to, not including, `before`, in order.
  public func slots(
    ofService dosService: String, at nation: Nation, from: Instant, before: Instant, status: SlotStatus? = .free,
    limit: Int = 500, timeout: Interval = .seconds(5)
  ) async throws(EncounterError) -> [SlotFound] {
    guard let dosService = keyPart(dosService) else { throw .invalid("service", "it is an id of the directory") }
    var found: [SlotFound] = []
    try await scan(Keys.slots(dosService, from: from, before: before), of: nation, timeout) { row in
      guard found.count < limit, let slot = row.key.lastPart.flatMap({ ResourceID($0, at: nation) }),
        let start = row.key.part(fromEnd: 1).flatMap({ Instant(sortText: $0) }), let json = row.json,
        let state = json["status"]?.string.flatMap({ SlotStatus(rawValue: $0) }), status == nil || status == state
      else { return }
      let end = json["end"]?.int64.flatMap { Instant(milliseconds: $0) }
      found.append(SlotFound(slot: slot, start: start, end: end, status: state))
    }
    return found
  }

  /// Items for a pharmacy that were issued in a nation, latest first. Those without a time come last.
  public func prescriptions(
    forPharmacy ods: String, issuedIn nation: Nation, limit: Int = 500, timeout: Interval = .seconds(5)
  ) async throws(EncounterError) -> [PrescriptionFound] {
    let ods = codeText(ods)
    guard Service.isCode(ods) else { throw .invalid("pharmacy", "it is an ODS code") }
    return try await list(
      R4.MedicationRequest.type, Keys.items(forPharmacy: ods), of: nation, timeout, limit: limit
    ).compactMap { PrescriptionFound($0) }
  }

  /// The items of a prescription as they stand: none means that its number was never used.
  public func prescription(
    _ number: String, _ form: PrescriptionForm, timeout: Interval = .seconds(5)
  ) async throws(EncounterError) -> [Found<R4.MedicationRequest>] {
    let clock = Deadline(timeout)
    try await requireOwnKeys(timeout: clock.rest)
    var ids: [ResourceID] = []
    let number = form == .electronic ? (try? PrescriptionNumber(number).text) ?? number : number
    for nation in Nation.allCases {
      let registry = IndexEntries.registry(of: form, home: nation)
      let key = Keys.items(
        ofPrescription: secrets.code(ofPrescription: number, system: form.system, registry: registry))
      let reply = try await reading { () async throws(QuartetError) in
        try await store(of: nation).get(key, options: clock.reading)
      }
      let row = reply.value?.value.flatMap { SharedRow($0.bytes) }
      ids += (row?.entries ?? []).compactMap { ResourceID($0.id, at: nation) }
    }
    var items: [Found<R4.MedicationRequest>] = []
    for id in ids {
      items.append(try await read(R4.MedicationRequest.self, id, includingHidden: true, timeout: clock.rest))
    }
    return items
  }

  // MARK: Everything

  /// The encounter and all that was recorded for it, wherever it is at home: the encounter first, then its
  /// patient, what names it by nation, type and id, and the places where help was asked for.
  public func everything(
    of encounter: ResourceID, timeout: Interval = .seconds(5)
  ) async throws(EncounterError) -> [StoredJSON] {
    let clock = Deadline(timeout)
    let encounter = try await locate(R4.Encounter.type, encounter, timeout: clock.rest)
    let head = try await read(R4.Encounter.self, encounter, includingHidden: true, timeout: clock.rest)
    var found = [StoredJSON(type: R4.Encounter.type, id: head.id, nation: head.nation, json: head.resource.json)]
    if let patient = head.resource.patient,
      let located = try? await locate(R4.Patient.type, patient, near: head.nation, timeout: clock.rest),
      let read = try? await read(R4.Patient.self, located, timeout: clock.rest)
    {
      found.append(StoredJSON(type: R4.Patient.type, id: read.id, nation: read.nation, json: read.resource.json))
    }
    let others = try await namesakes(of: encounter, R4.Encounter.type, timeout: clock.rest)
    for nation in Nation.allCases where !others.contains(nation) {
      var parts: [(String, ResourceID)] = []
      try await scan(Keys.ofEncounter(encounter), of: nation, clock.rest) { row in
        guard let id = row.key.lastPart.flatMap({ ResourceID($0, at: nation) }), let type = row.key.part(fromEnd: 1)
        else { return }
        parts.append((type, id))
      }
      guard !parts.isEmpty else { continue }
      let bodies = try await reading { () async throws(QuartetError) in
        try await store(of: nation).get(parts.map { Keys.body($0.0, $0.1) }, options: clock.reading)
      }
      for ((type, id), body) in zip(parts, bodies.value) {
        guard let json = body?.json else {
          throw .damaged("an index names a resource that is not there", ["\(type)/\(id)"])
        }
        found.append(StoredJSON(type: type, id: id, nation: nation, json: json))
      }
    }
    return found + (try await places(namedBy: found, clock))
  }

  /// Where the patient is, and was: a Location names no encounter, the requests for help name it.
  private func places(
    namedBy resources: [StoredJSON], _ clock: Deadline
  ) async throws(EncounterError) -> [StoredJSON] {
    var places: [StoredJSON] = []
    for request in resources where request.type == R4.ServiceRequest.type {
      for place in request.json["locationReference"]?.array ?? [] {
        guard let id = place.referenced(R4.Location.type), !places.contains(where: { $0.id == id }) else { continue }
        do {
          let located = try await locate(R4.Location.type, id, near: request.nation, timeout: clock.rest)
          let found = try await read(R4.Location.self, located, includingHidden: true, timeout: clock.rest)
          places.append(
            StoredJSON(type: R4.Location.type, id: found.id, nation: found.nation, json: found.resource.json))
        } catch where error.code == .notFound {
          // What was imported may name a place that was not.
        }
      }
    }
    return places
  }
}

extension EncounterFound {
  /// - Parameter start: according to the row's key.
  init?(_ row: ListedRow, start: Instant?) {
    if let encounter = row.resource.flatMap({ R4.Encounter(json: $0) }) {
      guard let status = encounter.status else { return nil }
      let told = encounter.toldStart
      self.init(
        encounter: row.id, start: told.earliest ?? SharedRow.epoch, status: status, rank: encounter.rank,
        isStartKnown: told.moment != nil, partialStart: told.moment == nil ? told.text : nil)
    } else {
      guard let start, let status = row.json?["status"]?.string.flatMap({ EncounterStatus(rawValue: $0) }) else {
        return nil
      }
      self.init(encounter: row.id, start: start, status: status, rank: row.json?["rank"]?.int64.map { Int($0) })
    }
  }
}

extension PrescriptionFound {
  fileprivate init?(_ row: ListedRow) {
    if let item = row.resource.flatMap({ R4.MedicationRequest(json: $0) }) {
      guard let status = item.status else { return nil }
      let told = item.toldIssue
      self.init(
        item: row.id, issued: told.earliest ?? SharedRow.epoch, status: status, isIssueKnown: told.moment != nil,
        partialIssue: told.moment == nil ? told.text : nil)
    } else {
      guard let issued = Instant(reverseSortText: row.place),
        let status = row.json?["status"]?.string.flatMap({ PrescriptionStatus(rawValue: $0) })
      else { return nil }
      self.init(item: row.id, issued: issued, status: status)
    }
  }
}

extension KeyValue {
  var json: JSONValue? { value.flatMap { try? JSONValue(parsing: $0.bytes) } }
}

extension Key {
  /// What stands behind the last slash.
  var lastPart: String? { part(fromEnd: 0) }

  func part(fromEnd count: Int) -> String? {
    let parts = String(decoding: bytes, as: UTF8.self).split(separator: "/", omittingEmptySubsequences: false)
    return parts.count > count ? String(parts[parts.count - 1 - count]) : nil
  }
}

extension Instant {
  init?(sortText: String) {
    guard let milliseconds = Int64(sortText) else { return nil }
    self.init(milliseconds: milliseconds)
  }
  init?(reverseSortText: String) {
    guard let reversed = Int64(reverseSortText) else { return nil }
    self.init(milliseconds: 999_999_999_999_999 - reversed)
  }
}
