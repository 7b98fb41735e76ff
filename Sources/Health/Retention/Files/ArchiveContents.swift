import QuartetBase
import QuartetEncounters
import QuartetModel
import QuartetSQLite
import QuartetStorage

/// The decrypted contents of one archive file. cluster/ARCHIVE.md describes its SQLite table.
struct ArchiveContents: Equatable, Sendable {
  private static let schema: String = """
    CREATE TABLE rows(
      call TEXT, nation TEXT, key TEXT, value TEXT, revision INTEGER, version INTEGER, time_ms INTEGER, writer TEXT,
      via TEXT);
    """

  var calls: [ResourceAddress: RowSet] = [:]
  /// The rows that belong to no call: past slots, and access log entries for reads of lists.
  var others: RowSet = RowSet()

  var isEmpty: Bool { calls.isEmpty && others.rows.isEmpty }

  var nations: Set<Nation> { Set((calls.values + [others]).flatMap { $0.rows.keys.map(\.nation) }) }

  /// The calls and patients that the file contains or mentions, and the places and attachments that its calls use
  /// without containing them, as `Type/id`.
  var subjects: Set<String> {
    var subjects: Set<String> = Set(calls.keys.map(\.description))
    for rows in calls.values + [others] {
      subjects.formUnion(rows.patients.map(\.description))
      let links: [ResourceAddress] = rows.resources.flatMap(\.links).filter(\.isShareable)
      subjects.formUnion(links.filter { rows[$0.head] == nil }.map(\.description))
      for request in rows.requests {
        subjects.formUnion(request.written.filter { $0.type == R4.Patient.type }.map(\.description))
        if let patient = request.record.patient { subjects.insert("\(R4.Patient.type)/\(patient)") }
      }
    }
    return subjects
  }

  /// Serialises the contents as a SQLite database file.
  func image(using files: any Files) throws -> [UInt8] {
    let database: Connection = try Connection.inMemory(vfs: try VFS.sealing(files))
    try database.execute(Self.schema)
    try database.begin()
    let insert: Statement = try database.prepare(
      "INSERT INTO rows VALUES (?1, ?2, CAST(?3 AS TEXT), CAST(?4 AS TEXT), ?5, ?6, ?7, ?8, ?9)")
    let groups: [(String, RowSet)] = calls.sorted { $0.key < $1.key }.map { ("\($0.nation)/\($0.id)", $1) }
    for (call, set) in groups + [("", others)] {
      for (address, row) in set.rows.sorted(by: { $0.key.key < $1.key.key }) {
        insert.clear()
        try insert.bind(1, call)
        try insert.bind(2, address.nation.description)
        try insert.bind(3, address.key.bytes)
        try insert.bind(5, Int64(row.revision.rawValue))
        try insert.bind(6, Int64(row.version))
        if let stamp = row.stamp {
          try insert.bind(7, stamp.time.milliseconds)
          try insert.bind(8, stamp.writer.name)
          try insert.bind(9, stamp.writer.via)
        }
        try insert.run(blob: row.value, at: 4)
      }
    }
    try database.commit()
    return try database.image()
  }
}

extension ArchiveContents {
  init?(image: [UInt8], using files: any Files) throws {
    let database: Connection = try Connection.inMemory(image, vfs: try VFS.sealing(files))
    let found: Statement = try database.prepare("SELECT * FROM rows")
    while try found.step() {
      guard let nation = Nation(found.text(1)) else { return nil }
      let address: RowAddress = RowAddress(nation, Key(found.bytes(2)))
      var row: RowSet.Row = RowSet.Row(
        value: found.bytes(3), revision: Revision(UInt64(clamping: found.int64(4))),
        version: UInt64(clamping: found.int64(5)))
      if !found.isNull(6) {
        row.stamp = Stamp(
          time: WallTime(milliseconds: found.int64(6)), writer: ProvenWriter(name: found.text(7), via: found.text(8)))
      }
      let call: [String] = Key(found.bytes(0)).parts
      if call.count == 2, let home = Nation(call[0]), let id = ResourceID(call[1]) {
        calls[ResourceAddress(R4.Encounter.type, id, in: home), default: RowSet()].rows[address] = row
      } else {
        others.rows[address] = row
      }
    }
  }
}
