import QuartetBase
import QuartetClient
import QuartetJSON
import QuartetModel

/// Collects a person's resources from all nations.
///
/// The search first finds the person's patient records: the survivor, those merged into it and, optionally, related
/// unmerged records. It then takes candidate resources from the indexes, and keeps those that ``RecordReader`` confirms
/// to belong to one of these records.
struct RecordSearch {
  private let includesPossible: Bool
  private var reader: RecordReader
  private let person: RecordReader.Person
  private let scanning: [Nation]
  private let alert: PatientAlert?
  private let suspected: [ResourceID]
  /// The resource type to search for, or nil for all types.
  private var type: String?
  private var readsWholeCalls = false
  /// The ids of the person's records.
  private(set) var ids: [ResourceID] = []
  private var records: [RecordReader.Record] = []
  /// The records that may be the person's too, but were never merged.
  private(set) var related: [RecordReader.RelatedPatient] = []
  /// Candidates for ``related`` that were not examined, because there were too many.
  private var overlooked: [ResourceID] = []
  private(set) var warnings: [EncounterWarning] = []
  /// The Locations that belong to the person. A Location has no patient reference, so it belongs to the patient whose
  /// request for help refers to it.
  private var places: Set<RowAddress> = []
  /// Maps a patient record to the records that were merged into it, as found by scanning the nations in `scanning`.
  private var scannedMerges: [ResourceID: [ResourceID]] = [:]

  /// The person's surviving patient record, or nil if it is not stored.
  var own: RecordReader.Record? { records.first }

  /// The ids of all records that the search covers or has overlooked, each with its home nation.
  var coveredRecords: [ResourceID] { records.map(\.id) + overlooked }

  private var store: StoreContext { reader.store }
  private var index: IndexEntries { IndexEntries(home: .england, secrets: store.secrets) }

  /// - Parameters:
  ///   - limit: the maximum number of candidates of `type` to list.
  ///   - withRelated: whether the search also covers ``related``.
  ///   - includesPossible: if false, ``related`` holds only records that are certainly the person's.
  ///   - suspected: further records to treat as candidates for ``related``.
  ///   - alert: if set, ``related`` holds only records that have this alert.
  ///   - earlier: a reader of the same request, whose rows need not be read again.
  init(
    _ store: StoreContext, _ patient: ResourceID, only type: String? = nil, limit: Int? = nil,
    withRelated: Bool = false, includesPossible: Bool = true, suspected: [ResourceID] = [],
    having alert: PatientAlert? = nil,
    scanning: [Nation], reusing earlier: RecordReader? = nil
  ) async throws(EncounterError) {
    var located = patient
    do {
      located = try await store.locate(R4.Patient.type, patient)
    } catch  where error.code == .notFound {
      // Continue without a record, because an imported resource may refer to a patient who is not stored.
    }
    reader = earlier ?? RecordReader(store)
    if let type, let limit { reader.listLimit = (type, limit) }
    self.scanning = scanning
    self.includesPossible = includesPossible
    self.alert = alert
    self.suspected = suspected
    self.type = type
    person = try await reader.person(located, near: nil)
    try await findRecords(withRelated: withRelated)
    warnings += records.flatMap { $0.resource.erasureWarnings($0.id) }
  }

  private mutating func findRecords(withRelated: Bool) async throws(EncounterError) {
    var merged: [ResourceID: [ResourceID]] = [:]
    for nation in scanning {
      try await scan("r/\(R4.Patient.type)/", of: nation) { name, json in
        if let successor = R4.Patient(json: json)?.replacedBy { merged[successor, default: []].append(name.id) }
      }
    }
    scannedMerges = merged
    guard let first = try await reader.patient(person.id, near: person.home) else { return ids = [person.id] }
    records = [first]
    guard withRelated else { return try await addMerged(from: 0) }
    do throws(EncounterError) {
      try await readAhead(for: [first], and: reader.ranges(relating: first.resource))
      try await addMerged(from: 0)
      try await addRelated()
    } catch  where error.code == .unauthorised {
      warnings.append(EncounterWarning(.unchecked, "you lack permission to search for other records of the patient"))
      try await addMerged(from: 0)
    }
  }

