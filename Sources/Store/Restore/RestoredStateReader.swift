package import QuartetBase
package import QuartetModel
import QuartetReplica
import QuartetSQLite
import QuartetStorage

/// Reads the states that a restore has written.
package final class RestoredStateReader {
  private var states: [String: SQLiteStateStore] = [:]

  private static let rowsAtOnce: Int = 256

  package init(in directory: String, files: any Files = PosixFiles()) throws {
    let vfs = try VFS.sealing(files)
    for keyspace in RestoreJob.keyspaces {
      let path = "\(directory)/\(RestoreJob.fileName(keyspace))"
      states[keyspace] = try SQLiteStateStore.open(path: path, files: files, vfs: vfs)
    }
  }

  deinit {
    for state in states.values { state.close() }
  }

  package func value(of key: Key, in keyspace: String) throws -> Value? {
    try states[keyspace]?.row(key)?.value
  }

  package func rows(in range: KeyRange, of keyspace: String) throws -> [KeyValue] {
    try states[keyspace]?.rows(range, asOf: nil, limit: Limits.rangeKeysMax, keysOnly: false, reverse: false) ?? []
  }

  /// Returns one sample row for each data encryption key that live rows use. It reads all rows in their stored order.
  package func rowsByDataKey(in keyspace: String) throws -> [(key: Key, value: Value)] {
    var found: [UInt32: (key: Key, value: Value)] = [:]
    guard let state = states[keyspace] else { return [] }
    let reader = try state.makeReader()
    var position: Revision = .zero
    while case let rows = try reader.changes(after: position, limit: Self.rowsAtOnce), let last = rows.last {
      for row in rows {
        guard let value = row.value, value.isEncrypted, found[value.keyID] == nil else { continue }
        if try state.head(row.key) == row.head { found[value.keyID] = (row.key, value) }
      }
      position = last.revision
    }
    return found.sorted { $0.key < $1.key }.map(\.value)
  }
}
