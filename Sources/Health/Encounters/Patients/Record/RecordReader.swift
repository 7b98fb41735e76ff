import QuartetBase
import QuartetClient
import QuartetIdentifiers
import QuartetJSON
import QuartetModel

/// Determines which person a resource belongs to, following merges, relinked calls and national numbers. The reader
/// fetches the necessary rows from all nations, and caches each resource that it loads.
struct RecordReader {
  /// Identifies a person by the patient record that survives all merges. `home` is nil if that record is not stored.
  struct Person: Hashable {
    var id: ResourceID
    var home: Nation?
  }

  struct Record {
    /// The record's id, with its home nation filled in.
    var id: ResourceID
    var nation: Nation
    var resource: R4.Patient
    var identity: PersonIdentity

    var key: Person { Person(id: id, home: nation) }
  }

  var store: StoreContext
  /// If true, reads of individual resources may return stale data for a nation that is known to be partitioned.
  var takesLastKnown: Bool = false
  /// If set, reading an index range that lists resources of `type` stops once it has yielded `count` of them.
  var listLimit: (type: String, count: Int)?
  private var bodies: [RowAddress: JSONValue?] = [:]
  private var ends: [Person: Record] = [:]
  private var holders: [PatientNumber: [Record]] = [:]
  private var links: PatientLinkRowCache = PatientLinkRowCache()
  /// A cache of the rows of every range read so far.
  var rowsRead: [Nation: [KeyRange: [KeyValue]]] = [:]

  init(_ store: StoreContext) { self.store = store }

  // MARK: Finding a resource's owner

  /// Returns the person whom the resource belongs to, or nil if it refers to nobody or does not identify exactly one
  /// person.
  mutating func owner(of resource: StoredJSON) async throws(EncounterError) -> Person? {
    if resource.type == R4.Patient.type { return try await person(resource.id, near: resource.nation) }
    let reference = PatientReference(in: resource.json)
    var call: Person?
    if resource.type != R4.Encounter.type, let id = resource.json.encounterReferred,
      let encounter = try await find(R4.Encounter.type, id, near: resource.nation)
    {
      call = try await owner(of: encounter)
      guard let reference, reference.record != nil || reference != PatientReference(in: encounter.json) else {
        return call
      }
      switch try await standing(of: reference, in: encounter) {
      case .asNamed: break
      case .linkedAway: return call
      case .unknown:
        // The owner cannot be determined without the encounter's version history, so report the encounter as corrupt.
        store.reportDamage(Keys.head(encounter.type, encounter.id), of: encounter.nation)
        return nil
      }
    }
    guard let reference else { return nil }
    if let record = reference.record { return try await person(record, near: resource.nation) }
    var people: [Record] = []
    if let number = reference.number { people = try await self.people(with: number) }
    if people.isEmpty, let call, let record = try await patient(call.id, near: call.home),
      reference.identity?.agreesInNumber(with: record.identity) != false
    {
      people = [record]
    }
    let fitting = reference.fitting(people, \.identity).map(\.key)
    return fitting.count == 1 ? fitting[0] : fitting.first { $0 == call }
  }

  private mutating func standing(of reference: PatientReference, in encounter: StoredJSON)
    async throws(EncounterError) -> PatientLinkStatus
  {
    guard !reference.json.namesSamePatient(as: encounter.json["subject"]) else { return .asNamed }
    while true {
      let standing = links.standing(of: reference.json, in: encounter.id, near: encounter.nation)
      if links.isComplete { return standing }
      for (nation, keys) in links.takeMissingKeys() { links.learn(try await rows(keys, of: nation), keys, of: nation) }
    }
  }

  // MARK: People

  mutating func person(_ id: ResourceID, near nation: Nation?) async throws(EncounterError) -> Person {
    guard let record = try await patient(id, near: nation) else { return Person(id: id, home: nil) }
    return try await person(of: record).key
  }

  /// Follows merge links to the surviving record. If the links form a cycle, returns the record in it with the lowest
  /// id.
  mutating func person(of first: Record) async throws(EncounterError) -> Record {
    var path = [first]
    var places = [first.key: 0]
    var end = first
    while true {
      if let known = ends[end.key] {
        end = known
        break
      }
      guard let id = end.resource.replacedBy, let next = try await patient(id, near: end.nation) else { break }
      if let place = places[next.key] {
        end = path[place...].min { ($0.id, $0.nation.rawValue) < ($1.id, $1.nation.rawValue) } ?? end
        break
      }
      places[next.key] = path.count
      path.append(next)
      end = next
    }
    for record in path { ends[record.key] = end }
    return end
  }

  /// Resolves the matches to their surviving records, and returns each person once.
  mutating func people(_ found: PatientsFound) async throws(EncounterError) -> [Record] {
    var people: [Record] = []
    for match in found.patients {
      guard let record = try await patient(match.patient) else { continue }
      let person = try await person(of: record)
      let place = people.firstIndex { $0.key == person.key } ?? people.count
      if place == people.count { people.append(person) }
      people[place].identity.add(record.identity)
    }
    return people
  }