  private mutating func addRelated() async throws(EncounterError) {
    let calls = Dictionary(grouping: try await listedEncounters(), by: \.home).values
    let callers = try await reader.callers(of: calls.flatMap { $0.prefix(RecordReader.relatedMax / 2) })
    (related, overlooked) = try await reader.related(
      to: records[0].resource, merged: Array(records.dropFirst()), besides: Set(records.map(\.key)), callers: callers,
      suspected: suspected, having: alert)
    if !includesPossible { related.removeAll { !$0.isCertain } }
    for suspect in related where suspect.isSuspected && !suspect.isCertain { try await addCertainRecords(of: suspect) }
    let count = records.count
    records += related.map(\.record)
    try await addMerged(from: count)
  }

  /// Adds the records that are certainly those of a duplicate call's patient, as possibly this person's.
  private mutating func addCertainRecords(of suspect: RecordReader.RelatedPatient) async throws(EncounterError) {
    let own = Set(records.map(\.key) + [suspect.record.key])
    let group =
      try await reader.related(to: suspect.record.resource, besides: own).records.filter(\.isCertain) + [suspect]
    let isRestricted = group.contains { $0.record.resource.alerts.contains(.restricted) }
    for var member in group {
      let place = related.firstIndex { $0.record.key == member.record.key }
      if let place, related[place].isCertain { continue }
      (member.isCertain, member.isSuspected, member.isWithheld) = (false, true, isRestricted)
      if let place { related[place] = member } else { related.append(member) }
    }
  }

  /// Returns the encounters that the index lists for the person's records, latest first within each record and nation.
  private mutating func listedEncounters() async throws(EncounterError) -> [ResourceID] {
    try await reader.rows(ids.map { Keys.ofPatient($0) }).compactMap { nation, row in
      row.key.lastPart.flatMap { ResourceID($0, at: nation) }
    }
  }

  /// Appends all records that were merged, directly or indirectly, into `records[start...]`. Links in both directions
  /// are checked, because a merge may be recorded in only one of the two records.
  private mutating func addMerged(from start: Int) async throws(EncounterError) {
    var seen = Set(records.map(\.key))
    var place = start
    while place < records.count {
      let record = records[place]
      place += 1
      var candidates = scannedMerges[record.id] ?? []
      if type != nil { try await readAhead(for: records[(place - 1)...]) }
      candidates += try await filed(under: [Self.mergesPrefix(record.id)]).map(\.id)
      for id in record.resource.replaced { candidates += Nation.allCases.compactMap { ResourceID(id.text, at: $0) } }
      try await reader.preload(candidates.map { ResourceName(type: R4.Patient.type, id: $0) })
      for id in candidates {
        guard let other = try await reader.patient(id), !seen.contains(other.key),
          isCovered(try await reader.person(of: other).key)
        else { continue }
        seen.insert(other.key)
        records.append(other)
      }
    }
    ids = Set(records.map(\.id)).sorted()
  }

  private func isCovered(_ owner: RecordReader.Person?) -> Bool {
    owner == person || related.contains { $0.record.key == owner }
  }

  private static func mergesPrefix(_ id: ResourceID) -> String { Keys.filing(id) + "\(R4.Patient.type)/" }

  /// Prefetches, in one round, the index ranges that ``record()`` reads first for these patient records.
  private mutating func readAhead(for records: ArraySlice<RecordReader.Record>, and others: [KeyRange] = [])
    async throws(EncounterError)
  {
    let ids = records.map(\.id)
    let resources =
      alert == nil && includesPossible ? narrowed(ids.map { Keys.filing($0) } + numberPrefixes(of: records)) : []
    let filings = ids.map(Self.mergesPrefix) + resources
    _ = try await reader.rows(filings.map { KeyRange(prefix: Key($0)) } + ids.map { Keys.ofPatient($0) } + others)
  }

  /// The index key prefixes that list resources under the person's records, and under their current and former national
  /// numbers.
  private var prefixes: [String] { ids.map { Keys.filing($0) } + numberPrefixes(of: records[...]) }

