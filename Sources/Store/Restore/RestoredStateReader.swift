package import QuartetBase
package import QuartetModel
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

  /// Returns one sample row for each data encryption key that live rows use. It scans the whole keyspace.
  package func rowsByDataKey(in keyspace: String) throws -> [(key: Key, value: Value)] {
    var found: [UInt32: (key: Key, value: Value)] = [:]
    var range = KeyRange.all
    while let rows = try states[keyspace]?.rows(
      range, asOf: nil, limit: Self.rowsAtOnce, keysOnly: false, reverse: false),
      let last = rows.last
    {
      for row in rows {
        if let value = row.value, value.isEncrypted, found[value.keyID] == nil { found[value.keyID] = (row.key, value) }
      }
      range.start = last.key.successor
    }
    return found.sorted { $0.key < $1.key }.map(\.value)
  }
}
