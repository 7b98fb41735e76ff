package import QuartetBase
import QuartetJSON
package import QuartetModel

/// An operation that was carried out after the point of a restore.
package struct UndoneOperation {
  /// What an operation has set in motion outside the store.
  package enum Effect: String, CaseIterable {
    case ambulanceRequest = "ambulance request"
    case unit
    case prescription
    case dispense
    case booking
    case message
  }

  package let request: Identifier
  package let name: String
  package let agent: Agent
  package let at: WallTime
  package let effects: [Effect]
  /// The units that it has sent, as SERVICE/CALLSIGN.
  package let units: [String]
  /// The patient, the encounter and what it has written, as Type/id.
  package let resources: [String]
  /// The row that takes the place of its record, so that a repeat is refused. It is nil if a repeat does no harm.
  package let marker: (key: Key, value: Value)?

  /// Returns nil unless the rows of this one revision hold a request's new record.
  package init?(_ rows: [StateRow], in nation: Nation) {
    guard case .request(let text)? = OperationTrace(rows), let id = Identifier(text),
      let row = rows.first(where: { $0.key == Keys.request(id) }),
      let record = RequestRecord(row.value?.bytes ?? [], request: id, home: nation)
    else { return nil }
    func keys(under prefix: String) -> [String] {
      rows.filter { $0.version == 1 && $0.key.bytes.starts(with: prefix.utf8) }.map {
        String(decoding: $0.key.bytes.dropFirst(prefix.utf8.count), as: UTF8.self)
      }
    }
    // An import derives its ids from its files, so it could never store them again if they were refused.
    let isImport = record.operation == StoreResources.name
    let units = keys(under: "u/")
    effects = Effect.allCases.filter { effect in
      switch effect {
      case _ where isImport: false
      case .ambulanceRequest: record.operation == RequestAmbulance.name
      case .unit: !units.isEmpty
      case .prescription: record.operation == IssuePrescription.name
      case .dispense: record.operation == RecordDispense.name
      case .booking: !keys(under: "un/slot/").isEmpty
      case .message: !keys(under: "r/\(R4.Communication.type)/").isEmpty
      }
    }
    (request, name, agent, self.units) = (id, record.operation, record.agent, units)
    at = WallTime(milliseconds: (record.clusterTime ?? record.at).milliseconds)
    let named = [
      record.patient.map { "\(R4.Patient.type)/\($0)" }, record.encounter.map { "\(R4.Encounter.type)/\($0)" },
    ]
    let first = named.compactMap(\.self)
    resources = first + record.writes.map { "\($0.type)/\($0.id)" }.filter { !first.contains($0) }
    // Older programs find another operation under the id, and refuse it with these words.
    var left = RequestRecord(
      request: id, operation: "\(record.operation), undone by a restore", arguments: .zero, result: .null, writes: [],
      agent: record.agent, correlation: record.correlation, at: record.at, patient: nil, encounter: nil)
    (left.clusterTime, left.undone) = (record.clusterTime ?? record.at, row.revision.rawValue)
    marker = isImport ? nil : (row.key, Value((record.undone == nil ? left : record).bytes))
  }
}

extension EncounterError {
  static func undone(at revision: UInt64) -> EncounterError {
    EncounterError(
      .undone,
      "the request was carried out at revision \(revision), and a restore has undone it. It does not run again: find out "
        + "what came of it before you send it under a new id")
  }
}
