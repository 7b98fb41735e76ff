import QuartetBase
import QuartetJSON

/// What one source last stated about one patient, by which its repeats and late messages are recognised. It is stored in
/// the record's nation, in the form of a source's mapping.
struct LastStatement: Equatable {
  /// The digests of the facts.
  let facts: [String]
  /// The latest `meta.lastUpdated` that the source has given.
  let time: Instant?
}

extension LastStatement {
  init(_ row: JSONValue) {
    self.init(facts: row.elements("facts").compactMap(\.string), time: row["lastUpdated"]?.instant)
  }
}

extension IndexKeys {
  func keyOfLastStated(of record: ResourceID, by source: String) -> Key {
    key(of: SourceID(source: "", type: R4.Patient.type, id: "?stated-of=\(record)&by=\(source)"))
  }
}

extension DecisionView {
  /// Returns nil if the source has stated nothing, or if the row cannot be read.
  mutating func lastStated(of record: ResourceID, by source: String) throws(DecisionStop) -> LastStatement? {
    guard !request.isMinimal,
      case .row(let bytes?) = try elsewhere(
        record.home ?? home, secrets.keyOfLastStated(of: record, by: source), mustAnswer: false)
    else { return nil }
    return (try? JSONValue(parsing: bytes)).map { LastStatement($0) }
  }

  /// Stores a source's statement as its last, unless it has made a later one.
  mutating func remember(_ stated: R4.Patient, of record: ResourceID, by source: String) throws(DecisionStop) {
    let last: LastStatement? = try lastStated(of: record, by: source)
    if let time = stated.json.lastUpdated, let later = last?.time, time < later { return }
    let next = LastStatement(facts: stated.facts.map(stated.digest), time: stated.json.lastUpdated ?? last?.time)
    guard next != last, !request.isMinimal else { return }
    let members: JSONValue = .object(present: [
      "facts": .array(next.facts.map { .string($0) }), "lastUpdated": next.time.map { .instant($0) },
    ])
    put(members, at: secrets.keyOfLastStated(of: record, by: source), of: "", for: R4.Patient.type, record)
  }
}
