internal import QuartetBase
internal import QuartetRaft
internal import QuartetReplica
internal import QuartetSQLite

/// Stores set-aside divergent histories in `raft.db`. Their records go in the table `aside`, which is created on first
/// use and which older programs ignore. Their log entries go in the table `buried`.
///
/// `buried` also holds entries from a corrupt log, with the boot count at which they were found in the column `boot`. A
/// divergent history instead puts the negated index of its last committed entry there, which is unique within its
/// group.
struct BuriedHistory {
  private static let schema =
    "CREATE TABLE IF NOT EXISTS aside(name TEXT PRIMARY KEY, record BLOB NOT NULL) WITHOUT ROWID"

  let connection: Connection

  func bury(_ aside: SetAside) throws(SQLiteError) {
    try connection.execute(Self.schema)
    try save(aside)
    let copy = try connection.prepare(
      """
      INSERT INTO buried(boot, replica, idx, entry)
      SELECT ?1, ?2, idx, entry FROM \(GroupTable.name(aside.group)) WHERE idx >= ?3
      """)
    try copy.bind(1, Self.place(aside))
    try copy.bind(2, Int64(aside.group.rawValue))
    try copy.bind(3, Int64(aside.from.rawValue))
    try copy.run()
  }

  private func save(_ aside: SetAside) throws(SQLiteError) {
    let insert = try connection.prepare("INSERT OR REPLACE INTO aside(name, record) VALUES (?1, ?2)")
    try insert.bind(1, aside.name)
    try insert.run(blob: aside.row, at: 2)
  }

  /// Returns the records of all set-aside histories, sorted by name.
  func all() throws(StorageError) -> [SetAside] {
    let rows = try storing("reading the list of divergent histories") { () throws(SQLiteError) -> [[UInt8]] in
      guard try hasTable else { return [] }
      let select = try connection.prepare("SELECT record FROM aside ORDER BY name")
      var rows: [[UInt8]] = []
      while try select.step() { rows.append(select.bytes(0)) }
      return rows
    }
    var found: [SetAside] = []
    for row in rows { found.append(try SetAside(row: row)) }
    return found
  }

  private var hasTable: Bool {
    get throws(SQLiteError) {
      let select = try connection.prepare("SELECT 1 FROM sqlite_master WHERE type = 'table' AND name = 'aside'")
      defer { select.reset() }
      return try select.step()
    }
  }

  func entries(of aside: SetAside) throws(StorageError) -> [Entry] {
    let rows = try storing("reading a divergent history's log entries") { () throws(SQLiteError) -> [[UInt8]] in
      let select = try connection.prepare("SELECT entry FROM buried WHERE boot = ?1 AND replica = ?2 ORDER BY idx")
      try select.bind(1, Self.place(aside))
      try select.bind(2, Int64(aside.group.rawValue))
      var rows: [[UInt8]] = []
      while try select.step() { rows.append(select.bytes(0)) }
      return rows
    }
    var entries: [Entry] = []
    for row in rows { entries += try GroupTable.entries(row).filter { $0.index >= aside.from } }
    return entries
  }

  /// Deletes the record and entries of a history that an operator has discarded.
  func forget(_ aside: SetAside) throws(SQLiteError) {
    try connection.transaction { () throws(SQLiteError) in
      let entries = try connection.prepare("DELETE FROM buried WHERE boot = ?1 AND replica = ?2")
      try entries.bind(1, Self.place(aside))
      try entries.bind(2, Int64(aside.group.rawValue))
      try entries.run()
      let record = try connection.prepare("DELETE FROM aside WHERE name = ?1")
      try record.bind(1, aside.name)
      try record.run()
    }
  }

  /// Copies the records, if they are readable, into the file that replaces a corrupt `raft.db`.
  func copyRecords(to target: Connection) throws(SQLiteError) {
    guard let known = try? all(), !known.isEmpty else { return }
    try target.execute(Self.schema)
    for aside in known { try BuriedHistory(connection: target).save(aside) }
  }

  private static func place(_ aside: SetAside) -> Int64 { -Int64(aside.through.rawValue) }
}

extension SetAside {
  private static let what: StaticText = "the record of a divergent history"

  /// The checksummed encoding, used both in `raft.db` and in the `.record` file.
  var row: [UInt8] {
    SealedRow.seal { writer in
      writer.u32(group.rawValue)
      writer.text(keyspace)
      writer.u64(from.rawValue)
      writer.u64(through.rawValue)
      writer.u64(keys ?? .max)
      writer.u64(base)
      writer.text(stateFile)
      writer.i64(at.milliseconds)
    }
  }

  init(row: [UInt8]) throws(StorageError) {
    self = try SealedRow.open(row, Self.what) { (reader) throws(DecodeError) in
      let (group, keyspace) = (GroupID(try reader.u32("group")), try reader.text("keyspace"))
      let (from, through) = (LogIndex(try reader.u64("from")), LogIndex(try reader.u64("through")))
      let (keys, base) = (try reader.u64("keys"), try reader.u64("base"))
      return SetAside(
        group: group, keyspace: keyspace, from: from, through: through, keys: keys == .max ? nil : keys, base: base,
        stateFile: try reader.text("state file"), at: WallTime(milliseconds: try reader.i64("time")))
    }
  }
}
