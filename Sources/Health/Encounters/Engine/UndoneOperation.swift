package import QuartetBase
import QuartetClient
import QuartetJSON
package import QuartetModel

/// An operation that a restore from backup undoes, because it ran after the recovery point.
package struct UndoneOperation {
  /// A real-world consequence of an operation, which somebody may have acted on or be waiting for.
  package enum RealWorldEffect: String, CaseIterable {
    case ambulanceRequest = "ambulance request"
    case unit
    case prescription
    case dispense
    case booking
    case message
    case call
    case triage
    case callbackRequest = "callback request"
    case upgrade
    case downgrade
    case cancellation
    case newPlace = "new place"
    case handOver = "hand-over"
    case unitWithdrawn = "unit withdrawn"
    case completion
    case restriction
    case death
  }

  /// The name shown for an operation whose request record cannot be decrypted.
  package static let unreadableName = "unreadable"
  private static let unitPrefix = "u/"
  /// The effects that a new row under each prefix shows. ``UndoneChange`` finds the other effects.
  private static let effectsOfNewRows: [(prefix: String, effect: RealWorldEffect)] = [
    ("r/\(R4.ServiceRequest.type)/", .ambulanceRequest), ("r/\(R4.MedicationRequest.type)/", .prescription),
    ("r/\(R4.MedicationDispense.type)/", .dispense), ("r/\(R4.Communication.type)/", .message),
    (unitPrefix, .unit), ("un/slot/", .booking),
  ]

  package let request: Identifier
  package let name: String
  package let agent: Agent
  package let at: WallTime
  package let effects: [RealWorldEffect]
  /// The units that the operation dispatched, as SERVICE/CALLSIGN.
  package let units: [String]
  /// The patient, the encounter and the resources that the operation wrote, as Type/id.
  package let resources: [String]
  /// The units that were on the task before or after the operation.
  package let unitsOnTask: [String]
  /// A description of the change, such as `C3 to C1`, with its reason.
  package let change: String
  /// The resources that ``UndoneOperationDetails`` describes, as Type/id. The main one comes first.
  package let subjects: [String]
  /// The patient whom the operation erased, if any, as Type/id.
  package let erased: String?
  /// The row to store instead of the request record, so that a retry is refused. Nil if a retry is harmless.
  package let marker: (key: Key, value: Value)?

  /// Returns whether the decrypted rows of one revision are new entries of the access log.
  package static func areAccesses(_ rows: [StateRow], in nation: Nation) -> Bool {
    guard case .request(let text)? = LibraryWriteKind(rows), let id = Identifier(text),
      let bytes = rows.first(where: { $0.key == Keys.request(id) })?.value?.bytes
    else { return false }
    return RequestRecord(bytes, request: id, home: nation)?.operation == Access.operation
      && rows.allSatisfy { Keys.requests.contains($0.key) || $0.key.bytes.starts(with: "ix/au/".utf8) }
  }

  /// Derives the operation from the rows of one revision. Returns nil unless they include a new request record.
  /// - Parameter rows: decrypted rows, with placeholders for values that could not be decrypted.
  package init?(_ rows: [StateRow], in nation: Nation) {
    guard case .request(let text)? = LibraryWriteKind(rows), let id = Identifier(text) else { return nil }
    guard let row = rows.first(where: { $0.key == Keys.request(id) }) else { return nil }
    let isUnreadable = RowCipher.Fault(standIn: row.value?.bytes) != nil
    let stored = RequestRecord(row.value?.bytes ?? [], request: id, home: nation)
    guard let record = isUnreadable ? Self.unreadable(id, row) : stored else { return nil }
    // Ignore access log entries and moves into or out of the archive, because nobody needs to act when those are
    // undone.
    let unseen = [Access.operation, RetentionOperation.archive, RetentionOperation.tombstone]
    guard !unseen.contains(record.operation), !record.isRecalled else {
      return nil
    }

    request = id
    name = record.operation
    agent = record.agent
    at = WallTime(milliseconds: (record.clusterTime ?? record.at).milliseconds)
    units = Self.newKeys(in: rows, under: Self.unitPrefix)
    erased =
      record.operation == RetentionOperation.erase
      ? record.result["patient"]?.string?.shortened(to: TextLimit.name) : nil
    resources = erased.map { [$0] } ?? Self.resources(of: record)

    let isImport = record.operation == StoreResources.name
    let changes = isImport ? [] : Self.mainFirst(UndoneChange.all(in: rows, of: nation))
    let main = changes.first
    unitsOnTask = main?.units ?? []
    change = ((main?.words ?? []) + [main?.reason].compactMap(\.self)).joined(separator: "; ")
    subjects = Self.subjects(changes, record)

    if isImport {
      effects = []
      // Let imports be retried. An import derives its request ids from its files, so refusing those ids would make the
      // files impossible to import again.
      marker = nil
    } else {
      let patients = UndoneChange.all(in: rows, of: nation, types: [R4.Patient.type])
      let created = Self.effectsOfNewRows.filter { !Self.newKeys(in: rows, under: $0.prefix).isEmpty }
      let found = Set(created.map(\.effect) + (changes + patients).flatMap(\.effects))
      effects = RealWorldEffect.allCases.filter(found.contains)
      marker = (row.key, Value(Self.marked(record, id: id, undoneAt: row.revision).bytes))
    }
  }

  /// Returns a placeholder for a record that cannot be decrypted. The operation is still reported, because its row keys
  /// reveal the units, bookings and messages involved.
  private static func unreadable(_ id: Identifier, _ row: StateRow) -> RequestRecord {
    RequestRecord(
      request: id, operation: unreadableName, arguments: .zero, result: .null, writes: [],
      agent: Agent(user: "", role: "", organisation: "", software: ""), correlation: .zero,
      at: row.stamp.flatMap { Instant(milliseconds: $0.time.milliseconds) } ?? SharedRow.epoch, patient: nil,
      encounter: nil)
  }

  /// Puts the most urgent task first, and the call last.
  private static func mainFirst(_ changes: [UndoneChange]) -> [UndoneChange] {
    func order(_ change: UndoneChange) -> (Int, Int) {
      (change.type == R4.Encounter.type ? 1 : 0, change.rank ?? .max)
    }
    return changes.sorted { order($0) < order($1) }
  }

  private static func subjects(_ changes: [UndoneChange], _ record: RequestRecord) -> [String] {
    var subjects = changes.map { "\($0.type)/\($0.id)" }
    if record.operation == RecordDispense.Supply.name { subjects += record.writes.map(\.reference) }
    if let encounter = record.encounter, !changes.contains(where: { $0.id == encounter }) {
      subjects.append("\(R4.Encounter.type)/\(encounter)")
    }
    if let patient = record.patient { subjects.append("\(R4.Patient.type)/\(patient)") }
    return subjects
  }

  /// Returns the keys that the rows have created under the prefix, without the prefix.
  private static func newKeys(in rows: [StateRow], under prefix: String) -> [String] {
    let created = rows.filter { $0.version == 1 && $0.key.bytes.starts(with: prefix.utf8) }
    return created.map { String(decoding: $0.key.bytes.dropFirst(prefix.utf8.count), as: UTF8.self) }
  }

  private static func resources(of record: RequestRecord) -> [String] {
    var subjects: [String] = []
    if let patient = record.patient { subjects.append("\(R4.Patient.type)/\(patient)") }
    if let encounter = record.encounter { subjects.append("\(R4.Encounter.type)/\(encounter)") }

    let written = record.writes.map { "\($0.type)/\($0.id)" }
    return subjects + written.filter { !subjects.contains($0) }
  }

  /// Returns a replacement for a request record, which marks the request as undone by a restore so that a retry is
  /// refused.
  private static func marked(
    _ record: RequestRecord, id: Identifier, undoneAt revision: Revision
  ) -> RequestRecord {
    let isMarkedAlready = record.undone != nil
    if isMarkedAlready { return record }

    // Also change the operation's name, because older clients ignore the `undone` field. When such a client retries the
    // request, it finds a different name in the record, and fails with a `request-reused` error that quotes this text.
    let operation = "\(record.operation), undone by a restore"
    var marked = RequestRecord(
      request: id, operation: operation, arguments: .zero, result: .null, writes: [],
      agent: record.agent, correlation: record.correlation, at: record.at, patient: nil,
      encounter: nil)
    marked.clusterTime = record.clusterTime ?? record.at
    marked.undone = revision.rawValue
    return marked
  }
}

extension StoreContext {
  /// Returns an `undone` error if any reachable nation records that a restore has undone this request.
  ///
  /// A client that looks up a task before retrying a request would otherwise only see that the task is missing.
  package func undoneRefusal(of request: Identifier) async -> EncounterError? {
    for nation in Nation.allCases {
      let options = ReadOptions(timeout: timeout / 4)
      guard
        let row = await unlessFailed({ try await store(of: nation).get(Keys.request(request), options: options).value })
      else { continue }
      let record = RequestRecord(row.value?.bytes ?? [], request: request, home: nation)
      if let revision = record?.undone { return .undone(at: revision) }
    }
    return nil
  }
}

extension EncounterError {
  static func undone(at revision: UInt64) -> EncounterError {
    EncounterError(
      .undone,
      "the request was carried out at revision \(revision), and a restore has undone it. "
        + "It will not run again under this request id. "
        + "Check whether anyone acted on it before you resend it with a new id")
  }
}
