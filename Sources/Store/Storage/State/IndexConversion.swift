import QuartetBase
import QuartetSQLite

/// Migrates a state file to the ``KeyIndex`` of live keys, in small transactions. The file is usable after each one.
enum IndexConversion {
  /// Migrates about `entries` more entries of the old index in one transaction, and updates `rows.index`.
  static func advance(_ rows: RowTable, _ meta: MetaTable, entries: Int) throws(SQLiteError) {
    let connection = rows.connection
    // Reload the schema on exit, so that after a rollback the connection does not keep the edited one.
    defer { try? connection.execute("PRAGMA writable_schema = RESET") }
    // Prepare the new index's statements inside the transaction, so that a failure cannot leave the writer with
    // statements for the wrong schema.
    rows.index = try connection.transaction { () throws(SQLiteError) in
      var index = rows.index
      if index.form == .allVersions {
        try connection.execute("CREATE TABLE live(key BLOB PRIMARY KEY, id INTEGER NOT NULL) WITHOUT ROWID")
        try meta.set(.indexed, [])
        index = try KeyIndex(connection, isWritable: true)
      }
      guard let start = try meta.get(StateFile.Meta.indexed.rawValue) else { throw .damaged }
      var scan = try LiveScan(
        index, KeyRange(start: Key(start), end: nil), upTo: .last, reverse: false, budget: entries)
      defer { scan.finish() }
      while let (key, id) = try scan.next() { try index.setNewest(key, id) }
      try meta.set(.indexed, scan.rest.start.bytes)
      guard !scan.isPaused else { return index }
      try adoptOldIndex(connection)
      return try KeyIndex(connection, isWritable: true)
    }
  }

  /// Turns the old index into the table `past`, which compaction empties gradually. Dropping the index would block all
  /// writes while SQLite read each of its pages. An index and a WITHOUT ROWID table have the same b-tree format
  /// (sqlite.org/imposter.html), so only the schema is edited, following sqlite.org/lang_altertable.html.
  private static func adoptOldIndex(_ connection: Connection) throws(SQLiteError) {
    try connection.execute("CREATE TABLE links(id INTEGER PRIMARY KEY, previous INTEGER NOT NULL)")
    let version = try StateFile.convertedVersion(connection)
    let schemaVersion = try connection.pragma("schema_version")
    try connection.execute(
      """
      PRAGMA writable_schema = ON;
      UPDATE sqlite_schema SET type = 'table', name = 'past', tbl_name = 'past',
        sql = 'CREATE TABLE past(key BLOB, id INTEGER, PRIMARY KEY(key, id)) WITHOUT ROWID' WHERE name = 'rows_by_key';
      PRAGMA schema_version = \(schemaVersion + 1);
      PRAGMA user_version = \(version);
      PRAGMA writable_schema = RESET;
      """)
  }
}