  private mutating func people(with number: PatientNumber) async throws(EncounterError) -> [Record] {
    if let known = holders[number] { return known }
    let found = try await store.findPatients(number)
    if let nation = found.silent.first {
      throw EncounterError(
        .unavailable, "'\(nation)' does not answer, and the patient's record may be there: try again")
    }
    let people = try await people(found)
    holders[number] = people
    return people
  }

  // MARK: Reading

  mutating func patient(_ id: ResourceID, near nation: Nation? = nil) async throws(EncounterError) -> Record? {
    guard let found = try await find(R4.Patient.type, id, near: nation), let resource = R4.Patient(json: found.json)
    else { return nil }
    return Record(
      id: found.id, nation: found.nation, resource: resource,
      identity: PersonIdentity(patient: found.json, at: store.localTime()))
  }

  /// Loads a resource by id. An imported id does not encode its home nation, so it is first looked up in `nation`,
  /// where the referring resource is stored. Failing that, it resolves only if exactly one other nation has it.
  mutating func find(
    _ type: String, _ id: ResourceID, near nation: Nation?
  ) async throws(EncounterError) -> StoredJSON? {
    if let home = id.home ?? nation, let found = try await load([ResourceName(type: type, id: id)], of: home).first {
      return found
    }
    guard id.home == nil else { return nil }
    var found: [StoredJSON] = []
    for home in Nation.allCases { found += try await load([ResourceName(type: type, id: id)], of: home) }
    return found.count == 1 ? found[0] : nil
  }

  /// Fetches resources from all nations concurrently into the cache of ``load(_:of:)``. Skips ids without a home
  /// nation. If it throws, the cache still has what could be read, such as the types that the caller may read.
  mutating func preload(_ names: [ResourceName]) async throws(EncounterError) {
    var missing: [Nation: [String: Set<Key>]] = [:]
    for name in names {
      guard let nation = name.id.home else { continue }
      let key = Keys.body(name.type, name.id)
      if bodies[RowAddress(nation, key)] == nil { missing[nation, default: [:]][name.type, default: []].insert(key) }
    }
    let batches = Nation.allCases.flatMap { nation in
      missing[nation, default: [:]].sorted { $0.key < $1.key }.flatMap {
        RowBatch.all($1.sorted(), type: $0, of: nation)
      }
    }
    let answers = await Set(batches).results(atOnce: RowBatch.atOnce) { [store] batch in
      await outcome { () async throws(QuartetError) in
        try await store.store(of: batch.nation).get(batch.keys, options: store.clock.reading).value
      }
    }
    for batch in batches {
      guard case .success(let rows)? = answers[batch] else { continue }
      for (key, row) in zip(batch.keys, rows) {
        let json = row.flatMap { store.resource(batch.type, in: $0, of: batch.nation) }
        bodies.updateValue(json, forKey: RowAddress(batch.nation, key))
      }
    }
    for batch in batches {
      if case .failure(let error)? = answers[batch] { throw EncounterError(reading: error, from: batch.nation) }
    }
  }

  /// Loads resources from one nation, through the cache. Missing resources are omitted from the result.
  mutating func load(_ names: [ResourceName], of nation: Nation) async throws(EncounterError) -> [StoredJSON] {
    let keys = names.map { Keys.body($0.type, $0.id) }
    let missing = zip(names, keys).filter { bodies[RowAddress(nation, $1)] == nil }
    for ((name, key), row) in zip(missing, try await rows(missing.map(\.1), of: nation)) {
      bodies.updateValue(row.flatMap { store.resource(name.type, in: $0, of: nation) }, forKey: RowAddress(nation, key))
    }
    return zip(names, keys).compactMap { name, key in
      guard let json = bodies[RowAddress(nation, key)] ?? nil, let id = ResourceID(name.id.text, at: nation) else {
        return nil
      }
      return StoredJSON(type: name.type, id: id, nation: nation, json: json)
    }
  }

  func rows(_ keys: [Key], of nation: Nation) async throws(EncounterError) -> [KeyValue?] {
    guard !keys.isEmpty else { return [] }
    let read = { (keyspace: EncryptedKeyspace) async throws(QuartetError) in
      // Cap the timeout if stale data is acceptable, because the caller then gains nothing from a long wait.
      let patience = takesLastKnown ? min(store.timeout, AbsenceWatch.timeoutMax) : store.timeout
      return try await keyspace.get(keys, options: ReadOptions(timeout: patience)).value
    }
    return try await store.reading { () async throws(QuartetError) in
      try await takesLastKnown ? store.unlessAway(nation, read).value : read(store.store(of: nation))
    }
  }
}
