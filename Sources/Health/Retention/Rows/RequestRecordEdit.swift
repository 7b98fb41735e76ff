import QuartetBase
import QuartetEncounters
import QuartetJSON

/// Updates a request record and its access log entry when resources are archived, recalled or erased. One request, such
/// as an import, may have written to several calls, so the record is edited rather than simply deleted.
struct RequestRecordEdit: Sendable {
  enum Kind: Sendable {
    case archive
    /// - Parameter writer: the name of the authenticated caller that first wrote the record, or empty if unknown.
    case recall(writer: [UInt8])
    /// - Parameter patient: the patient in whose access log the entry appears afterwards.
    case erase(patient: ResourceID?)
  }

  /// The resource types that can be created without an existing call.
  ///
  /// Archiving removes the request record that stops a retry from running twice. A request that created one of these
  /// types therefore leaves a tombstone, which rejects the retry, unless its operation is in `openings`. Most other
  /// requests need none: they act on a call, and fail when they find that it is archived.
  private static let independentTypes: Set<String> = [R4.Encounter.type, R4.Slot.type]
  /// The operations that open a call. When archived, their requests need no tombstone to reject a retry: the retry
  /// derives the same Encounter id, and finds the stub that archiving left under that id. Omitting the tombstone
  /// matters, because it would add a sixth to the space that each archived call takes in the cluster.
  private static let openings: Set<String> = [OpenEncounter.name, ReopenEncounter.name, TakeCall.name]

  let kind: Kind
  /// The record as the job has read it.
  let request: StoredRequest
  /// The resources that are being archived, recalled or erased.
  let resources: Set<ResourceAddress>
  /// True if the record is in another patient's access log. It is then kept even if none of its writes remain.
  var isInOtherLog: Bool = false

  var rows: [RowAddress] {
    var rows: [RowAddress?] = [request.row, request.auditRow]
    switch kind {
    case .archive: if request.record.isRecalled { rows.append(request.writerRow) }
    case .recall: rows.append(request.writerRow)
    case .erase(let patient):
      var moved: StoredRequest = request
      moved.record.patient = patient
      rows += [request.writerRow, moved.auditRow]
    }
    return rows.compactMap(\.self)
  }

  func apply(to set: inout RowSet) {
    var current: StoredRequest? = set.request(request.row)
    if current?.record.operation == RetentionOperation.tombstone { current = nil }
    switch (kind, current) {
    case (.recall(let writer), _): recall(into: current, writer: writer, &set)
    case (.archive, let current?): archive(current, &set)
    case (.erase(let patient), let current?): erase(current, leaving: patient, &set)
    case (_, nil): break
    }
  }

  private func isMoved(_ write: VersionedID) -> Bool {
    resources.contains(ResourceAddress(write.type, write.id, in: request.nation))
  }

  private func archive(_ current: StoredRequest, _ set: inout RowSet) {
    var record: RequestRecord = current.record
    record.writes.removeAll(where: isMoved)
    guard record.writes.isEmpty, !isInOtherLog else { return set[request.row] = record.bytes }
    let isRepeatable: Bool = current.record.writes.contains {
      $0.version == 1 && Self.independentTypes.contains($0.type)
    }
    remove(
      from: &set,
      leavingTombstone: isRepeatable && !Self.openings.contains(record.operation) || mayWriteBesideStub(record))
  }

  /// Returns true if the request sent resources that an archived call may still accept, such as an active problem.
  private func mayWriteBesideStub(_ record: RequestRecord) -> Bool {
    guard [SaveResources.name, StoreResources.name].contains(record.operation) else { return false }
    let sent: [VersionedID] = Written(recorded: record.result, home: request.nation)?.resources ?? []
    return sent.contains { !ArchivableResources.alwaysArchivedTypes.contains($0.type) }
  }

  private func recall(into current: StoredRequest?, writer: [UInt8], _ set: inout RowSet) {
    var record: RequestRecord = current?.record ?? request.record
    let known: [VersionedID] = current?.record.writes ?? []
    let added: [VersionedID] = request.record.writes.filter { isMoved($0) && !known.contains($0) }
    guard !added.isEmpty || current == nil && request.record.writes.isEmpty else { return }
    record.writes = (known + added).sorted { ($0.type, $0.id) < ($1.type, $1.id) }
    if current == nil {
      record.isRecalled = true
      set[request.writerRow] = writer
      if let line = request.auditRow { set[line] = [] }
    }
    set[request.row] = record.bytes
  }

  private func erase(_ current: StoredRequest, leaving patient: ResourceID?, _ set: inout RowSet) {
    var changed: StoredRequest = current
    changed.record.writes.removeAll(where: isMoved)
    guard !changed.record.writes.isEmpty || isInOtherLog else {
      return remove(from: &set, leavingTombstone: current.record.operation != Access.operation)
    }
    changed.record.result = withoutErasedIDs(changed.record.result)
    if changed.record.patient != patient {
      changed.record.patient = patient
      changed.record.warnings = []
      if let line = request.auditRow { set[line] = nil }
      if let line = changed.auditRow { set[line] = [] }
    }
    if changed.record != current.record { set[request.row] = changed.record.bytes }
  }

  /// Removes erased resources from a stored result. An import's result lists the resources of many patients, and an
  /// imported id may be a patient number.
  private func withoutErasedIDs(_ result: JSONValue) -> JSONValue {
    guard let written = Written(recorded: result, home: request.nation) else { return result }
    return Written(written.resources.filter { !isMoved($0) }).recorded
  }

  private func remove(from set: inout RowSet, leavingTombstone: Bool) {
    for row in rows { set[row] = nil }
    if leavingTombstone { set[request.row] = request.tombstone }
  }
}

extension RequestRecord {
  init(_ operation: String, id: Identifier, by agent: Agent, at time: Instant) {
    self.init(
      request: id, operation: operation, arguments: .zero, result: .null, writes: [], agent: agent, correlation: .zero,
      at: time, patient: nil, encounter: nil)
    clusterTime = time
  }
}

extension StoredRequest {
  var tombstone: [UInt8] {
    let nobody: Agent = Agent(user: "", role: "", organisation: "", software: "")
    return RequestRecord(RetentionOperation.tombstone, id: record.request, by: nobody, at: time).bytes
  }

  var creation: [RowEdit] { [.set(row, record.bytes)] + (auditRow.map { [.set($0, [])] } ?? []) }
}
