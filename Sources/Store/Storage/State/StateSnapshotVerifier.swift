public import QuartetBase
internal import QuartetModel
internal import QuartetRaft
public import QuartetSQLite
public import QuartetWire

/// Checks a received snapshot file before it can come in force.
public enum StateSnapshotVerifier {
  /// Size and digest of the file; the header against `description`; every row against its seal; set hash, live keys and
  /// bytes, sessions and requests counted anew; the structure of the pages. Then the file and its name are durable. The
  /// bytes of the file stay as they are.
  /// - Throws: `.corrupt` with what differs, `.unknownFormat` for a file of a newer program; else what the disk gives.
  public static func verify(
    path: String, description: SnapshotDescription, files: any Files, vfs: VFS
  ) throws(StorageError) {
    try verify(path: path, description: description, files: files, vfs: vfs, unless: SnapshotCheck()) { _ in }
  }

  /// The share of the time that hashing the file takes, for reporting progress.
  private static let hashShare: Double = 0.2
  /// The tables whose size does not grow with the rows, so that SQLite can check them itself.
  private static let smallTables: [String] = ["meta", "sessions", "results", "requests"]

  /// - Parameter progress: receives the fraction that is done, and may stop the check by throwing.
  static func verify(
    path: String, description: SnapshotDescription, files: any Files, vfs: VFS, unless check: SnapshotCheck,
    progress: (Double) throws(StorageError) -> Void
  ) throws(StorageError) {
    guard description.kind == .file, description.formatVersion == 1 else {
      throw .unknownFormat(version: UInt32(description.formatVersion))
    }
    let file = try files.open(path, .readOnly)
    defer { file.close() }
    var pages = PageStructureCheck(checksSeals: vfs.sealsPages)
    try checkFile(file, description, &pages) { (done) throws(StorageError) in
      try check.goOn()
      try progress(hashShare * done)
    }
    try withConnection(path, files, vfs, check) { (connection) throws(StorageError) in
      let header = try StateFile.preparing { () throws(SQLiteError) in try MetaTable(connection).header() }
      try header.check(against: description)
      let didSumsMatch: Bool = try checkRows(connection, header) { (done) throws(StorageError) in
        try check.goOn()
        try progress(hashShare + (1 - hashShare) * done)
      }
      let arePagesSound: Bool = try pages.finish(file, roots: try rootPages(connection))
      // The argument is a table's name, or the number of errors at which a check of the whole file stops.
      for argument in didSumsMatch && arePagesSound ? smallTables : ["1"] {
        try check.goOn()
        let found = try storing("checking a snapshot's integrity") { () throws(SQLiteError) in
          try connection.pragmaText("quick_check(\(argument))")
        }
        guard found == "ok" else { throw .corrupt(what: "a snapshot's pages") }
      }
    }
    try StateFile.sync(path, files: files)
  }

  private static func checkFile(
    _ file: any File, _ description: SnapshotDescription, _ pages: inout PageStructureCheck,
    progress: (Double) throws(StorageError) -> Void
  ) throws(StorageError) {
    guard UInt64(try file.size()) == description.bytes else { throw .corrupt(what: "a snapshot's size") }
    var hasher = SHA256()
    var offset: Int64 = 0
    while true {
      try progress(Double(offset) / Double(max(description.bytes, 1)))
      let bytes = try file.bytes(at: offset, count: 1 << 20)
      hasher.update(bytes)
      pages.add(bytes)
      offset += Int64(bytes.count)
      if bytes.count < 1 << 20 { break }
    }
    guard hasher.finish() == description.fileDigest else { throw .corrupt(what: "a snapshot's digest") }
  }

  private static func withConnection(
    _ path: String, _ files: any Files, _ vfs: VFS, _ check: SnapshotCheck, _ body: (Connection) throws(StorageError) -> Void
  ) throws(StorageError) {
    // Not read-only: then SQLite could not take away again the WAL that it puts beside every file.
    let connection = try StateFile.connect(path, files: files, vfs: vfs, mode: .readWrite, cacheBytes: 8 << 20)
    check.runs(on: connection.interrupt)
    defer {
      check.runs(on: nil)
      connection.close()
    }
    try body(connection)
  }

