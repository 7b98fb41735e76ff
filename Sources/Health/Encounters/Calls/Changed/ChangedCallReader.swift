import QuartetBase
import QuartetClient
import QuartetJSON
import QuartetModel

/// A call, and the revision of a request that changed it.
struct ChangedCall {
  let call: StoredJSON
  let revision: Revision
  /// Orders the calls of one revision. It is a keyed hash, because it goes into links and an imported id may be a
  /// patient's number.
  let order: UInt64
}

extension StoredJSON {
  /// The row of the resource's body. Unlike the id, it tells apart two nations' imports of the same id.
  var row: RowAddress { RowAddress(nation, Keys.body(type, id)) }
}

/// Works out which of a service's calls a batch of requests has changed.
struct ChangedCallReader {
  private typealias Write = (resource: VersionedID, revision: Revision)

  /// These types never refer to a call, so they are not read.
  private static var unrelatedTypes: Set<String> {
    [
      "Binary", "Device", "HealthcareService", "Location", "Medication", "Organization", "Practitioner",
      "PractitionerRole", "Schedule", "Slot",
    ]
  }
  /// A higher version number is treated as corrupt, so that one row cannot cause unbounded reads.
  private static var versionsMax: UInt64 { 10_000 }
  private static var versionsAtOnce: Int { 64 }
  /// Ends a batch early, because each page decodes its batches whole, and one request of an import writes many calls.
  private static var writesMax: Int { 1_000 }

  private let query: ChangedCallQuery
  private var reader: RecordReader
  /// Whether each call that has been examined is the service's.
  private var isOwn: [RowAddress: Bool] = [:]
  /// The types that were skipped because the caller may not read them.
  private(set) var forbiddenTypes: Set<String> = []

  init(_ store: StoreContext, _ query: ChangedCallQuery, timeout: Interval) {
    self.query = query
    reader = RecordReader(store.allowingEachRead(timeout))
  }

  /// Returns the service's calls whose last change in the period lies in the batch's first requests, in that order, and
  /// the cursor behind those requests.
  mutating func lastChanges(in batch: RequestLog.Batch, at cursor: ChangedCallCursor)
    async throws(EncounterError) -> (calls: [ChangedCall], rest: ChangedCallCursor)
  {
    // Empty the cache, so that memory holds one batch at a time.
    reader = RecordReader(reader.store)
    let all: [Write] = writes(of: try await rows(batch.records))
    let through: Revision = all.count > Self.writesMax ? all[Self.writesMax - 1].revision : batch.through
    let rest: ChangedCallCursor = cursor.advanced(through: through)
    let changed: [RowAddress: ChangedCall] = try await calls(changedBy: all.filter { $0.revision <= through })
    try await classify(changed.values.map(\.call).filter { isOwn[$0.row] == nil })
    let own: [ChangedCall] = changed.values.filter { isOwn[$0.call.row] == true }
    let later: [RowAddress: ChangedCall] = try await calls(changedBy: writes(about: own.map(\.call), in: rest))
    let last: [ChangedCall] = own.filter { later[$0.call.row] == nil }
    return (last.sorted { ($0.revision, $0.order) < ($1.revision, $1.order) }, rest)
  }

  // MARK: From requests to calls

  private mutating func calls(changedBy writes: [Write]) async throws(EncounterError) -> [RowAddress: ChangedCall] {
    let names: [ResourceName] = writes.map { ResourceName(type: $0.resource.type, id: $0.resource.id) }
    var references: [RowAddress: [ResourceID]] = [:]
    for resource in try await load(names) { references[resource.row] = try await calls(showing: resource) }
    try await reader.preload(references.values.joined().map { ResourceName(type: R4.Encounter.type, id: $0) })

    var changed: [RowAddress: ChangedCall] = [:]
    for (resource, revision) in writes {
      guard let nation = resource.id.home else { continue }
      for id in references[RowAddress(nation, Keys.body(resource.type, resource.id))] ?? [] {
        guard let call = try await reader.find(R4.Encounter.type, id, near: nation) else { continue }
        // A change to its patient leaves an archived call as it is, so the list lacks nothing.
        if resource.type == R4.Patient.type, R4.Encounter(json: call.json)?.archiveFile != nil { continue }
        let order: UInt64 = reader.store.secrets.digest(of: Array("\(call.nation)/\(call.id)".utf8)).word0
        changed[call.row] = ChangedCall(call: call, revision: revision, order: order)
      }
    }
    return changed
  }

