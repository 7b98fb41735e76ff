package import QuartetBase
import QuartetJSON
package import QuartetModel

/// All rows of a store that nobody writes to any more, for whoever has them otherwise than through the client's protocol.
package struct SettledStore {
  private var rows: [RowAddress: KeyValue] = [:]
  /// Of requests that were carried out.
  private var records: Set<Key> = []

  package init() {}

  package mutating func take(_ row: KeyValue, of nation: Nation) {
    rows[RowAddress(nation, row.key)] = row
    if row.key.bytes.starts(with: Array("rq/".utf8)) { records.insert(row.key) }
  }

  package var recordCount: Int { records.count }
  package func isOnRecord(_ request: Identifier) -> Bool { records.contains(Keys.request(request)) }
  /// How many of these were carried out.
  package func count(of requests: Set<Identifier>) -> Int { requests.count { isOnRecord($0) } }

  /// Returns the patient's record that stands for `id` after all merges.
  package func person(_ id: ResourceID) -> R4.Patient? {
    var id = id
    for _ in rows.indices {
      guard let home = id.home, let json = rows[RowAddress(home, Keys.body(R4.Patient.type, id))]?.json,
        let patient = R4.Patient(json: json)
      else { return nil }
      guard let next = patient.replacedBy else { return patient }
      id = next
    }
    return nil
  }

  /// Returns what a request's record says, or nil if it was not carried out.
  package func record(of request: Identifier) -> (operation: String, patient: ResourceID?, warnings: [EncounterWarning])? {
    for nation in Nation.allCases {
      guard let bytes = rows[RowAddress(nation, Keys.request(request))]?.value?.bytes,
        let record = RequestRecord(bytes, request: request, home: nation)
      else { continue }
      return (record.operation, record.patient, record.warnings)
    }
    return nil
  }

  /// What breaks a rule; what was left half done is none.
  package func faults() -> [String] {
    var check = RowCheck(CheckedRows(.development, all: rows), now: SharedRow.epoch.adding(seconds: .max))
    var tally = CheckTally()
    let addresses = rows.keys.sorted { ($0.nation.rawValue, $0.key) < ($1.nation.rawValue, $1.key) }
    for nation in Nation.allCases {
      for address in addresses where address.nation == nation {
        guard let row = rows[address], let found = check.judge(row, of: nation) else { continue }
        tally.take(found)
      }
      tally.end(nation)
    }
    return tally.end().faults.filter { !$0.isNote }.map(\.description)
  }
}
