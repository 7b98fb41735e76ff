public import QuartetBase
public import QuartetClient
import QuartetEncounters
import QuartetJSON
import QuartetModel

/// Writes the resources of keyspaces, one a line, as they are stored: each keyspace as of one revision.
///
/// A resource that still names a patient from whom its call was linked away is written with the call's patient, because
/// the history that tells this is not exported.
public struct Exporter<Store: KeyValueStore> {
  /// Which resources.
  public struct Selection: Sendable {
    /// Nil: every type.
    public var types: [String]?
    /// The resources of one person, as `Type/id`, by keyspace.
    public var record: [String: Set<String>]?
    /// An encounter, as `Encounter/id`: with the resources that refer to it.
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

  public struct Exported: Hashable, Sendable {
    public var keyspace: String
    public var revision: Revision
    public var count = 0
  }

  private let selection: Selection
  private let timeout: Interval
  private let write: ([UInt8]) throws -> Void
  private let onProgress: (Int) -> Void
  /// Is told the key of each row that is left out, because it does not hold the resource that the key names.
  public var onDamage: (Key) -> Void = { _ in }
  /// Returns another nation's keyspace, in which the call of a booking, task or finding may be.
  public var otherKeyspace: (Nation) -> Store? = { _ in nil }
  /// Is told each resource whose call could not be read, as `Type/id`. It is written as it is stored.
  public var onUnchecked: (String) -> Void = { _ in }

  /// - Parameters:
  ///   - write: given each resource with the end of its line.
  ///   - onProgress: told how many are written, after each page.
  public init(
    selection: Selection, timeout: Interval, write: @escaping ([UInt8]) throws -> Void,
    onProgress: @escaping (Int) -> Void = { _ in }
  ) {
    self.selection = selection
    self.timeout = timeout
    self.write = write
    self.onProgress = onProgress
  }

  /// Keys of one page: some hundred KB.
  private static var pageKeys: Int { 200 }

  /// - Parameter revision: zero: as it is now.
  public func export(_ store: Store, asOf revision: Revision) async throws -> Exported {
    var exported = Exported(keyspace: store.name, revision: revision)
    var silent: Set<Nation> = []
    if let record = selection.record, selection.encounter == nil {
      let wanted = (record[store.name] ?? []).filter { one in
        selection.types?.contains { one.hasPrefix("\($0)/") } ?? true
      }
      // A read of no keys would tell no revision.
      let keys = wanted.isEmpty ? [Key("r/")] : wanted.sorted().map { Key("r/\($0)") }
      let rows = try await store.get(keys, asOf: revision, options: ReadOptions(timeout: timeout))
      if revision == .zero { exported.revision = rows.revision }
      try await export(rows.value.compactMap(\.self), of: store, &silent, counting: &exported)
      return exported
    }
    let prefixes = selection.types.map { $0.sorted().map { "r/\($0)/" } } ?? ["r/"]
    for prefix in prefixes {
      // The first page of the first type says as of which revision all others are.
      let query = RangeQuery(range: KeyRange(prefix: Key(prefix)), revision: exported.revision, limit: Self.pageKeys)
      for try await page in store.pages(query, size: Self.pageKeys, options: ReadOptions(timeout: timeout)) {
        if exported.revision == .zero { exported.revision = page.revision }
        try await export(page.value.items, of: store, &silent, counting: &exported)
        onProgress(exported.count)
      }
    }
    return exported
  }

  private typealias Selected = (reference: String, bytes: [UInt8], json: JSONValue)

  /// - Parameter silent: the nations that have failed to answer, which are not waited for again.
  private func export(
    _ rows: [KeyValue], of store: Store, _ silent: inout Set<Nation>, counting exported: inout Exported
  ) async throws {
    let selected = try rows.compactMap { try select($0, in: exported.keyspace) }
    let (home, revision) = (Nation(store.name) ?? .england, exported.revision)
    var links = FetchedLinkRows(silent: silent)
    let standings = await links.standings(of: selected.map { ($0.json, home) }) { nation, keys in
      let source = nation == home ? store : otherKeyspace(nation)
      return try? await source?.get(
        keys, asOf: nation == home ? revision : .zero, options: ReadOptions(timeout: timeout)
      ).value
    }
    silent = links.silent.subtracting([home])
    for (resource, standing) in zip(selected, standings) {
      if standing == .unknown { onUnchecked(resource.reference) }
      // Line ends within a row would pass for other resources when the file is imported.
      var line = resource.bytes.contains(0x0A) ? resource.json.serialized() : resource.bytes
      if standing.isMisleading, let subject = standing.subject {
        line = resource.json.naming(patient: subject).serialized()
      }
      try write(line + [0x0A])
      exported.count += 1
    }
  }

  private func select(_ row: KeyValue, in keyspace: String) throws -> Selected? {
    let reference = String(decoding: row.key.bytes.dropFirst(2), as: UTF8.self)
    guard row.value?.isEncrypted != true else {
      throw EncounterError(.wrongIndexKeys, "the values are encrypted: export from 'EncounterStore.store(of:)'")
    }
    let bytes = row.value?.bytes ?? []
    guard let resource = try? JSONValue(parsing: bytes), let type = resource["resourceType"]?.string,
      let id = resource["id"]?.string, reference == "\(type)/\(id)"
    else {
      onDamage(row.key)
      return nil
    }
    return selection.holds(reference, in: keyspace, resource) ? (reference, bytes, resource) : nil
  }
}
