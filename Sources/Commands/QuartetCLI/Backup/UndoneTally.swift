import QuartetBase
import QuartetEncounters
import QuartetModel
import QuartetRetention

/// Counts the requests that were carried out after the point of a restore, and passes them on to the list.
final class UndoneTally {
  /// It is nil for a plan.
  private let list: UndoneList?
  private(set) var requests: Int = 0
  /// How many of them have had each effect outside the store.
  private(set) var effects: [UndoneOperation.Effect: Int] = [:]

  /// How many of them have a record that does not open. Their lines say little.
  private(set) var unreadable: Int = 0
  /// The patients who were erased after the point, and are back.
  private(set) var erased: Set<String> = []
  /// The legal holds that were placed after the point, and not released.
  private(set) var holds: [Key: ResourceAddress] = [:]
  private let keys: IndexKeys
  private let hasKeyFile: Bool

  init(list: UndoneList?, keys: IndexKeyFile? = nil) {
    self.list = list
    self.keys = keys?.keys ?? .development
    hasKeyFile = keys?.path != nil
  }

  /// Returns the plain value. Rows from before a switch are in clear, whatever the key file lists today.
  func opened(_ value: Value, at key: Key, of nation: Nation) -> Value {
    value.isEncrypted ? RowCipher(keys, of: nation).opened(value, at: key) : value
  }

  /// Takes the rows of one revision. Returns the row that keeps their operation from running again.
  func add(_ keyspace: String, _ stored: [StateRow]) throws -> (key: Key, value: Value)? {
    guard let nation = Nation(keyspace) else {
      for row in stored { holds[row.key] = row.value == nil ? nil : LegalHolds.patient(heldBy: row.key) }
      return nil
    }
    var rows = stored
    for (place, row) in stored.enumerated() {
      rows[place].value = row.value.map { opened($0, at: row.key, of: nation) }
    }
    try list?.keepDetails(rows, of: nation)
    guard let operation = UndoneOperation(rows, in: nation) else { return nil }

    if operation.name == UndoneOperation.unreadableName {
      guard hasKeyFile else {
        throw CommandFailure.usage(
          "the requests after the point are encrypted, and must be listed: give --index-keys with all data keys, also retired ones"
        )
      }
      unreadable += 1
    }
    requests += 1
    if let patient = operation.erased { erased.insert(patient) }
    for effect in operation.effects { effects[effect, default: 0] += 1 }
    try list?.add(operation, in: nation, firstRow: rows[0])
    guard let (key, marker) = operation.marker else { return nil }
    let record = stored.first { $0.key == key }?.value
    return (
      key,
      record?.isEncrypted == true ? RowCipher(keys, of: nation).stored(marker.bytes, at: key, like: record) : marker
    )
  }

  /// Takes a plain write that had a request id.
  func add(_ keyspace: String, _ request: Identifier, _ revision: Revision) throws {
    requests += 1
    try list?.add(plainWrite: request, in: keyspace, at: revision)
  }
}
