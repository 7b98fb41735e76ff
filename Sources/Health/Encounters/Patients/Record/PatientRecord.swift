public import QuartetBase
import QuartetClient
import QuartetJSON
import QuartetModel

/// Everything that belongs to one person, in all four nations.
public struct PatientRecord: Hashable, Sendable {
  /// The record that stands for the person. After a merge it is the one that stayed.
  public var patient: ResourceID
  /// The person's records and all their resources, by nation, type and id. Those entered in error are among them.
  public var resources: [StoredJSON]
  /// Resources that may be the person's, as `Type/id`. They give a number that is old or shared, or facts that
  /// contradict the record. A person must decide.
  public var doubtful: [String]
}

extension EncounterStore {
  /// Returns a person's whole record, given any of the records that were merged into it.
  ///
  /// A nation that ``nationsToRebuild(timeout:)`` names is read from end to end, which is slow.
  ///
  /// - Parameter timeout: for each read.
  /// - Throws: `unavailable` if a nation is silent. ``despiteSilence(timeout:_:)`` answers without that nation.
  public func record(of patient: ResourceID, timeout: Interval = .seconds(5)) async throws(EncounterError)
    -> PatientRecord
  {
    try await record(of: patient, scanning: try await nationsToRebuild(timeout: timeout), timeout: timeout)
  }

  /// - Parameter scanning: nations whose resources are all read, so that the answer does not depend on index rows.
  package func record(
    of patient: ResourceID, scanning: [Nation], timeout: Interval
  ) async throws(EncounterError) -> PatientRecord {
    var search = try await RecordSearch(self, patient, scanning: scanning) { timeout }
    return try await search.record()
  }

  /// The encounters of a person, latest first, wherever they took place. Those without a start come last.
  ///
  /// In ``nationsToRebuild(timeout:)`` it misses encounters that name the patient by number, or a record that only
  /// the duplicate calls merged.
  public func encounters(
    of patient: ResourceID, limit: Int = 100, timeout: Interval = .seconds(5)
  ) async throws(EncounterError) -> [EncounterFound] {
    let clock = Deadline(timeout)
    var search = try await RecordSearch(self, patient, scanning: []) { clock.rest }
    return try await search.encounters(limit: limit)
  }

  /// The answering nations whose resources may lack the index rows of 0.3.0. ``rebuildIndexes(timeout:)`` adds them.
  public func nationsToRebuild(timeout: Interval = .seconds(5)) async throws(EncounterError) -> [Nation] {
    try await everywhere { (store: Store) async throws(QuartetError) in
      let rows = try await store.get([Keys.indexKeys, Keys.fullyIndexed], options: ReadOptions(timeout: timeout)).value
      return rows[0] != nil && rows[1] == nil
    }.heard.filter(\.value).map(\.nation)
  }
}

/// Finds the resources that may be a person's. ``RecordReader`` says which of them are.
private struct RecordSearch<Store: KeyValueStore> {
  private var reader: RecordReader<Store>
  private let person: RecordReader<Store>.Person
  private let scanning: [Nation]
  /// The ids of the person's records.
  private var ids: [ResourceID] = []
  private var records: [RecordReader<Store>.Record] = []

  private var store: EncounterStore<Store> { reader.store }
  private var index: IndexEntries { IndexEntries(home: .england, secrets: store.secrets) }

  init(
    _ store: EncounterStore<Store>, _ patient: ResourceID, scanning: [Nation], timeout: @escaping () -> Interval
  ) async throws(EncounterError) {
    var located = patient
    do {
      located = try await store.locate(R4.Patient.type, patient, timeout: timeout())
    } catch  where error.code == .notFound {
      // An imported resource may name somebody who is not on record.
    }
    reader = RecordReader(store, timeout: timeout)
    self.scanning = scanning
    person = try await reader.person(located, near: nil)
    try await findRecords()
  }

  /// Walks from the record that stayed back through all merges. Either side of a merge may be the only one to say so.
  private mutating func findRecords() async throws(EncounterError) {
    var merged: [ResourceID: [ResourceID]] = [:]
    for nation in scanning {
      try await scan("r/\(R4.Patient.type)/", of: nation) { name, json in
        if let successor = R4.Patient(json: json)?.replacedBy { merged[successor, default: []].append(name.id) }
      }
    }
    guard let first = try await reader.patient(person.id, near: person.home) else { return ids = [person.id] }
    records = [first]
    var seen: Set = [first.key]
    var place = 0
    while place < records.count {
      let record = records[place]
      place += 1
      var candidates = merged[record.id] ?? []
      candidates += try await filed(under: [Keys.filing(record.id) + "\(R4.Patient.type)/"]).map(\.id)
      for id in record.resource.replaced { candidates += Nation.allCases.compactMap { ResourceID(id.text, at: $0) } }
      for id in candidates {
        guard let other = try await reader.patient(id), !seen.contains(other.key),
          try await reader.person(of: other).key == person
        else { continue }
        seen.insert(other.key)
        records.append(other)
      }
    }
    ids = Set(records.map(\.id)).sorted()
  }

  /// The filing prefixes of the person's records and of all numbers that these have or had.
  private var prefixes: [String] {
    let numbers = records.flatMap(\.resource.allNumbers).map { Keys.filing(number: store.secrets.code(of: $0.number)) }
    return ids.map { Keys.filing($0) } + Set(numbers).sorted()
  }

