internal import QuartetBase
internal import QuartetSQLite
internal import QuartetWire

/// How `raft.db` comes to be: beside its place, and moved there whole. So a file in its place always has its tables and its
/// id, and an empty one is damage.
struct LogFile {
  /// Room at the end of each page for a VFS to put a checksum into.
  private static let reservedBytes: Int32 = 16

  let path: String
  let files: any Files
  let vfs: VFS

  private var unfinished: String { path + ".unfinished" }
  private var directory: String { parentDirectory(of: path) }

  /// Makes a file that holds what `fill` writes; nobody reads it before ``putInPlace()``.
  func make(_ fill: (Connection) throws(SQLiteError) -> Void) throws(StorageError) {
    try discard()
    do throws(StorageError) { try write(fill) } catch {
      // What there was no space for must not take any.
      if case .full = error { try discard() }
      throw error
    }
    try files.syncDirectory(directory)
  }

  private func discard() throws(StorageError) {
    for suffix in ["", "-wal", "-shm", "-journal"] where try files.exists(unfinished + suffix) {
      try files.delete(unfinished + suffix)
    }
    try files.syncDirectory(directory)
  }

  private func write(_ fill: (Connection) throws(SQLiteError) -> Void) throws(StorageError) {
    try storing("make raft.db") { () throws(SQLiteError) in
      let connection = try Connection(unfinished, vfs: vfs, mode: .create)
      defer { connection.close() }
      // Before anything else: setting the vacuum mode writes the first page, and its layout stays.
      try connection.reserveBytes(Self.reservedBytes)
      // EXTRA, so that the deletion of the journal that comes before WAL mode is durable (half of the power losses
      // right after creation lost rows without it).
      try connection.execute(
        "PRAGMA synchronous=EXTRA; PRAGMA page_size=\(SQLiteLogStore.pageBytes); PRAGMA auto_vacuum=INCREMENTAL")
      try connection.execute(
        """
        PRAGMA application_id=\(SQLiteLogStore.applicationID); PRAGMA user_version=\(SQLiteLogStore.formatVersion)
        """)
      try connection.execute("PRAGMA journal_mode=WAL")
      try connection.transaction { () throws(SQLiteError) in
        try connection.execute(Self.schema)
        try fill(connection)
      }
      _ = try connection.checkpoint(.truncate)
    }
  }

  /// Puts what was made in the place of what is there, if anything: a database that nobody has open and whose WAL was brought
  /// home. That WAL is gone for good first: left beside the new file, by a loss of power, it would be brought home into it.
  func putInPlace() throws(StorageError) {
    for suffix in ["-wal", "-shm"] where try files.exists(path + suffix) { try files.delete(path + suffix) }
    try files.syncDirectory(directory)
    try files.rename(unfinished, to: path)
    try files.syncDirectory(directory)
  }

  private static let schema = """
    CREATE TABLE node(id INTEGER PRIMARY KEY CHECK (id = 1), record BLOB NOT NULL);
    CREATE TABLE genesis(id INTEGER PRIMARY KEY CHECK (id = 1), record BLOB NOT NULL);
    CREATE TABLE peers(store BLOB PRIMARY KEY, record BLOB NOT NULL) WITHOUT ROWID;
    CREATE TABLE replicas(
      id INTEGER PRIMARY KEY, hard_state BLOB NOT NULL, place BLOB NOT NULL, start INTEGER NOT NULL);
    CREATE TABLE buried(boot INTEGER NOT NULL, replica INTEGER NOT NULL, idx INTEGER NOT NULL, entry BLOB NOT NULL);
    """

  // MARK: rows that there is one of

  static func save(_ identity: StoreIdentity, _ connection: Connection) throws(SQLiteError) {
    try connection.prepare("INSERT INTO node(id, record) VALUES (1, ?1)").run(blob: identity.row, at: 1)
  }

  static func save(_ genesis: Genesis, _ connection: Connection) throws(SQLiteError) {
    let sealed = SealedRow.seal { $0.blob(genesis.encoded) }
    try connection.prepare("INSERT INTO genesis(id, record) VALUES (1, ?1)").run(blob: sealed, at: 1)
  }
}
