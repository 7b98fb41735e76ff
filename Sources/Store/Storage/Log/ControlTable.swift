internal import QuartetBase
internal import QuartetSQLite
internal import QuartetWire

/// The single-row table `control` in `raft.db`, which holds the node's copy of the cluster metadata. The table is
/// created on the first save.
struct ControlTable {
  let connection: Connection

  func save(_ copy: ControlCopy) throws(SQLiteError) {
    try connection.execute(
      "CREATE TABLE IF NOT EXISTS control(id INTEGER PRIMARY KEY CHECK (id = 1), record BLOB NOT NULL)")
    try connection.prepare("INSERT OR REPLACE INTO control(id, record) VALUES (1, ?1)")
      .run(blob: SealedRow.seal { copy.write(to: &$0) }, at: 1)
  }

  /// Returns the stored row with its checksum, or nil if there is none.
  func row() throws(SQLiteError) -> [UInt8]? {
    let exists = try connection.prepare("SELECT 1 FROM sqlite_master WHERE type = 'table' AND name = 'control'")
    defer { exists.reset() }
    guard try exists.step() else { return nil }
    let select = try connection.prepare("SELECT record FROM control")
    defer { select.reset() }
    return try select.step() ? select.bytes(0) : nil
  }
}
