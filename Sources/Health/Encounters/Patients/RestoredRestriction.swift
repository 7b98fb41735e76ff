package import QuartetBase
import QuartetJSON
package import QuartetModel

/// Restricts a patient in a restored state, because the restore has undone their restriction or erasure.
///
/// It works on rows, without a cluster, so that no server can show the record in between.
package struct RestoredRestriction {
  package static let operation: String = "restrictAfterRestore"

  private let id: ResourceID
  private let cipher: RowCipher

  package init(of id: ResourceID, in nation: Nation, keys: IndexKeys) {
    self.id = id
    cipher = RowCipher(keys, of: nation)
  }

  /// Returns the patient whose current version this decrypted row is, if that version is restricted.
  package static func patient(restrictedBy row: StateRow) -> ResourceID? {
    guard row.key.bytes.starts(with: "r/\(R4.Patient.type)/".utf8), let bytes = row.value?.bytes,
      let json = try? JSONValue(parsing: bytes), R4.Patient(json: json)?.alerts.contains(.restricted) == true
    else { return nil }
    return row.key.lastPart.flatMap { ResourceID($0) }
  }

  /// Returns the rows of a new, restricted version. There are none if the record is restricted already, or is missing or
  /// corrupt. A corrupt record counts as restricted.
  /// - Parameter stored: reads a row of the restored state.
  package func rows(at time: WallTime, stored: (Key) throws -> Value?) rethrows -> [(key: Key, value: Value)] {
    let type: String = R4.Patient.type
    let (headKey, bodyKey): (Key, Key) = (Keys.head(type, id), Keys.body(type, id))
    guard let storedHead = try stored(headKey), let storedBody = try stored(bodyKey) else { return [] }
    let (oldHead, oldBody): ([UInt8], [UInt8]) = (plain(storedHead, headKey), plain(storedBody, bodyKey))
    let label: JSONValue = [
      "system": "http://terminology.hl7.org/CodeSystem/v3-Confidentiality", "code": "R",
    ]
    guard let head = ResourceHead(oldHead), let json = try? JSONValue(parsing: oldBody),
      var patient = R4.Patient(json: json), let at = Instant(milliseconds: time.milliseconds),
      let restricted = R4.Patient(json: ["resourceType": .string(type), "meta": ["security": [label]]]),
      !patient.takeAlerts(from: restricted).isEmpty
    else { return [] }

    let body: [UInt8] = patient.json.serialized()
    var record: RequestRecord = RequestRecord(
      request: .random(), operation: Self.operation, arguments: .zero, result: .null,
      writes: [VersionedID(type: type, id: id, version: head.version + 1)],
      agent: Agent(user: "", role: "", organisation: "", software: "quartet restore"), correlation: .zero, at: at,
      patient: id, encounter: nil)
    record.clusterTime = at
    let rows: [(Key, [UInt8])] = [
      (Keys.request(record.request), record.bytes), (Keys.audit(id, at, record.request), []),
      (Keys.oldHead(type, id, head.version), oldHead), (Keys.oldBody(type, id, head.version), oldBody),
      (headKey, head.next(body: body, by: record).bytes), (bodyKey, body),
    ]
    return rows.map { ($0, cipher.stored($1, at: $0, like: storedBody)) }
  }

  private func plain(_ value: Value, _ key: Key) -> [UInt8] {
    value.isEncrypted ? cipher.opened(value, at: key).bytes : value.bytes
  }
}
