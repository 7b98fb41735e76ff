import QuartetBase
import QuartetEncounters
import QuartetJSON

extension RetentionJob {
  /// Stores a version of the Patient with or without the tag of an unfinished erasure, and logs that. Does nothing if
  /// the Patient is gone, or already in that state.
  func setErasureMark(_ isMarked: Bool, on address: ResourceAddress, reason: String) async throws {
    let rows: RowSet = try await cluster.read(resources: [address])
    guard let current = rows.resource(address), var patient = R4.Patient(json: current.json),
      patient.isBeingErased != isMarked
    else { return }
    patient.isBeingErased = isMarked
    let operation: String = isMarked ? RetentionOperation.beginErasure : RetentionOperation.abandonErasure
    var entry: StoredRequest = try await cluster.logEntry(operation, id: .random(), about: address, reason: reason)
    entry.record.writes = [VersionedID(type: address.type, id: address.id, version: current.head.version + 1)]
    let edits: ResourceEdits = ResourceEdits(rows: rows, secrets: cluster.secrets)
    do {
      try await apply([entry.creation + edits.retagging(current, as: patient.json, by: entry.record)])
    } catch is ConcurrentChangeError {
      throw EncounterError(.conflict, "somebody has just changed the patient's record")
    }
  }
}

extension RetentionClient {
  /// Returns an access log entry about an erasure. It is filed under `everybody`, because the patient's log is erased.
  func logEntry(_ operation: String, id: Identifier, about patient: ResourceAddress, reason: String) async throws
    -> StoredRequest
  {
    var record: RequestRecord = RequestRecord(operation, id: id, by: agent, at: try await now())
    record.patient = ResourceID(Access.everybody)
    record.result = ["patient": .string("\(patient)"), "reason": .string(reason)]
    return StoredRequest(nation: patient.nation, record: record)
  }

  /// Stops an unfinished erasure, and removes its tag from the patient. What it has already erased stays erased.
  package func abandonErasure(of patient: ResourceAddress, reason: String, holds: LegalHoldStore) async throws {
    try await holds.requireAdministrator(to: "abandon an erasure")
    guard
      try await store.within(timeout).read(R4.Patient.self, patient.id, includingHidden: true).resource.isBeingErased
    else {
      throw EncounterError(
        .conflict, "this record has no unfinished erasure: 'quartet encounters check' names those that do")
    }
    try await RetentionJob.run(in: self) { try await $0.setErasureMark(false, on: patient, reason: reason) }
  }
}
