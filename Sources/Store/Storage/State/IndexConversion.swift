import QuartetBase
import QuartetSQLite

/// Gives a state file the ``KeyIndex`` of live keys, one transaction at a time. Each leaves a file that serves.
enum IndexConversion {
  /// Converts about `entries` more entries of the old index, and gives `rows` the index that results.
  static func advance(_ rows: RowTable, _ meta: MetaTable, entries: Int) throws(SQLiteError) {
    let connection = rows.connection
    // After a rollback the connection must forget the schema that it was shown.
    defer { try? connection.execute("PRAGMA writable_schema = RESET") }
    // The statements are prepared before the commit, so that a failure cannot leave the writer with those of another form.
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

  /// The old index becomes the table `past`, which compaction empties in slices. To drop it would stop all writes while
  /// each of its pages is read. An index and a table without rowid have the same tree (sqlite.org/imposter.html), and
  /// sqlite.org/lang_altertable.html gives the steps by which a schema is edited.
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