  // MARK: Answers

  mutating func record() async throws(EncounterError) -> PatientRecord {
    var names = records.map { ResourceName(type: R4.Patient.type, id: $0.id) }
    let (wanted, index) = (Set(prefixes), index)
    for nation in scanning {
      try await scan("r/", of: nation) { name, json in
        if index.filingPrefix(json, PatientReference(in: json)).map(wanted.contains) == true { names.append(name) }
      }
    }
    names += try await filed(under: prefixes)
    names += try await rows(ids.map { Keys.ofPatient($0) }).compactMap { nation, row in
      row.key.lastPart.flatMap { ResourceID($0, at: nation) }.map { ResourceName(type: R4.Encounter.type, id: $0) }
    }
    var found = PatientRecord(patient: person.id, resources: [], doubtful: [])
    var seen: Set<RowAddress> = []
    try await judge(names, &found, &seen)
    let calls = found.resources.filter { $0.type == R4.Encounter.type }.map { Keys.ofEncounter($0.id) }
    try await judge(self.names(in: try await rows(calls)).filter { $0.type != R4.Encounter.type }, &found, &seen)
    found.resources.sort { ($0.nation.rawValue, $0.type, $0.id) < ($1.nation.rawValue, $1.type, $1.id) }
    found.doubtful.sort()
    return found
  }

  private mutating func judge(
    _ names: [ResourceName], _ found: inout PatientRecord, _ seen: inout Set<RowAddress>
  ) async throws(EncounterError) {
    for nation in Nation.allCases {
      let fresh = names.filter {
        $0.id.home == nation && seen.insert(RowAddress(nation, Keys.body($0.type, $0.id))).inserted
      }
      for resource in try await reader.load(fresh, of: nation) {
        let owner = try await reader.owner(of: resource)
        if owner == person {
          found.resources.append(resource)
        } else if owner?.home == nil {
          found.doubtful.append("\(resource.type)/\(resource.id)")
        }
      }
    }
  }

  mutating func encounters(limit: Int) async throws(EncounterError) -> [EncounterFound] {
    var found: [EncounterFound] = []
    for id in ids {
      let (store, timeout) = (store, reader.timeout())
      let clock = Deadline(timeout)
      let answers = try await store.inEachNation { (nation) async throws(QuartetError) in
        try await store.list(
          EncounterFound.self, Keys.ofPatient(id), by: store.listReader(of: nation, clock), limit: limit)
      }
      for (nation, listed) in try answers.all() where !listed.isEmpty {
        // An imported id may mean somebody else in this nation.
        guard let meant = ResourceID(id.text), try await reader.person(meant, near: nation) == person else { continue }
        found += listed.map(\.item)
      }
    }
    var others = PatientRecord(patient: person.id, resources: [], doubtful: [])
    var seen: Set<RowAddress> = []
    let byNumber = prefixes.dropFirst(ids.count).map { $0 + "\(R4.Encounter.type)/" }
    try await judge(try await filed(under: byNumber), &others, &seen)
    found += others.resources.compactMap { EncounterFound($0.id, resource: $0.json) }.filter {
      $0.status != .enteredInError
    }
    func place(_ one: EncounterFound) -> Int64 {
      one.isStartKnown || one.partialStart != nil ? -one.start.milliseconds : 1
    }
    return Array(found.sorted { (place($0), $0.encounter) < (place($1), $1.encounter) }.prefix(limit))
  }

  // MARK: Rows

  private func filed(under prefixes: [String]) async throws(EncounterError) -> [ResourceName] {
    names(in: try await rows(prefixes.map { KeyRange(prefix: Key($0)) }))
  }

  /// The keys end with a type and an id.
  private func names(in rows: [(nation: Nation, row: KeyValue)]) -> [ResourceName] {
    rows.compactMap { nation, row in
      let name = row.key.resource(at: nation)
      if name == nil { store.reportDamage(row.key, of: nation) }
      return name
    }
  }

  /// Reads the ranges in all four nations at once.
  private func rows(_ ranges: [KeyRange]) async throws(EncounterError) -> [(nation: Nation, row: KeyValue)] {
    guard !ranges.isEmpty else { return [] }
    let options = ReadOptions(timeout: reader.timeout())
    return try await store.everywhere { (keyspace: Store) async throws(QuartetError) in
      var rows: [KeyValue] = []
      for range in ranges {
        var pages = keyspace.pages(RangeQuery(range: range), options: options).makeAsyncIterator()
        while let page = try await pages.next() { rows += page.value.items }
      }
      return rows
    }.all().flatMap { nation, rows in rows.map { (nation, $0) } }
  }

  private func scan(
    _ prefix: String, of nation: Nation, _ body: (ResourceName, JSONValue) -> Void
  ) async throws(EncounterError) {
    let query = RangeQuery(range: KeyRange(prefix: Key(prefix)))
    var pages = store.store(of: nation).pages(query, size: 200, options: ReadOptions(timeout: reader.timeout()))
      .makeAsyncIterator()
    while let page = try await store.reading({ () async throws(QuartetError) in try await pages.next() }) {
      for row in page.value.items {
        if let name = row.key.resource(at: nation), let json = row.json { body(name, json) }
      }
    }
  }
}