  private func writes(of records: [RowAddress: KeyValue]) -> [Write] {
    records.flatMap { writes(of: $1, in: $0.nation) }.sorted { $0.revision < $1.revision }
  }

  private func writes(of row: KeyValue, in nation: Nation) -> [Write] {
    guard let record = RequestRecord(row.value?.bytes ?? [], request: .zero, home: nation) else {
      reader.store.reportDamage(row.key, of: nation)
      return []
    }
    guard record.operation != RetentionOperation.archive else { return [] }
    let unrelated: Set<String> = Self.unrelatedTypes
    return record.writes.compactMap { write in
      let isNewPatient: Bool = write.type == R4.Patient.type && write.version == 1
      let isRelevant: Bool = !isNewPatient && !unrelated.contains(write.type) && keyPart(write.type) != nil
      return isRelevant && query.types?.contains(write.type) != false ? (write, row.createRevision) : nil
    }
  }

  /// Returns the calls whose contents include the resource.
  private mutating func calls(showing resource: StoredJSON) async throws(EncounterError) -> [ResourceID] {
    if let call = R4.Encounter(json: resource.json) { return [resource.id, call.partOf].compactMap(\.self) }
    guard resource.type == R4.Patient.type else {
      return [resource.json.encounterReferred].compactMap(\.self) + resource.json.contextEncounters
    }
    return try await reader.rows([Keys.ofPatient(resource.id)]).compactMap { nation, row in
      ResourceID(row.key.lastPart ?? "", at: nation)
    }
  }

  // MARK: Whose call it is

  /// Records for each call whether any version of it, or of one of its tasks, names the service.
  private mutating func classify(_ calls: [StoredJSON]) async throws(EncounterError) {
    let taken: Set<RowAddress> = try await everNamingService(calls)
    for call in calls { isOwn[call.row] = taken.contains(call.row) }

    var ranges: [Nation: [KeyRange]] = [:]
    for call in calls where !taken.contains(call.row) {
      for nation in Set([call.nation] + query.serviceNations) {
        ranges[nation, default: []].append(KeyRange(prefix: Keys.ofEncounter(call.id, R4.Task.type)))
      }
    }
    let names: [ResourceName] = try await reader.names(in: ranges)
    let tasks: [StoredJSON] = try await load(names)
    let worked: Set<RowAddress> = try await everNamingService(tasks)
    for task in tasks where worked.contains(task.row) {
      guard let id = task.json.encounterReferred,
        let call = try await reader.find(R4.Encounter.type, id, near: task.nation)
      else { continue }
      isOwn[call.row] = true
    }
  }

  private func everNamingService(_ resources: [StoredJSON]) async throws(EncounterError) -> Set<RowAddress> {
    var found: Set<RowAddress> = Set(resources.filter { namesService($0.json) }.map(\.row))
    let others: [StoredJSON] = resources.filter { !found.contains($0.row) }
    var owners: [RowAddress: RowAddress] = [:]
    for (address, head) in try await rows(others.map { RowAddress($0.nation, Keys.head($0.type, $0.id)) }) {
      guard let name = address.key.resource(at: address.nation) else { continue }
      for old in history(of: head, in: address.nation, Keys.oldBody) {
        owners[old] = RowAddress(address.nation, Keys.body(name.type, name.id))
      }
    }
    // Read in slices, so that another service's long history cannot make one read time out.
    let versions: [(key: RowAddress, value: RowAddress)] = Array(owners)
    for start in stride(from: 0, to: versions.count, by: Self.versionsAtOnce) {
      let slice: [(key: RowAddress, value: RowAddress)] = Array(versions[start...].prefix(Self.versionsAtOnce))
      let bodies: [RowAddress: KeyValue] = try await rows(slice.map(\.key))
      for (old, owner) in slice {
        guard let json = bodies[old]?.json else {
          reader.store.reportDamage(old.key, of: old.nation)
          continue
        }
        if namesService(json) { found.insert(owner) }
      }
    }
    return found
  }

  private func namesService(_ json: JSONValue) -> Bool {
    let service: String? = R4.Encounter(json: json)?.service ?? R4.Task(json: json)?.service
    return service == query.serviceCode
  }

