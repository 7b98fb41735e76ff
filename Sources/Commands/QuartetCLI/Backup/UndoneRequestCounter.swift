import QuartetBase
import QuartetEncounters
import QuartetModel

/// Counts the requests that ran after a restore's recovery point, and adds them to `undone.csv`.
final class UndoneRequestCounter {
  /// The writer of `undone.csv`, or nil with `--plan`.
  private let list: UndoneRequestsFile?
  private(set) var requests: Int = 0
  /// The number of undone requests for each kind of real-world effect, such as a call or a cancellation.
  private(set) var effects: [UndoneOperation.RealWorldEffect: Int] = [:]

  /// The number of undone requests whose record cannot be decrypted. Their lines in the list lack most details.
  private(set) var unreadable: Int = 0
  let protections: LaterProtections
  private let keys: IndexKeys
  private let hasKeyFile: Bool

  init(list: UndoneRequestsFile?, keys: IndexKeyFile? = nil) {
    self.list = list
    self.keys = keys?.keys ?? .development
    protections = LaterProtections(keys: self.keys)
    hasKeyFile = keys?.path != nil
  }

  /// Decrypts `value` if it is encrypted. Rows from before encryption was enabled are plaintext, and are accepted even
  /// if the current key file no longer allows plaintext.
  func opened(_ value: Value, at key: Key, of nation: Nation) -> Value {
    value.isEncrypted ? RowCipher(keys, of: nation).opened(value, at: key) : value
  }

  /// Records one revision that the restore undoes, given the rows that it wrote. If an encounter operation wrote them,
  /// returns a row to store in the restored cluster. That row marks the request as undone, so that a client's retry
  /// does not run it again. Entries of the access log are returned as they are, because those reads have happened.
  func add(_ keyspace: String, _ stored: [StateRow]) throws -> [(key: Key, value: Value)] {
    guard let nation = Nation(keyspace) else {
      protections.add(systemRows: stored)
      return []
    }
    var rows = stored
    for (place, row) in stored.enumerated() {
      rows[place].value = row.value.map { opened($0, at: row.key, of: nation) }
    }
    try list?.keepDetails(rows, of: nation)
    let found: UndoneOperation? = UndoneOperation(rows, in: nation)
    protections.add(rows, of: found, in: nation)
    guard let operation = found else {
      return UndoneOperation.areAccesses(rows, in: nation)
        ? stored.compactMap { row in row.value.map { (row.key, $0) } } : []
    }

    if operation.name == UndoneOperation.unreadableName {
      guard hasKeyFile else {
        throw CommandFailure.usage(
          "the requests after the recovery point are encrypted, and must be listed: "
            + "give --index-keys with all data keys, including retired ones"
        )
      }
      unreadable += 1
    }
    requests += 1
    for effect in operation.effects { effects[effect, default: 0] += 1 }
    try list?.add(operation, in: nation, firstRow: rows[0])
    guard let (key, marker) = operation.marker else { return [] }
    let record = stored.first { $0.key == key }?.value
    let isEncrypted = record?.isEncrypted == true
    return [(key, isEncrypted ? RowCipher(keys, of: nation).stored(marker.bytes, at: key, like: record) : marker)]
  }

  /// Records an undone key-value write that had a request id.
  func add(_ keyspace: String, _ request: Identifier, _ revision: Revision) throws {
    requests += 1
    try list?.add(plainWrite: request, in: keyspace, at: revision)
  }
}
