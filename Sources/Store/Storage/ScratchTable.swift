package import QuartetBase
import QuartetSQLite

/// A sorted map in a temporary file, for more data than should be held in memory. Its owner removes the file.
package final class ScratchTable {
  private static let cacheKibibytes: Int = 16 << 10
  private static let sealBytes: Int32 = 16
  private static let work: StaticText = "using a temporary table"

  private let connection: Connection

  package init(path: String, files: any Files = PosixFiles()) throws(StorageError) {
    let vfs = try VFS.sealing(files)
    connection = try storing(Self.work) { () throws(SQLiteError) in
      let connection = try Connection(path, vfs: vfs, mode: .create)
      try connection.reserveBytes(Self.sealBytes)
      try connection.execute(
        """
        PRAGMA journal_mode = OFF; PRAGMA synchronous = OFF; PRAGMA cache_size = -\(Self.cacheKibibytes);
        CREATE TABLE map(key BLOB PRIMARY KEY, value BLOB);
        """)
      try connection.begin()
      return connection
    }
  }

  package func put(_ value: [UInt8], at key: [UInt8]) throws(StorageError) {
    try storing(Self.work) { () throws(SQLiteError) in
      let insert = try connection.prepare("INSERT OR REPLACE INTO map VALUES (?1, ?2)")
      try insert.bind(1, key)
      try insert.run(blob: value, at: 2)
    }
  }

  package func value(at key: [UInt8]) throws(StorageError) -> [UInt8]? {
    try storing(Self.work) { () throws(SQLiteError) in
      let select = try connection.prepare("SELECT value FROM map WHERE key = ?1")
      try select.bind(1, key)
      return try select.step() ? select.bytes(0) : nil
    }
  }

  /// Calls `visit` with each value, in key order.
  package func forEachValue(_ visit: ([UInt8]) throws -> Void) throws {
    let select = try storing(Self.work) { () throws(SQLiteError) in
      try connection.prepare("SELECT value FROM map ORDER BY key")
    }
    while try storing(Self.work, select.step) { try visit(select.bytes(0)) }
  }
}
