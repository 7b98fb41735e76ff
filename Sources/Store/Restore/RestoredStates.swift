package import QuartetBase
package import QuartetModel
import QuartetSQLite
import QuartetStorage

/// Reads the states that a restore has written.
package final class RestoredStates {
  private var states: [String: SQLiteStateStore] = [:]

  package init(in directory: String, files: any Files = PosixFiles()) throws {
    let vfs = try VFS.sealing(files)
    for keyspace in Restoring.keyspaces {
      let path = "\(directory)/\(Restoring.fileName(keyspace))"
      states[keyspace] = try SQLiteStateStore.open(path: path, files: files, vfs: vfs)
    }
  }

  deinit {
    for state in states.values { state.close() }
  }

  package func value(of key: Key, in keyspace: String) throws -> Value? {
    try states[keyspace]?.row(key)?.value
  }
}