  private func numberPrefixes(of records: ArraySlice<RecordReader.Record>) -> [String] {
    let numbers = records.flatMap(\.resource.allNumbers)
    return Set(numbers.map { Keys.filing(number: store.secrets.code(of: $0.number)) }).sorted()
  }

  /// Narrows each index key prefix to the wanted resource type. Except for allergies, also returns a prefix for the
  /// patient's encounters, because many resources are indexed only under their encounter.
  private func narrowed(_ prefixes: [String]) -> [String] {
    guard let type else { return prefixes }
    let types = isForAllergies ? [type] : [type, R4.Encounter.type]
    return prefixes.flatMap { prefix in types.map { "\(prefix)\($0)/" } }
  }

  /// True if the search is for allergies. Such a search needs fewer reads, because allergies are indexed directly under
  /// their patient. It looks under an encounter only if that encounter has been relinked from one patient to another.
  /// Even then it reads only the encounter's own nation, where the encounter's allergies are stored.
  private var isForAllergies: Bool { type == R4.AllergyIntolerance.type }

  // MARK: Results

  /// Prepares a search for several types: it reads each call's index once for all of them, and then all the resources
  /// together. Whatever fails here is read again by the search for its type, which then reports the failure.
  mutating func prefetch(_ types: [String]) async {
    let prefixes = prefixes
    readsWholeCalls = true
    _ = await outcome { () async throws(EncounterError) in
      let calls = try await listedEncounters()
      let filings = (types + [R4.Encounter.type]).flatMap { type in
        prefixes.map { KeyRange(prefix: Key("\($0)\(type)/")) }
      }
      var names = try await names(in: filings + calls.map { Keys.ofEncounter($0) })
      names += calls.map { ResourceName(type: R4.Encounter.type, id: $0) }
      try await reader.preload(names.filter { types.contains($0.type) })
    }
  }

  /// Searches the same records for another type.
  mutating func record(only type: String) async throws(EncounterError) -> PatientRecord {
    self.type = type
    return try await record()
  }

  /// Returns the type and id of each resource that the indexes list for the person's records. Reading the indexes needs
  /// no permission to read those resources.
  mutating func candidates() async throws(EncounterError) -> [ResourceName] {
    var names = records.map { ResourceName(type: R4.Patient.type, id: $0.id) }
    let (wanted, index) = (Set(prefixes), index)
    for nation in scanning {
      for prefix in narrowed(["r/"]) {
        try await scan(prefix, of: nation) { name, json in
          if index.filingPrefix(json, PatientReference(in: json)).map(wanted.contains) == true { names.append(name) }
        }
      }
    }
    names += try await filed(under: narrowed(prefixes))
    names += try await listedEncounters().map { ResourceName(type: R4.Encounter.type, id: $0) }
    guard let type else { return names }
    if type == R4.Encounter.type { return names.filter { $0.type == type } }
    let calls = names.filter { $0.type == R4.Encounter.type }.map(\.id)
    return try await names.filter { $0.type == type } + parts(type, of: calls)
  }

  mutating func record() async throws(EncounterError) -> PatientRecord {
    var found: PatientRecord = try await judge(load(orderedCandidates()))
    found.warnings = warnings
    found.doubtful += overlooked.map { "\(R4.Patient.type)/\($0)" }
    found.doubtful.sort()
    return found
  }

  /// Returns warnings that list the person's archived calls, or none if the wanted resource type is not archived with
  /// calls.
  mutating func archiveWarnings() async throws(EncounterError) -> [EncounterWarning] {
    if let type, !ArchivableResources.types.contains(type) { return [] }
    let calls =
      try await listedEncounters() + filed(under: narrowed(prefixes)).filter { $0.type == R4.Encounter.type }.map(\.id)
    return try await store.archiveWarnings(about: calls)
  }

