package import QuartetBase
import QuartetJSON
package import QuartetModel

/// The patient records in the states that a restore has written.
///
/// It restricts records by their rows, without a cluster, so that no server can show them in between.
package struct RestoredPatients {
  package static let operation: String = "restrictAfterRestore"

  private let keys: IndexKeys
  private let now: Instant
  private let stored: (Nation, KeyRange) throws -> [KeyValue]

  package init(keys: IndexKeys, at now: Instant, stored: @escaping (Nation, KeyRange) throws -> [KeyValue]) {
    self.keys = keys
    self.now = now
    self.stored = stored
  }

  /// Returns the patient whose current version this decrypted row is.
  package static func version(in row: StateRow, of nation: Nation) -> (id: ResourceID, patient: R4.Patient)? {
    guard row.key.bytes.starts(with: "r/\(R4.Patient.type)/".utf8), let bytes = row.value?.bytes,
      let json = try? JSONValue(parsing: bytes), let patient = R4.Patient(json: json),
      let id = row.key.lastPart.flatMap({ ResourceID($0, at: nation) })
    else { return nil }
    return (id, patient)
  }

  package func contains(_ id: ResourceID) throws -> Bool { try value(Keys.body(R4.Patient.type, id), of: id) != nil }

  /// Returns the records that are related to a later version of a patient, but not to the restored one. A protection of
  /// the restored record does not cover them.
  package func recordsRelated(onlyTo later: R4.Patient, of id: ResourceID) throws -> Set<ResourceID> {
    try records(relatedTo: later).subtracting(try patient(id).map(records(relatedTo:)) ?? []).subtracting([id])
  }

  private func records(relatedTo patient: R4.Patient) throws -> Set<ResourceID> {
    let search: RelationSearch = RelationSearch(patient, keys, at: now)
    var rows: [Nation: [KeyRange: [KeyValue]]] = [:]
    var found: Set<ResourceID> = []
    for nation in Nation.allCases {
      for range in search.ranges {
        rows[nation, default: [:]][range] = try stored(nation, range).map { row in
          var row = row
          row.value = row.value.map { Value(plain($0, row.key, in: nation)) }
          return row
        }
      }
      let holders: [KeyValue] = search.numberRanges.flatMap { rows[nation]?[$0] ?? [] }
      found.formUnion(holders.compactMap { $0.key.lastPart.flatMap { ResourceID($0, at: nation) } })
    }
    let identity: PersonIdentity = PersonIdentity(patient: patient.json, at: now)
    return try found.union(search.alike(in: rows)).filter { id in
      try self.patient(id).map { !identity.hasDifferentVerifiedNumber(from: PersonIdentity(patient: $0.json)) } ?? false
    }
  }

  /// Returns the rows of a new, restricted version. There are none if the record is restricted already, or is missing or
  /// corrupt. A corrupt record counts as restricted.
  package func rows(restricting id: ResourceID) throws -> [(key: Key, value: Value)] {
    let type: String = R4.Patient.type
    let (headKey, bodyKey): (Key, Key) = (Keys.head(type, id), Keys.body(type, id))
    guard let nation = id.home, let storedHead = try value(headKey, of: id), let storedBody = try value(bodyKey, of: id)
    else { return [] }
    let oldHead: [UInt8] = plain(storedHead, headKey, in: nation)
    let oldBody: [UInt8] = plain(storedBody, bodyKey, in: nation)
    let label: JSONValue = [
      "system": "http://terminology.hl7.org/CodeSystem/v3-Confidentiality", "code": "R",
    ]
    guard let head = ResourceHead(oldHead), let json = try? JSONValue(parsing: oldBody),
      var patient = R4.Patient(json: json),
      let restricted = R4.Patient(json: ["resourceType": .string(type), "meta": ["security": [label]]]),
      !patient.takeAlerts(from: restricted).isEmpty
    else { return [] }

    let body: [UInt8] = patient.json.serialized()
    var record: RequestRecord = RequestRecord(
      request: .random(), operation: Self.operation, arguments: .zero, result: .null,
      writes: [VersionedID(type: type, id: id, version: head.version + 1)],
      agent: Agent(user: "", role: "", organisation: "", software: "quartet restore"), correlation: .zero, at: now,
      patient: id, encounter: nil)
    record.clusterTime = now
    let rows: [(Key, [UInt8])] = [
      (Keys.request(record.request), record.bytes), (Keys.audit(id, now, record.request), []),
      (Keys.oldHead(type, id, head.version), oldHead), (Keys.oldBody(type, id, head.version), oldBody),
      (headKey, head.next(body: body, by: record).bytes), (bodyKey, body),
    ]
    let cipher: RowCipher = RowCipher(keys, of: nation)
    return rows.map { ($0, cipher.stored($1, at: $0, like: storedBody)) }
  }

  private func patient(_ id: ResourceID) throws -> R4.Patient? {
    let key: Key = Keys.body(R4.Patient.type, id)
    guard let nation = id.home, let body = try value(key, of: id),
      let json = try? JSONValue(parsing: plain(body, key, in: nation))
    else { return nil }
    return R4.Patient(json: json)
  }

  private func value(_ key: Key, of id: ResourceID) throws -> Value? {
    try id.home.flatMap { try stored($0, KeyRange(only: key)).first?.value }
  }

  private func plain(_ value: Value, _ key: Key, in nation: Nation) -> [UInt8] {
    value.isEncrypted ? RowCipher(keys, of: nation).opened(value, at: key).bytes : value.bytes
  }
}