  // MARK: From calls to requests

  /// Returns writes in `rest` that may have changed the calls. Each call that changed there has at least one.
  private mutating func writes(about calls: [StoredJSON], in rest: ChangedCallCursor) async throws(EncounterError)
    -> [Write]
  {
    var records: [RowAddress] = []
    var contents: Set<Key> = []
    let context: [Nation: [KeyRange]] =
      rest.spans.isEmpty || query.types != nil ? [:] : try await reader.contextRanges(of: calls)
    for span in rest.spans {
      var heads: [KeyValue] = try await currentHeads(ofContentsOf: calls, context[span.nation] ?? [], in: span.nation)
      heads.removeAll { $0.modRevision <= span.after }
      contents.formUnion(heads.map(\.key))
      // A resource that was written after the period may have an earlier version within it.
      let newer: [KeyValue] = heads.filter { $0.modRevision > span.through }
      heads += try await rows(newer.flatMap { history(of: $0, in: span.nation, Keys.oldHead) }).values
      let requests: [Identifier] = heads.compactMap { ResourceHead($0.value?.bytes ?? [])?.request }
      records += requests.map { RowAddress(span.nation, Keys.request($0)) }
    }
    let later: [RowAddress: KeyValue] = try await rows(records).filter {
      rest.span(of: $0.nation)?.contains($1.createRevision) == true
    }
    return writes(of: later).filter { contents.contains(Keys.head($0.resource.type, $0.resource.id)) }
  }

  private mutating func currentHeads(ofContentsOf calls: [StoredJSON], _ context: [KeyRange], in nation: Nation)
    async throws(EncounterError)
    -> [KeyValue]
  {
    let ranges: [KeyRange] = calls.map { Keys.ofEncounter($0.id) } + context
    var names: [ResourceName] = try await reader.names(in: [nation: ranges])
    names += calls.map { ResourceName(type: $0.type, id: $0.id) }
    names += calls.compactMap { R4.Encounter(json: $0.json)?.patient }.map {
      ResourceName(type: R4.Patient.type, id: $0)
    }
    names.removeAll { query.types?.contains($0.type) == false }
    var heads: [KeyValue] = []
    for (type, group) in Dictionary(grouping: names, by: \.type) where !forbiddenTypes.contains(type) {
      do {
        heads += try await rows(group.map { RowAddress(nation, Keys.head(type, $0.id)) }).values
      } catch {
        try skip(type, after: error)
      }
    }
    return heads
  }

  // MARK: Reading

  /// Reads the resources that exist and that the caller may read.
  private mutating func load(_ names: [ResourceName]) async throws(EncounterError) -> [StoredJSON] {
    var found: [StoredJSON] = []
    for (type, group) in Dictionary(grouping: names, by: \.type) where !forbiddenTypes.contains(type) {
      for case (let nation?, let own) in Dictionary(grouping: group, by: \.id.home) {
        do { found += try await reader.load(Array(Set(own)), of: nation) } catch { try skip(type, after: error) }
      }
    }
    return found
  }

  private mutating func skip(_ type: String, after error: EncounterError) throws(EncounterError) {
    guard error.code == .unauthorised, type != R4.Encounter.type else { throw error }
    forbiddenTypes.insert(type)
  }

  /// Returns the rows of the versions before the one in `head`.
  private func history(of head: KeyValue, in nation: Nation, _ key: (String, ResourceID, UInt64) -> Key)
    -> [RowAddress]
  {
    guard let name = head.key.resource(at: nation), let version = ResourceHead(head.value?.bytes ?? [])?.version,
      version <= Self.versionsMax
    else {
      reader.store.reportDamage(head.key, of: nation)
      return []
    }
    return (1..<version).map { RowAddress(nation, key(name.type, name.id, $0)) }
  }

  private func rows(_ addresses: [RowAddress]) async throws(EncounterError) -> [RowAddress: KeyValue] {
    var found: [RowAddress: KeyValue] = [:]
    for (nation, own) in Dictionary(grouping: Set(addresses), by: \.nation) {
      for case let row? in try await reader.rows(own.map(\.key).sorted(), of: nation) {
        found[RowAddress(nation, row.key)] = row
      }
    }
    return found
  }
}
