package import QuartetBase
import QuartetClient
import QuartetJSON
package import QuartetModel

/// An operation that was carried out after the point of a restore.
package struct UndoneOperation {
  /// Something that an operation has set in motion outside the store, or that somebody waits for.
  package enum Effect: String, CaseIterable {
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
  }

  /// The name of an operation whose record does not open.
  package static let unreadableName = "unreadable"
  private static let unitPrefix = "u/"
  private static let slotClaimPrefix = "un/slot/"
  private static let messagePrefix = "r/\(R4.Communication.type)/"

  package let request: Identifier
  package let name: String
  package let agent: Agent
  package let at: WallTime
  package let effects: [Effect]
  /// The units that it has sent, as SERVICE/CALLSIGN.
  package let units: [String]
  /// The patient, the encounter and what it has written, as Type/id.
  package let resources: [String]
  /// The units that were on its task before or after it.
  package let unitsOnTask: [String]
  /// Says what it has changed, such as `C3 to C1`, and why.
  package let change: String
  /// The resources that ``UndoneDetails`` describes, as Type/id. The main one comes first.
  package let subjects: [String]
  /// The patient whom it has erased, as Type/id.
  package let erased: String?
  /// The row that takes the place of its record, so that a repeat is refused.
  /// It is nil if a repeat does no harm.
  package let marker: (key: Key, value: Value)?

  /// Returns nil unless the rows of this one revision hold a request's new record.
  ///
  /// - Parameter rows: their values are opened, or stand in for those that do not open.
  package init?(_ rows: [StateRow], in nation: Nation) {
    guard case .request(let text)? = OperationTrace(rows), let id = Identifier(text) else { return nil }
    guard let row = rows.first(where: { $0.key == Keys.request(id) }) else { return nil }
    let isUnreadable = RowCipher.Fault(standIn: row.value?.bytes) != nil
    let stored = RequestRecord(row.value?.bytes ?? [], request: id, home: nation)
    guard let record = isUnreadable ? Self.unreadable(id, row) : stored else { return nil }
    // Nobody has acted on a read, or on a move into or out of the archive.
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
      // An import derives its ids from its files, so it could never store them again if they
      // were refused.
      marker = nil
    } else {
      let found = Set(Self.effects(of: record.operation, rows: rows) + changes.flatMap(\.effects))
      effects = Effect.allCases.filter(found.contains)
      marker = (row.key, Value(Self.marked(record, id: id, undoneAt: row.revision).bytes))
    }
  }

  /// The keys of its rows still tell of units, bookings and messages.
  private static func unreadable(_ id: Identifier, _ row: StateRow) -> RequestRecord {
    RequestRecord(
      request: id, operation: unreadableName, arguments: .zero, result: .null, writes: [],
      agent: Agent(user: "", role: "", organisation: "", software: ""), correlation: .zero,
      at: row.stamp.flatMap { Instant(milliseconds: $0.time.milliseconds) } ?? SharedRow.epoch, patient: nil,
      encounter: nil)
  }

  /// Returns the effects that the changes of resources do not show.
  private static func effects(of operation: String, rows: [StateRow]) -> [Effect] {
    var effects: [Effect] = []
    if operation == RequestAmbulance.name { effects.append(.ambulanceRequest) }
    if operation == IssuePrescription.name { effects.append(.prescription) }
    if operation == RecordDispense.name { effects.append(.dispense) }
    if !newKeys(in: rows, under: unitPrefix).isEmpty { effects.append(.unit) }
    if !newKeys(in: rows, under: slotClaimPrefix).isEmpty { effects.append(.booking) }
    if !newKeys(in: rows, under: messagePrefix).isEmpty { effects.append(.message) }
    return effects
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

  /// Returns the record that says that the request is undone.
  private static func marked(
    _ record: RequestRecord, id: Identifier, undoneAt revision: Revision
  ) -> RequestRecord {
    let isMarkedAlready = record.undone != nil
    if isMarkedAlready { return record }

    // Older programs find another operation under the id, and refuse a repeat with these words.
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

extension EncounterStore {
  /// Returns the refusal of a request that a restore has undone in any nation that answers.
  ///
  /// A program that looks up a task before it repeats a request would otherwise learn only that the task is missing.
  package func undoneRefusal(of request: Identifier, timeout: Interval) async -> EncounterError? {
    for nation in Nation.allCases {
      let options = ReadOptions(timeout: timeout / 4)
      guard let row = try? await store(of: nation).get(Keys.request(request), options: options).value else { continue }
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
        + "It does not run again: find out what came of it before you send it under a new id")
  }
}
