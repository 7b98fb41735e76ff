package import QuartetBase
package import QuartetClient
import QuartetJSON
import QuartetModel

/// Gives a sender the ids of an earlier import's source, so that its plain writes update the imported resources.
///
/// An id or identifier that the sender already uses for another resource keeps that meaning, and is reported. The work
/// is idempotent, so an interrupted run is finished by another.
package struct SourceAdoption: Sendable {
  /// Two resources that have the same id or identifier. The id itself is stored only as a keyed hash.
  package struct Conflict: Hashable, Sendable {
    package let imported: String
    package let callers: String
    /// True if they share an identifier. The imported resource's id is then adopted all the same.
    package let isOfIdentifier: Bool
  }

  package struct Report: Sendable {
    /// The number of ids that this run gives to the sender, or takes from it.
    package var changed: Int = 0
    package var unchanged: Int = 0
    /// The number of patients whom the import only matched to a record. Their identifiers were not stored.
    package var matchedPatients: Int = 0
    package var conflicts: [Conflict] = []
  }

  private static var pageSize: Int { 500 }
  private static var rowsPerTransaction: Int { 120 }
  private static var identifiersMax: Int { 100 }

  private let store: StoreContext
  private let source: String
  private let sender: ResourceSender
  private let agent: Agent
  private let timeout: Interval
  /// If true, the sender loses the ids that an adoption of the source gave it.
  package var isUndo: Bool = false

  package init(
    of source: String, by sender: ResourceSender, in store: StoreContext, as agent: Agent, timeout: Interval
  ) {
    self.store = store
    self.source = String(source.trimmingPrefix(SourceID.base))
    self.sender = sender
    self.agent = agent
    self.timeout = timeout
  }

  /// Scans the mappings of all sources, because their keys begin with the id.
  /// - Parameter isPlan: if true, nothing is written.
  package func run(system: some KeyValueStore, isPlan: Bool, progress: (Report) -> Void) async throws -> Report {
    try await system.requireAdministrator(to: "give a source to a caller", timeout: timeout)
    var adopter: String? = try await system.adopters(of: [source], timeout: timeout).first?.caller
    if let adopter, adopter != sender.caller, !isUndo {
      throw EncounterError(.conflict, "this source belongs to \(adopter): first take it from that caller with --undo")
    }
    let sourceCode: String = store.secrets.code(ofSource: source)
    var report: Report = Report()
    for nation in Nation.allCases {
      var range: KeyRange = Keys.numbersAndSourceIDs
      while true {
        let query: RangeQuery = RangeQuery(range: range, limit: Self.pageSize)
        let rows: [KeyValue] = try await store.store(of: nation).range(query, options: ReadOptions(timeout: timeout))
          .value.items
        guard let last = rows.last else { break }
        range = KeyRange(start: last.key.successor, end: range.end)
        let own: [KeyValue] = rows.filter { $0.key.isOfSourceID && $0.key.lastPart == sourceCode }
        let pending: [AdoptResources.Resource] = try await pending(
          resources(mappedBy: own, in: nation), in: nation, &report)
        // Record the adopter before the first id, so that an interrupted run cannot leave the source with two callers.
        if !isPlan, !isUndo, adopter == nil, !own.isEmpty {
          _ = try await system.put(
            Key.adopter(of: source), Array(sender.caller.utf8), options: WriteOptions(timeout: timeout))
          adopter = sender.caller
        }
        if !isPlan { try await write(pending, in: nation) }
        progress(report)
      }
    }
    guard report.changed + report.unchanged + report.conflicts.count > 0 else {
      throw EncounterError(
        .notFound, "no ids were imported from this source: check its name. A bundle's POST entries have none")
    }
    if !isPlan, isUndo, adopter == sender.caller {
      _ = try await system.delete(Key.adopter(of: source), options: WriteOptions(timeout: timeout))
    }
    return report
  }

  private func read(_ keys: [Key], in nation: Nation) async throws -> [Key: [UInt8]] {
    guard !keys.isEmpty else { return [:] }
    let rows: [KeyValue?] = try await store.store(of: nation).get(keys, options: ReadOptions(timeout: timeout)).value
    return zip(keys, rows).reduce(into: [:]) { $0[$1.0] = $1.1?.value?.bytes }
  }

  private func resources(mappedBy rows: [KeyValue], in nation: Nation) async throws -> [AdoptResources.Resource] {
    var mappings: [(idCode: String, request: Identifier, type: String, record: ResourceID)] = []
    // A row with one of these fields is a sender's, not an import's.
    for row in rows where row.json?["targets"] == nil && row.json?["names"] == nil {
      guard let mapping = SourceIDMappingRow(row.value?.bytes ?? []), let record = mapping.record,
        let type = LocalReference(mapping.claim.owner)?.type, let idCode = row.key.part(fromEnd: 1)
      else { throw EncounterError.damaged("the row that maps a source's id to its resource is corrupt") }
      mappings.append((idCode, mapping.claim.request, type, record))
    }
    let stored: [Key: [UInt8]] = try await read(
      mappings.flatMap { [Keys.body($2, $3), Keys.head($2, $3), Keys.oldHead($2, $3, 1)] }, in: nation)
    let senderCode: String = store.secrets.code(ofSource: sender.source)
    return mappings.map { idCode, request, type, record in
      let body: JSONValue = stored[Keys.body(type, record)].flatMap { try? JSONValue(parsing: $0) } ?? [:]
      let first: [UInt8]? = stored[Keys.oldHead(type, record, 1)] ?? stored[Keys.head(type, record)]
      // An import writes a new resource and its mapping in one request. Archiving removes that evidence.
      let isArchived: Bool = first == nil || R4.Encounter(json: body)?.archiveFile != nil
      let isOwn: Bool = isArchived || first.flatMap { ResourceHead($0) }?.request == request
      let names: [SourceID] = isOwn ? sender.names(ofIdentifiersIn: body) : []
      let keys: [Key] =
        [Keys.record(of: idCode, senderCode)] + names.prefix(Self.identifiersMax).map { store.secrets.key(of: $0) }
      return AdoptResources.Resource(type: type, record: record, isOwn: isOwn, keys: keys)
    }
  }

  /// Compares the resources with the sender's rows in all nations, and returns what is left to write.
  private func pending(_ resources: [AdoptResources.Resource], in home: Nation, _ report: inout Report) async throws
    -> [AdoptResources.Resource]
  {
    var rows: [Key: [SenderIDMappingRow]] = [:]
    for nation in Nation.allCases {
      for (key, bytes) in try await read(resources.flatMap(\.keys), in: nation) {
        rows[key, default: []].append(try SenderIDMappingRow(bytes))
      }
    }
    if isUndo {
      let adopted: [AdoptResources.Resource] = resources.filter { resource in
        rows[resource.keys[0]]?.contains { $0.adoptedSource == source } == true
      }
      report.changed += adopted.count
      report.unchanged += resources.count - adopted.count
      return adopted
    }
    let adopterKeys: [Key] = resources.map { store.secrets.key(of: .adopter(of: $0.type, $0.record)) }
    let adopters: [Key: [UInt8]] = try await read(adopterKeys, in: home)
    var pending: [AdoptResources.Resource] = []
    for (var resource, adopterKey) in zip(resources, adopterKeys) {
      let rivals: [ResourceID?] = resource.keys.map { key in
        rows[key]?.compactMap { $0.rival(of: resource.record, from: source) }.first
      }
      if let rival = rivals.compactMap(\.self).first {
        report.conflicts.append(
          Conflict(
            imported: "\(resource.type)/\(resource.record)", callers: "\(resource.type)/\(rival)",
            isOfIdentifier: rivals[0] == nil))
      }
      guard rivals[0] == nil else { continue }
      let isMapped: Bool =
        rows[resource.keys[0]]?.contains { $0.targets.map(\.record).contains(resource.record) } == true
      let adopter: String? = adopters[adopterKey].flatMap { SourceIDMappingRow($0) }?.source
      if isMapped, !resource.isOwn || adopter == sender.source {
        report.unchanged += 1
      } else {
        report.changed += 1
        if !resource.isOwn, resource.type == R4.Patient.type { report.matchedPatients += 1 }
        resource.keys = zip(resource.keys, rivals).filter { $1 == nil }.map(\.0)
        pending.append(resource)
      }
    }
    return pending
  }

  private func write(_ resources: [AdoptResources.Resource], in nation: Nation) async throws {
    var operations: [AdoptResources] = []
    for resource in resources {
      if operations.last.map({ $0.rowCount + resource.keys.count >= Self.rowsPerTransaction }) ?? true {
        operations.append(AdoptResources(source: source, sender: sender, home: nation, isUndo: isUndo))
      }
      operations[operations.count - 1].resources.append(resource)
    }
    try await withThrowingTaskGroup(of: Void.self) { group in
      for operation in operations {
        group.addTask {
          try await store.perform(operation, as: Request(by: agent, at: store.localTime(), deadline: timeout))
        }
      }
      try await group.waitForAll()
    }
  }
}

extension Key {
  /// The row in `system` that names the caller who has adopted a source. Every importer may read this prefix.
  fileprivate static func adopter(of source: String) -> Key { Key("import/adopted/\(Digest(of: Array(source.utf8)))") }
}

extension KeyValueStore {
  /// Returns those of the sources that a caller has adopted. Call it on the keyspace `system`.
  package func adopters(of sources: [String], timeout: Interval) async throws(QuartetError) -> [(
    source: String, caller: String
  )] {
    guard !sources.isEmpty else { return [] }
    let rows: [KeyValue?] = try await get(sources.map(Key.adopter), options: ReadOptions(timeout: timeout)).value
    return zip(sources, rows).compactMap { source, row in
      row?.value.map { (source, String(decoding: $0.bytes, as: UTF8.self)) }
    }
  }
}