  static func rootPages(_ connection: Connection) throws(StorageError) -> [Int] {
    try storing("reading a snapshot's schema") { () throws(SQLiteError) in
      let select = try connection.prepare("SELECT rootpage FROM sqlite_master")
      var roots: [Int] = []
      while try select.step() { roots.append(Int(select.int64(0))) }
      return roots
    }
  }

  /// Returns false if the rows are sound but had to be checked by key.
  private static func checkRows(
    _ connection: Connection, _ header: StateHeader, progress: (Double) throws(StorageError) -> Void
  ) throws(StorageError) -> Bool {
    let what: StaticText = "a snapshot's rows"
    let rows = try StateFile.preparing { () throws(SQLiteError) in try RowTable(connection, isWritable: false) }
    let scrub = StateScrub(connection, rows: rows)
    var scan = try storing(what) { () throws(SQLiteError) in try TableScan(of: rows, at: header.revision) }
    var sum = Digest.zero
    var live: UInt64 = 0
    var next: Key? = ScrubCursor.newTableScan.key
    while let start = next {
      try progress(ScrubCursor(start).fractionDone(keysRead: live, of: header.liveKeys, at: header.revision))
      let slice = try storing(what) { () throws(SQLiteError) -> DigestResult in
        guard ScrubCursor(start).isTableScan else { return try scrub.slice(DigestQuery(from: start), revision: header.revision) }
        try scan.advance(rows, header, limit: 0)
        return scan.result(number: 0)
      }
      guard slice.damaged.isEmpty, slice.error.isEmpty else { throw .corrupt(what: what) }
      sum.insert(slice.setHash)
      live += slice.rows
      next = slice.next
    }
    guard sum == header.setHash, live == header.liveKeys else { throw .corrupt(what: "a snapshot's live rows") }
    let (newest, sessions, requests) = try storing(what) { () throws(SQLiteError) in
      (
        try number(connection, "SELECT coalesce(max(id), 0) FROM rows"),
        try number(connection, "SELECT count(*) FROM sessions"), try number(connection, "SELECT count(*) FROM requests")
      )
    }
    guard RowID(rawValue: newest).revision <= header.revision else { throw .corrupt(what: "a snapshot's newest row") }
    guard UInt64(sessions) == header.sessions, UInt64(requests) == header.remembered else {
      throw .corrupt(what: "a snapshot's sessions and requests")
    }
    return scan.stage == .finished
  }

  private static func number(_ connection: Connection, _ sql: String) throws(SQLiteError) -> Int64 {
    let statement = try connection.prepare(sql)
    return try statement.step() ? statement.int64(0) : 0
  }
}

extension StateHeader {
  /// - Throws: `.corrupt` with what differs from what the sender said of its snapshot; `.unknownFormat` for one that
  ///   this program cannot go on from.
  package func check(against description: SnapshotDescription) throws(StorageError) {
    let mark = description.mark.mark
    guard applied == mark.index.rawValue, appliedTerm == mark.term.rawValue else {
      throw .corrupt(what: "a snapshot's index and term")
    }
    guard entryHash == mark.hash, logTime == mark.logTime else { throw .corrupt(what: "a snapshot's mark") }
    guard base == description.base else { throw .corrupt(what: "a snapshot's base") }
    guard chainHead == description.chainHead else { throw .corrupt(what: "a snapshot's chain head") }
    guard setHash == description.setHash else { throw .corrupt(what: "a snapshot's set hash") }
    guard featureLevel == description.featureLevel else { throw .corrupt(what: "a snapshot's feature level") }
    guard configuration == description.mark.configuration.bytes,
      configurationIndex == description.mark.configurationIndex.rawValue
    else { throw .corrupt(what: "a snapshot's configuration") }
    guard featureLevel <= Versions.featureLevel else { throw .unknownFormat(version: UInt32(featureLevel)) }
  }
}
