import QuartetBase
import QuartetClient
package import QuartetIdentifiers
import QuartetJSON
import QuartetModel
import QuartetWire

extension StoreContext {
  /// Returns a caching copy that already has the rows which queries about these patients and calls will ask for.
  ///
  /// A query follows references one at a time, and each round trip between nations takes 10 to 30 ms. This follows the
  /// same references breadth first, so a request waits only for their longest chain. No answer depends on it: a query
  /// reads for itself whatever is missing, and meets any failure itself.
  package func readingAhead(about subjects: [Access.Subject], _ extent: ReadAhead.Extent = .identity) async
    -> StoreContext
  {
    let subjects = subjects.prefix(ReadAhead.subjectsMax).filter { cache?.hasReadAhead($0) != true }
    guard !subjects.isEmpty else { return self }
    return await readingAhead(extent) { plan in
      for subject in subjects {
        switch subject {
        case .patient(let id, let near): plan.add(patient: id, near: near)
        case .encounter(let id, let near): plan.add(call: id, near: near, isSubject: true)
        case .everybody: break
        }
      }
    }
  }

  /// The same for the patients who have a number.
  package func readingAhead(holdersOf number: PatientNumber) async -> StoreContext {
    // Until a nation has shown these keys' fingerprint, the number's hash may be one that hides nothing.
    guard !sealed.areNone else { return self }
    return await readingAhead(.identity) { $0.add(holdersOf: number) }
  }

  /// The same for the search for records that may be this patient's, without those records' own rows.
  func readingAhead(relating patient: R4.Patient) async -> StoreContext {
    await readingAhead(.identity) { $0.add(relationsOf: patient) }
  }

  private func readingAhead(_ extent: ReadAhead.Extent, _ begin: (inout ReadAhead) -> Void) async -> StoreContext {
    let store = caching()
    // One revision for each nation lets the cache answer any set of these rows together.
    let reader = store.guarded(by: nil).logging(to: nil).reportingDamage { _ in }.pinned(to: snapshot ?? ReadSnapshot())
    let end = Deadline(timeout / 2)
    var nations = Set(Nation.allCases.filter(isStrict))
    var plan = ReadAhead(extent, secrets, at: localTime())
    begin(&plan)
    while case let round = plan.takeRound(in: nations), !round.isEmpty, store.cache?.isFull == false,
      let left = end.left
    {
      let options = ReadOptions(timeout: min(left, CheckLabel.patience))
      let answers = await Set(round).results(atOnce: .max) { read in
        await outcome { () async throws(QuartetError) in
          try await reader.store(of: read.nation).read(read.query, options: options).value
        }
      }
      for read in round {
        switch answers[read] {
        case .success(.range(let found)): for row in found.items { plan.follow(row, of: read.nation) }
        case .failure(let error) where error.code != .unauthorised: nations.remove(read.nation)
        default: break
        }
      }
    }
    store.cache?.noteReadAhead(plan.subjects)
    return store
  }
}