  /// Like ``record()``, but returns the candidates and a filter, for a caller that loads the resources itself in
  /// batches.
  mutating func listing(where isWanted: @escaping (JSONValue) -> Bool) async throws(EncounterError) -> SearchCandidates
  {
    var listing = SearchCandidates(names: try await orderedCandidates().map { ($0.type, $0.id) }, warnings: warnings)
    listing.warnings += try await archiveWarnings()
    listing.doubtful = overlooked.map { "\(R4.Patient.type)/\($0)" }
    listing.possibleRecords = related.filter { !$0.isCertain }.map { "\(R4.Patient.type)/\($0.record.id)" }
    listing.select = { [self] versions in try await select(from: versions.filter { isWanted($0.json) }) }
    return listing
  }

  private func select(from versions: [StoredVersion]) async throws(EncounterError) -> SearchCandidates.Selection {
    let resources: [StoredJSON] = versions.map {
      StoredJSON(type: $0.name.type, id: $0.name.id, nation: $0.name.id.home ?? .england, json: $0.json)
    }
    // Work on a copy of the search, so that the rows it caches are freed after this batch.
    var search: RecordSearch = self
    let found: PatientRecord = try await search.judge(resources)
    let own: Set<RowAddress> = Set(found.resources.map(\.address))
    return SearchCandidates.Selection(
      members: zip(versions, resources).filter { own.contains($1.address) }.map(\.0),
      doubtful: found.doubtful + found.entries.filter { !$0.isCertain }.map(\.reference))
  }

  /// Returns the candidate resources without duplicates, sorted by nation, type and id.
  private mutating func orderedCandidates() async throws(EncounterError) -> [ResourceName] {
    var names: [ResourceName] = try await candidates()
    if type == nil {
      let calls = try await survey(names.filter { $0.type == R4.Encounter.type })
      names += try await self.names(in: calls.own.map { Keys.ofEncounter($0) }).filter { $0.type != R4.Encounter.type }
      let requests = try await survey(names.filter { $0.type == R4.ServiceRequest.type })
      names += calls.places + requests.places
    }
    return Array(Self.ordered(names).prefix(reader.listLimit?.count ?? .max))
  }

  private static func ordered(_ names: [ResourceName]) -> [ResourceName] {
    Nation.allCases.flatMap { nation -> [ResourceName] in
      // Deduplicate without reordering. The names from each index range are already sorted, which makes the sort cheap.
      var seen: Set<ResourceName> = []
      return names.filter { $0.id.home == nation && seen.insert($0).inserted }.sorted()
    }
  }

  private mutating func parts(_ type: String, of encounters: [ResourceID]) async throws(EncounterError)
    -> [ResourceName]
  {
    var ranges: [Nation: [KeyRange]] = [:]
    for encounter in encounters {
      for nation in Nation.allCases where !isForAllergies || nation == encounter.home {
        let range = readsWholeCalls ? Keys.ofEncounter(encounter) : KeyRange(prefix: Keys.ofEncounter(encounter, type))
        ranges[nation, default: []].append(range)
      }
    }
    return try await reader.names(in: ranges).filter { $0.type == type }
  }

  /// Returns the resources among `names` that belong to the person, and the Locations that they refer to, which it also
  /// adds to ``places``. Resources are loaded in batches, and are not kept in the cache.
  private mutating func survey(_ names: [ResourceName]) async throws(EncounterError)
    -> (own: [ResourceID], places: [ResourceName])
  {
    let sliceLength: Int = 64
    let names: [ResourceName] = Self.ordered(names)
    var found: (own: [ResourceID], places: [ResourceName]) = ([], [])
    for start in stride(from: 0, to: names.count, by: sliceLength) {
      var search: RecordSearch = self
      let own: [StoredJSON] = try await search.judge(search.load(Array(names[start...].prefix(sliceLength)))).resources
      found.own += own.map(\.id)
      let named = own.flatMap { resource in resource.json.patientPlaces.map { (id: $0, near: resource.nation) } }
      try await search.reader.preload(named.map { ResourceName(type: R4.Location.type, id: $0.id) })
      for (id, nation) in named {
        guard let place = try await search.reader.find(R4.Location.type, id, near: nation) else { continue }
        places.insert(place.address)
        found.places.append(ResourceName(type: place.type, id: place.id))
      }
    }
    return found
  }

