package import QuartetBase
import QuartetClient
package import QuartetEncounters
import QuartetJSON
import QuartetModel

/// Forbids erasing a record, and any record that is merged with it or related to it.
package struct LegalHold: Sendable {
  package let patient: ResourceAddress
  /// The legal case that requires the hold. A record may have holds for several cases.
  package let reason: String
  package let user: String
  package let time: Instant

  package init(_ patient: ResourceAddress, reason: String, user: String, time: Instant) {
    self.patient = patient
    self.reason = reason
    self.user = user
    self.time = time
  }

  fileprivate init(_ row: KeyValue) throws {
    guard let patient = LegalHoldStore.patient(heldBy: row.key), let json = row.json,
      let reason = json["reason"]?.string, let time = Instant(json["at"]?.string ?? "")
    else { throw EncounterError(.damaged, "a legal hold under '\(LegalHoldStore.prefix)' in 'system' cannot be read") }
    self.init(
      patient, reason: reason, user: json["user"]?.string ?? "", time: time)
  }

  fileprivate var key: Key { Key(LegalHoldStore.prefix(of: patient) + "\(Digest(of: Array(reason.utf8)))".prefix(16)) }
}

/// Reads and writes legal holds. They are stored in the `system` keyspace, where no service may write.
package struct LegalHoldStore: Sendable {
  fileprivate static let prefix: String = "retention/holds/"

  private let system: any KeyValueStore
  private let timeout: Interval

  package init(system: any KeyValueStore, timeout: Interval) {
    self.system = system
    self.timeout = timeout
  }

  fileprivate static func prefix(of patient: ResourceAddress) -> String { "\(prefix)\(patient.nation)/\(patient.id)/" }

  /// Returns the patient in a legal hold's key, or nil if the key is not that of a hold.
  package static func patient(heldBy key: Key) -> ResourceAddress? {
    let parts: [String] = key.parts
    guard key.bytes.starts(with: prefix.utf8), parts.count == 5, let nation = Nation(parts[2]) else { return nil }
    return ResourceID(parts[3]).map { ResourceAddress(R4.Patient.type, $0, in: nation) }
  }

  /// The keys of all holds.
  package static var range: KeyRange { KeyRange(prefix: Key(prefix)) }

  /// Returns the key of the same hold on another record.
  package static func key(of hold: Key, on patient: ResourceAddress) -> Key {
    Key(prefix(of: patient) + (hold.parts.last ?? ""))
  }

  /// - Parameter records: nil for everybody's holds.
  package func list(of records: [ResourceAddress]?) async throws -> [LegalHold] {
    var holds: [LegalHold] = []
    for prefix in records?.map(Self.prefix(of:)) ?? [Self.prefix] { holds += try await list(under: prefix, in: system) }
    return holds
  }

  private func list(under prefix: String, in system: some KeyValueStore) async throws -> [LegalHold] {
    var holds: [LegalHold] = []
    for try await page in system.pages(
      RangeQuery(range: KeyRange(prefix: Key(prefix))), options: ReadOptions(timeout: timeout))
    {
      holds += try page.value.items.map(LegalHold.init)
    }
    return holds
  }

  package func place(_ hold: LegalHold) async throws {
    let json: JSONValue = ["reason": .string(hold.reason), "user": .string(hold.user), "at": .string("\(hold.time)")]
    try await system.put(hold.key, json.serialized(), options: WriteOptions(timeout: timeout))
  }

  package func release(_ hold: LegalHold) async throws {
    try await system.delete(hold.key, options: WriteOptions(timeout: timeout))
  }

  /// Throws unless the caller is an administrator. An erasure checks this first, because it rewrites archive files
  /// directly, outside the nodes' permission checks.
  func requireAdministrator(to action: String) async throws {
    try await system.requireAdministrator(to: action, timeout: timeout)
  }
}

extension RetentionClient {
  /// Returns this patient record and all the records merged with it.
  package func records(of patient: ResourceAddress) async throws -> [ResourceAddress] {
    _ = try await store.within(timeout).read(R4.Patient.self, patient.id, includingHidden: true)
    return try await store.allowingEachRead(timeout).mergedRecord(of: patient.id).resources.map(\.address).filter {
      $0.type == R4.Patient.type
    }
  }

  /// Returns the records that searches for this patient cover, including the patient's own.
  package func relatedRecords(of patient: ResourceAddress) async throws -> Set<ResourceAddress> {
    let ids: [ResourceID] = try await store.allowingEachRead(timeout).searchScope(of: patient.id).records
    return Set([patient] + ids.map { ResourceAddress(R4.Patient.type, $0, in: $0.home ?? patient.nation) })
  }

  /// Returns the holds that forbid erasing `records`, which are merged with each other.
  ///
  /// The relation between records is not symmetric. For example, a patient's searches cover the nameless record that
  /// was created with one of their calls, but not the other way round. So this also searches from each held record.
  package func holds(covering records: [ResourceAddress], in holds: LegalHoldStore) async throws -> [LegalHold] {
    let all: [LegalHold] = try await holds.list(of: nil)
    guard !all.isEmpty, let first = records.first else { return [] }
    var related: Set<ResourceAddress> = try await relatedRecords(of: first).union(records)
    for held in Set(all.map(\.patient)).subtracting(related) {
      if try await !relatedRecords(of: held).isDisjoint(with: records) { related.insert(held) }
    }
    return all.filter { related.contains($0.patient) }
  }
}