/// Decides which rows to read next, from those that have been read. It does no I/O.
package struct ReadAhead {
  package enum Extent: Sendable {
    /// Who the patients are, and which other records may be theirs. A restriction check needs this.
    case identity
    /// Also the patients' resources of these types.
    case record(types: [String])
    /// Also the calls' own resources, locations and earlier versions.
    case wholeCall
  }

  struct Read: Hashable, Sendable {
    let nation: Nation
    let query: ReadRequest.Query
  }

  static let subjectsMax: Int = 16
  /// The limits keep a long record from being read twice, because the cache could not hold it.
  private static let callsMax: Int = 40
  private static let keysMax: Int = 1_024
  private static let filingsMax: Int = 256

  private let extent: Extent
  private let secrets: IndexKeys
  private let now: Instant
  private var keys: [Nation: [String: [Key]]] = [:]
  private var ranges: [Read] = []
  private var seenKeys: Set<RowAddress> = []
  private var seenRanges: Set<KeyRange> = []
  /// The patients and calls whose references are followed.
  private(set) var subjects: Set<ResourceID> = []
  private var calls: Set<ResourceID> = []
  private var isNumberSought: Bool = false

  init(_ extent: Extent, _ secrets: IndexKeys, at now: Instant) {
    self.extent = extent
    self.secrets = secrets
    self.now = now
    for nation in Nation.allCases {
      add([Keys.indexKeys, Keys.fullyIndexed, Keys.archiveHorizon], type: "", of: nation)
    }
  }

  mutating func takeRound(in nations: Set<Nation>) -> [Read] {
    defer { (keys, ranges) = ([:], []) }
    let batches = keys.flatMap { nation, types in types.flatMap { RowBatch.all($1, type: $0, of: nation) } }
    let reads = batches.map { Read(nation: $0.nation, query: .rows($0.keys, revision: .zero)) } + ranges
    return reads.filter { nations.contains($0.nation) }
  }

  // MARK: Subjects

  mutating func add(patient id: ResourceID, near nation: Nation) {
    guard subjects.count < 2 * Self.subjectsMax, subjects.insert(id).inserted else { return }
    addVersions(R4.Patient.type, id, near: nation)
    add(Keys.ofPatient(id), limit: Limits.rangeKeysMax)
    add(filings: Keys.filing(id), unlessAll: R4.Patient.type)
  }

  mutating func add(call id: ResourceID, near nation: Nation, isSubject: Bool) {
    guard isSubject ? subjects.insert(id).inserted : calls.count < Self.callsMax else { return }
    calls.insert(id)
    addVersions(R4.Encounter.type, id, near: nation)
    add([Keys.oldBody(R4.Encounter.type, id, 1)], type: R4.Encounter.type, of: id.home ?? nation)
    switch extent {
    case .record(let types) where types.contains { $0 != R4.Encounter.type }: add(Keys.ofEncounter(id))
    case .wholeCall where isSubject: add(Keys.ofEncounter(id))
    default: break
    }
  }

  mutating func add(holdersOf number: PatientNumber) {
    isNumberSought = true
    add(Keys.patients(ofNumber: secrets.code(of: number)))
  }

  mutating func add(relationsOf patient: R4.Patient) {
    for range in RelationSearch(patient, secrets, at: now).ranges { add(range) }
  }

  // MARK: References

  mutating func follow(_ row: KeyValue, of nation: Nation) {
    let parts = row.key.parts
    guard parts.count >= 3 else { return }
    let id = parts.last.flatMap { ResourceID($0, at: nation) }
    switch (parts[0], parts[1], id) {
    case ("r", let type, let id?): follow(type, id, row, of: nation)
    case ("ix", "pat", let id?): add(call: id, near: nation, isSubject: false)
    case ("ix", "pid", let id?) where isNumberSought && subjects.isEmpty: add(patient: id, near: nation)
    case ("ix", "pid", let id?): addVersions(R4.Patient.type, id, near: nation)
    case ("ix", "enc", let id?), ("quartet", "of", let id?):
      let type = parts[parts.count - 2]
      switch extent {
      case .wholeCall where parts[0] == "ix": addVersions(type, id, near: nation)
      case .record(let types) where types.contains(type): add([Keys.body(type, id)], type: type, of: nation)
      default: if type == R4.Patient.type { add(patient: id, near: nation) }
      }
    case ("v", R4.Encounter.type, let id?) where subjects.contains(id):
      guard case .wholeCall = extent, let head = ResourceHead(row.value?.bytes ?? []) else { return }
      for version in (1..<max(head.version, 1)).prefix(CallOverview.versionsMax) {
        add([Keys.oldHead(parts[1], id, version), Keys.oldBody(parts[1], id, version)], type: parts[1], of: nation)
      }
    case ("v", R4.Task.type, let id?):
      guard let head = ResourceHead(row.value?.bytes ?? []) else { return }
      let versions = (1..<max(head.version, 1)).prefix(CallOverview.versionsMax)
      add(versions.map { Keys.oldBody(parts[1], id, $0) }, type: parts[1], of: nation)
    case ("v", R4.Location.type, _):
      if let head = ResourceHead(row.value?.bytes ?? []) { add([Keys.request(head.request)], type: "rq", of: nation) }
    default: break
    }
  }

  private mutating func follow(_ type: String, _ id: ResourceID, _ row: KeyValue, of nation: Nation) {
    let isWhole = if case .wholeCall = extent { true } else { false }
    guard subjects.contains(id) || isWhole && type == R4.ServiceRequest.type, let json = row.json else { return }
    if let patient = R4.Patient(json: json) {
      add(relationsOf: patient)
      for other in [patient.replacedBy].compactMap(\.self) + patient.replaced { add(patient: other, near: nation) }
      guard case .record = extent else { return }
      for number in patient.allNumbers { add(filings: Keys.filing(number: secrets.code(of: number.number))) }
    }
    if let patient = R4.Encounter(json: json)?.patient { add(patient: patient, near: nation) }
    for place in isWhole ? json.patientPlaces : [] { addVersions(R4.Location.type, place, near: nation) }
  }

  // MARK: Rows

  private mutating func addVersions(_ type: String, _ id: ResourceID, near nation: Nation) {
    add([Keys.head(type, id), Keys.body(type, id), Keys.oldHead(type, id, 1)], type: type, of: id.home ?? nation)
  }

  /// - Parameter type: the only type that is wanted for ``Extent/identity``.
  private mutating func add(filings prefix: String, unlessAll type: String? = nil) {
    var prefix = prefix
    if case .identity = extent, let type { prefix += "\(type)/" }
    add(KeyRange(prefix: Key(prefix)), limit: Self.filingsMax)
  }

  private mutating func add(_ wanted: [Key], type: String, of nation: Nation) {
    guard seenKeys.count < Self.keysMax else { return }
    // A corrupt index row can name a key that is too long, for which a node would refuse the whole batch.
    let new = wanted.filter { $0.bytes.count <= Limits.keyBytesMax && seenKeys.insert(RowAddress(nation, $0)).inserted }
    keys[nation, default: [:]][type, default: []] += new
  }

  private mutating func add(_ range: KeyRange, limit: Int = filingsMax) {
    guard seenRanges.insert(range).inserted else { return }
    ranges += Nation.allCases.map { Read(nation: $0, query: .range(RangeQuery(range: range, limit: limit))) }
  }
}
