public import QuartetBase
public import QuartetClient
package import QuartetEncounters
import QuartetJSON
import QuartetModel

/// Exports stored resources as NDJSON. Each keyspace is read at a single revision.
///
/// Each resource gets its version, home nation and time in `meta`, and each ambulance task its units' times. It is
/// otherwise written as stored, with two exceptions.
/// If a call was relinked to another patient and one of its
/// resources still refers to the old patient, the export substitutes the new one. A reader could not derive that,
/// because the call's history is not exported. And a resource that an earlier release stored as invalid FHIR is
/// repaired, so that the export can be imported.
public struct Exporter<Store: KeyValueStore> {
  /// The filter that chooses which resources to export.
  public struct Selection: Sendable {
    /// The resource types to export, or nil for all.
    public var types: [String]?
    /// The resources of one person, as `Type/id`, by keyspace.
    public var record: [String: Set<String>]?
    /// An encounter to export, as `Encounter/id`, together with the resources that refer to it.
    public var encounter: String?

    public init() {}

    func holds(_ reference: String, in keyspace: String, _ resource: JSONValue) -> Bool {
      if record?[keyspace]?.contains(reference) == true { return true }
      guard let encounter else { return record == nil }
      return encounter == reference || Self.refers(resource, to: encounter)
    }

    private static func refers(_ value: JSONValue, to wanted: String) -> Bool {
      switch value {
      case .array(let elements): elements.contains { refers($0, to: wanted) }
      case .object(let members):
        members.contains { member in
          if member.name == "reference", let text = member.value.string { return text == wanted }
          return refers(member.value, to: wanted)
        }
      case .null, .bool, .number, .string: false
      }
    }
  }

  /// The result of exporting one keyspace: the revision that was read, and the number of resources written.
  public struct Exported: Hashable, Sendable {
    public var keyspace: String
    public var revision: Revision
    public var count = 0
  }

  private let selection: Selection
  private let timeout: Interval
  private let write: ([UInt8]) throws -> Void
  private let onProgress: (Int) -> Void
  /// Called with the key of each corrupt row, which is skipped. A row is corrupt if it does not hold the resource that
  /// its key names.
  public var onDamage: (Key) -> Void = { _ in }
  /// Returns another nation's keyspace. A booking, task or finding may belong to a call that is stored there.
  public var otherKeyspace: (Nation) -> Store? = { _ in nil }
  /// Called with `Type/id` of each resource whose call could not be read to check its patient. The resource is exported
  /// unchanged.
  public var onUnchecked: (String) -> Void = { _ in }
  /// If set, the export omits what was erased after its revision. These keys name the erasures' tombstones.
  package var erasureKeys: IndexKeys?

  /// - Parameters:
  ///   - write: called with each resource, followed by a line feed.
  ///   - onProgress: called after each page with the number of resources written so far.
  public init(
    selection: Selection, timeout: Interval, write: @escaping ([UInt8]) throws -> Void,
    onProgress: @escaping (Int) -> Void = { _ in }
  ) {
    self.selection = selection
    self.timeout = timeout
    self.write = write
    self.onProgress = onProgress
  }

  /// The page size in keys, which amounts to a few hundred KB.
  private static var pageKeys: Int { 200 }

  /// Exports one keyspace at `revision`, or at the current revision if that is zero.
  public func export(_ store: Store, asOf revision: Revision) async throws -> Exported {
    var exported = Exported(keyspace: store.name, revision: revision)
    var silent: Set<Nation> = []
    if let record = selection.record, selection.encounter == nil {
      let wanted = (record[store.name] ?? []).filter { one in
        selection.types?.contains { one.hasPrefix("\($0)/") } ?? true
      }
      // Read a dummy key if nothing is wanted, because an empty read would not return the revision.
      let keys = wanted.isEmpty ? [Key("r/")] : wanted.sorted().map { Key("r/\($0)") }
      let rows = try await store.get(keys, asOf: revision, options: ReadOptions(timeout: timeout))
      if revision == .zero { exported.revision = rows.revision }
      try await export(rows.value.compactMap(\.self), of: store, &silent, counting: &exported)
      return exported
    }
    let prefixes = selection.types.map { $0.sorted().map { "r/\($0)/" } } ?? ["r/"]
    for prefix in prefixes {
      // Unless a revision was given, the very first page fixes the revision at which all later pages are read.
      let query = RangeQuery(range: KeyRange(prefix: Key(prefix)), revision: exported.revision, limit: Self.pageKeys)
      for try await page in store.pages(query, size: Self.pageKeys, options: ReadOptions(timeout: timeout)) {
        if exported.revision == .zero { exported.revision = page.revision }
        try await export(page.value.items, of: store, &silent, counting: &exported)
        onProgress(exported.count)
      }
    }
    return exported
  }