  /// Loads the resources, and reports each missing one as a corrupt row.
  private mutating func load(_ names: [ResourceName]) async throws(EncounterError) -> [StoredJSON] {
    try await reader.preload(names)
    var resources: [StoredJSON] = []
    for nation in Nation.allCases {
      let wanted = names.filter { $0.id.home == nation }
      let loaded = try await reader.load(wanted, of: nation)
      let there = Set(loaded.map { ResourceName(type: $0.type, id: $0.id) })
      for name in wanted where !there.contains(name) { store.reportDamage(Keys.body(name.type, name.id), of: nation) }
      resources += loaded
    }
    return resources
  }

  /// Determines the owner of each resource. Returns the person's resources in their given order, and lists those
  /// without a known owner as doubtful.
  private mutating func judge(_ resources: [StoredJSON]) async throws(EncounterError) -> PatientRecord {
    var found = PatientRecord(patient: person.id, resources: [], doubtful: [])
    let encounters = resources.compactMap { resource in
      resource.json.encounterReferred.flatMap { ResourceID($0.text, at: resource.nation) }
    }
    try await reader.preload(encounters.map { ResourceName(type: R4.Encounter.type, id: $0) })
    for resource in resources {
      let isOwnPlace: Bool = resource.type == R4.Location.type && places.contains(resource.address)
      let owner = isOwnPlace ? person : try await reader.owner(of: resource)
      if let owner, isCovered(owner) {
        let other = related.first { $0.record.key == owner }
        let isCertain = other?.isCertain ?? true
        found.entries.append(
          RecordEntry(resource: resource, owner: owner.id, isCertain: isCertain))
        if isCertain { found.resources.append(resource) }
      } else if owner?.home == nil {
        found.doubtful.append("\(resource.type)/\(resource.id)")
      }
    }
    return found
  }

  mutating func encounters(limit: Int) async throws(EncounterError) -> [EncounterFound] {
    var found: [EncounterFound] = []
    for id in ids {
      let store = store
      let answers = try await store.inEachNation { (nation) async throws(QuartetError) in
        try await store.listReader(of: nation).list(EncounterFound.self, Keys.ofPatient(id), limit: limit)
      }
      for (nation, listed) in try answers.all() where !listed.isEmpty {
        // Two nations may have imported different patients under the same id. Skip this nation's encounters if the id
        // means another person here.
        guard let meant = ResourceID(id.text), isCovered(try await reader.person(meant, near: nation)) else { continue }
        found += listed.map(\.item)
      }
    }
    let byNumber = prefixes.dropFirst(ids.count).map { $0 + "\(R4.Encounter.type)/" }
    let others: PatientRecord = try await judge(load(Self.ordered(filed(under: byNumber))))
    found += others.resources.compactMap { EncounterFound($0.id, resource: $0.json) }.filter {
      $0.status != .enteredInError
    }
    func place(_ one: EncounterFound) -> Int64 {
      one.isStartKnown || one.partialStart != nil ? -one.start.milliseconds : 1
    }
    return Array(found.sorted { (place($0), $0.encounter) < (place($1), $1.encounter) }.prefix(limit))
  }

  // MARK: Rows

  private mutating func filed(under prefixes: [String]) async throws(EncounterError) -> [ResourceName] {
    try await names(in: prefixes.map { KeyRange(prefix: Key($0)) })
  }

  private mutating func names(in ranges: [KeyRange]) async throws(EncounterError) -> [ResourceName] {
    try await reader.names(in: Dictionary(uniqueKeysWithValues: Nation.allCases.map { ($0, ranges) }))
  }

  private func scan(
    _ prefix: String, of nation: Nation, _ body: (ResourceName, JSONValue) -> Void
  ) async throws(EncounterError) {
    let query = RangeQuery(range: KeyRange(prefix: Key(prefix)))
    var pages = store.store(of: nation).pages(query, size: 200, options: store.clock.reading)
      .makeAsyncIterator()
    while let page = try await store.reading({ () async throws(QuartetError) in try await pages.next() }) {
      for row in page.value.items {
        if let name = row.key.resource(at: nation), let json = row.json { body(name, json) }
      }
    }
  }
}

extension StoredJSON {
  fileprivate var address: RowAddress { RowAddress(nation, Keys.body(type, id)) }
}
