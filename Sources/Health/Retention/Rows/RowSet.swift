package import QuartetBase
package import QuartetEncounters
import QuartetJSON
import QuartetModel

/// Names a resource with its nation, because two nations may have imported the same id.
package struct ResourceAddress: Hashable, Comparable, Sendable, CustomStringConvertible {
  package let nation: Nation
  package let type: String
  package let id: ResourceID

  package init(_ type: String, _ id: ResourceID, in nation: Nation) {
    self.nation = nation
    self.type = type
    self.id = ResourceID(id.text, at: nation) ?? id
  }

  /// Reads the type and id at the end of a key.
  init?(endOf key: Key, in nation: Nation) {
    let parts: [String] = key.parts.suffix(2)
    guard parts.count == 2, let id = ResourceID(parts[1]) else { return nil }
    self.init(parts[0], id, in: nation)
  }

  var head: RowAddress { RowAddress(nation, Keys.head(type, id)) }
  var body: RowAddress { RowAddress(nation, Keys.body(type, id)) }
  /// True for a place or an attachment, which several patients' records can use.
  var isShareable: Bool { type == R4.Location.type || type == "Binary" }
  package var description: String { "\(type)/\(id)" }

  package static func < (left: Self, right: Self) -> Bool {
    (left.nation.rawValue, left.type, left.id) < (right.nation.rawValue, right.type, right.id)
  }
}

/// The current version of a stored resource.
struct CurrentResource: Sendable {
  let address: ResourceAddress
  let head: ResourceHead
  let json: JSONValue

  var changed: Instant { head.storedAt ?? head.at }
  var oldHeads: [RowAddress] { history(Keys.oldHead) }
  var oldBodies: [RowAddress] { history(Keys.oldBody) }

  /// Auxiliary rows that belong to this resource. Unlike index entries, they cannot be rebuilt from its content.
  var sideRows: [RowAddress] {
    let keys: [String: (ResourceID) -> Key] = [
      R4.Encounter.type: Keys.caller, R4.MedicationRequest.type: Keys.importedDispense,
    ]
    return keys[address.type].map { [RowAddress(address.nation, $0(address.id))] } ?? []
  }

  /// The resources that this resource's references and attachment URLs point to.
  var links: [ResourceAddress] {
    json.linkTargets.map { ResourceAddress($0.type, $0.id, in: $0.id.home ?? address.nation) }
  }

  func mentions(_ type: String) -> [ResourceAddress] { links.filter { $0.type == type } }

  private func history(_ key: (String, ResourceID, UInt64) -> Key) -> [RowAddress] {
    (1..<head.version).map { RowAddress(address.nation, key(address.type, address.id, $0)) }
  }
}

/// A request's record with its nation.
struct StoredRequest: Sendable {
  let nation: Nation
  var record: RequestRecord

  var row: RowAddress { RowAddress(nation, Keys.request(record.request)) }
  var writerRow: RowAddress { RowAddress(nation, Keys.firstWriter(of: record.request)) }
  var auditRow: RowAddress? { record.patient.map { RowAddress(nation, Keys.audit($0, record.at, record.request)) } }
  var written: [ResourceAddress] { record.writes.map { ResourceAddress($0.type, $0.id, in: nation) } }
  /// When the request was stored, by the cluster's clock if known. `record.at` is earlier for a paper form entered
  /// later.
  var time: Instant { record.clusterTime ?? record.at }
}

/// Decrypted rows of several nations, as they were read from the cluster or from a file.
struct RowSet: Equatable, Sendable {
  struct Row: Equatable, Sendable {
    var value: [UInt8]
    var revision: Revision = .zero
    /// The number of writes to the key. `stamp` describes the latest write, so it shows who created the row only if
    /// this is 1.
    var version: UInt64 = 0
    var stamp: Stamp?
  }

  /// A resource with a higher version number than this is treated as corrupt.
  private static let versionsMax: UInt64 = 100_000

  var rows: [RowAddress: Row] = [:]

  subscript(address: RowAddress) -> [UInt8]? {
    get { rows[address]?.value }
    set {
      guard let newValue else { return rows[address] = nil }
      rows[address, default: Row(value: [])].value = newValue
    }
  }

  var byteCount: Int { rows.reduce(0) { $0 + $1.key.key.bytes.count + $1.value.value.count } }

  mutating func add(_ other: RowSet) { rows.merge(other.rows) { _, new in new } }

  func only(_ addresses: [RowAddress]) -> RowSet { RowSet(rows: addresses.reduce(into: [:]) { $0[$1] = rows[$1] }) }

  func json(_ address: RowAddress) -> JSONValue? { self[address].flatMap { try? JSONValue(parsing: $0) } }

  func head(_ address: RowAddress) -> ResourceHead? { self[address].flatMap { ResourceHead($0) } }

  /// Returns nil if the resource is missing or corrupt.
  func resource(_ address: ResourceAddress) -> CurrentResource? {
    guard let head = head(address.head), head.version <= Self.versionsMax, let json = json(address.body),
      json["resourceType"]?.string == address.type
    else { return nil }
    return CurrentResource(address: address, head: head, json: json)
  }

  /// The resources whose version metadata (head row) is in this set. The Patients that are copied into an archive file
  /// are not among them, because only their JSON (body row) is copied.
  var addresses: [ResourceAddress] { addresses(under: "v/") }
  var resources: [CurrentResource] { addresses.compactMap(resource) }
  var patients: [ResourceAddress] { addresses(under: "r/\(R4.Patient.type)/") }

  /// The resources that any version of this set's resources points to.
  var linksOfAllVersions: [ResourceAddress] {
    resources.flatMap { resource in
      (resource.oldBodies.compactMap(json) + [resource.json]).flatMap {
        CurrentResource(address: resource.address, head: resource.head, json: $0).links
      }
    }
  }

  func request(_ address: RowAddress) -> StoredRequest? {
    guard let bytes = self[address], let id = Identifier(address.key.parts[1]),
      let record = RequestRecord(bytes, request: id, home: address.nation)
    else { return nil }
    return StoredRequest(nation: address.nation, record: record)
  }

  var requests: [StoredRequest] {
    rows.keys.filter { Keys.requests.contains($0.key) }.sorted { $0.key < $1.key }.compactMap(request)
  }

  /// The keys of the request records for all versions of the resource.
  func requestRows(of resource: CurrentResource) -> [RowAddress] {
    (resource.oldHeads.compactMap(head) + [resource.head]).map {
      RowAddress(resource.address.nation, Keys.request($0.request))
    }
  }

  /// The Locations that this set's requests wrote, except for requests about `calls`. Imported Locations are left out,
  /// because several patients may share one, such as a care home.
  func places(exceptOf calls: Set<ResourceID> = []) -> [ResourceAddress] {
    requests.filter { $0.record.operation != StoreResources.name && $0.record.encounter.map(calls.contains) != true }
      .flatMap(\.written).filter { $0.type == R4.Location.type }
  }

  private func addresses(under prefix: String) -> [ResourceAddress] {
    let range: KeyRange = KeyRange(prefix: Key(prefix))
    return rows.keys.filter { range.contains($0.key) }.compactMap { ResourceAddress(endOf: $0.key, in: $0.nation) }
      .sorted()
  }
}