  private typealias Selected = (reference: String, head: Key, json: JSONValue)

  /// - Parameter silent: the nations that have failed to answer, which are not waited for again.
  private func export(
    _ rows: [KeyValue], of store: Store, _ silent: inout Set<Nation>, counting exported: inout Exported
  ) async throws {
    let selected = try await withoutErased(rows, of: store).compactMap { try select($0, in: exported.keyspace) }
    let (home, revision) = (Nation(store.name) ?? .england, exported.revision)
    var links = PatientLinkRowCache(silent: silent)
    let standings = await links.standings(of: selected.map { ($0.json, home) }) { nation, keys in
      let source = nation == home ? store : otherKeyspace(nation)
      return try? await source?.get(
        keys, asOf: nation == home ? revision : .zero, options: ReadOptions(timeout: timeout)
      ).value
    }
    silent = links.silent.subtracting([home])
    let keys: [Key] = selected.map(\.head)
    let options: ReadOptions = ReadOptions(timeout: timeout)
    let heads: [KeyValue?] = keys.isEmpty ? [] : try await store.get(keys, asOf: revision, options: options).value
    let timed: [JSONValue] = try await withAttendances(selected, heads: heads, of: store, asOf: revision)
    for (((resource, standing), head), content) in zip(zip(zip(selected, standings), heads), timed) {
      if standing == .unknown { onUnchecked(resource.reference) }
      var json: JSONValue = StoredContent(content).json
      if standing.isMisleading, let subject = standing.subject { json = json.naming(patient: subject) }
      try write(json.exported(from: home, head: head?.value?.bytes).serialized() + [0x0A])
      exported.count += 1
    }
  }

  /// Returns the resources, with the units' times added to each ambulance task.
  private func withAttendances(_ selected: [Selected], heads: [KeyValue?], of store: Store, asOf revision: Revision)
    async throws -> [JSONValue]
  {
    let keys: [[Key]?] = zip(selected, heads).map { resource, head in
      guard let task = R4.Task(json: resource.json), let id = task.id else { return [] }
      return ResourceHead(head?.value?.bytes ?? []).flatMap { task.earlierRows(of: id, version: $0.version) }
    }
    let all: [Key] = keys.flatMap { $0 ?? [] }
    var rows: ArraySlice<KeyValue?> =
      all.isEmpty ? [] : try await store.get(all, asOf: revision, options: ReadOptions(timeout: timeout)).value[...]
    return zip(selected, keys).map { resource, keys in
      guard let task = R4.Task(json: resource.json), task.kind == .dispatch else { return resource.json }
      let own: [[UInt8]?] = rows.prefix(keys?.count ?? 0).map { $0?.value?.bytes }
      rows = rows.dropFirst(own.count)
      guard keys != nil, let attendances = task.attendances(after: own) else {
        onDamage(resource.head)
        return resource.json
      }
      return task.stating(attendances).json
    }
  }

  private func withoutErased(_ rows: [KeyValue], of store: Store) async throws -> [KeyValue] {
    guard let erasureKeys, !rows.isEmpty else { return rows }
    let keys: [Key] = rows.map { row in
      let parts: [String] = row.key.parts
      guard parts.count == 3, let id = ResourceID(parts[2]) else { return Key("quartet/erased/") }
      return Keys.erased(parts[1], id, erasureKeys)
    }
    let tombstones = try await store.get(keys, options: ReadOptions(timeout: timeout)).value
    // An id can be used again, so only what was written before its tombstone is erased.
    return zip(rows, tombstones).compactMap { row, tombstone in
      guard let tombstone else { return row }
      return tombstone.modRevision < row.modRevision ? row : nil
    }
  }

  private func select(_ row: KeyValue, in keyspace: String) throws -> Selected? {
    let reference = String(decoding: row.key.bytes.dropFirst(2), as: UTF8.self)
    guard row.value?.isEncrypted != true else {
      throw EncounterError(
        .wrongIndexKeys, "the values are encrypted: export the keyspace that 'EncounterStore.store(of:)' returns")
    }
    let bytes = row.value?.bytes ?? []
    guard let resource = try? JSONValue(parsing: bytes), let type = resource["resourceType"]?.string,
      let id = ResourceID(resource["id"]?.string ?? ""), reference == "\(type)/\(id)"
    else {
      onDamage(row.key)
      return nil
    }
    return selection.holds(reference, in: keyspace, resource) ? (reference, Keys.head(type, id), resource) : nil
  }
}
