package import QuartetBase
package import QuartetModel
import QuartetRaft
import QuartetReplica
import QuartetSQLite
import QuartetWire

/// Builds a state file from the rows of a backup, from which a new cluster can be bootstrapped.
package final class RestoredStateFile {
  private static let prefix = "restored-"
  /// The size of SQLite's cache and of its sort buffer, which bound a restore's memory use.
  private static let cacheBytes = 24 << 20

  /// The name under which a node finds the file in its data directory.
  package static func name(_ keyspace: String) -> String { "\(prefix)\(keyspace).db" }

  private let path: String
  private let files: any Files
  private var tables: (connection: Connection, rows: RowTable, requests: RequestTable)?
  private var last = RowID(rawValue: 0)
  private var content = Checksum(seed: 0)
  /// The rows that wait for ``buildIndex(hashingAt:progress:)``, and the steps that it will take.
  private var unindexed: (rows: Int, steps: Int) = (0, 0)
  package private(set) var isIndexed: Bool = false
  /// The state's header. Its counts and hash are valid once the index is built. The caller sets the other fields before
  /// ``finish(floor:)``.
  package var header = StateHeader(
    applied: 1, appliedTerm: 1, base: 0, logTime: .zero, compacted: .zero, chainHead: .zero, setHash: .zero,
    liveKeys: 0, liveBytes: 0, sessions: 0, remembered: 0, featureLevel: 2, configuration: [], configurationIndex: 1,
    entryHash: .zero)

  package init(of keyspace: String, in directory: String, files: any Files) throws(StorageError) {
    path = "\(directory)/\(Self.name(keyspace))"
    self.files = files
    let vfs = try VFS.sealing(files)
    vfs.keepTemporaryFiles(in: directory)
    try StateFile.create(path: path, header: header, files: files, vfs: vfs)
    let connection = try StateFile.connect(path, files: files, vfs: vfs, mode: .readWrite, cacheBytes: Self.cacheBytes)
    tables = try StateFile.preparing { () throws(SQLiteError) in
      // No journal is needed, because the file is not used until it is complete and synced.
      try connection.execute("PRAGMA journal_mode = OFF; PRAGMA synchronous = OFF")
      try connection.execute("PRAGMA temp_store = FILE; PRAGMA temp.journal_mode = OFF")
      let rows = try RowTable(connection, isWritable: true)
      try IndexConversion.advance(rows, try MetaTable(connection), entries: 1)
      // A read-only index ignores new rows.
      rows.index = try KeyIndex(connection, isWritable: false)
      try connection.begin()
      return (connection, rows, try RequestTable(connection, isWritable: true))
    }
  }

  /// Closes the unfinished file, so that another can be created under its name.
  package func abandon() { tables = nil }

  private func writing<Result>(
    _ body: (Connection, RowTable, RequestTable) throws(SQLiteError) -> Result
  ) throws(StorageError) -> Result {
    guard let tables else { preconditionFailure("a restored state is used after it was finished") }
    return try storing("writing a restored state") { () throws(SQLiteError) in
      try body(tables.connection, tables.rows, tables.requests)
    }
  }

  /// Adds a row. Rows must be added in revision order.
  package func add(_ row: StateRow) throws(StorageError) {
    guard row.id > last else { throw .corrupt(what: "restored rows are not in revision order") }
    last = row.id
    content.update(row)
    if row.value?.isEncrypted == true { header.featureLevel = Value.levelOfEncryption }
    let replaced = try writing { (_, rows, _) throws(SQLiteError) in
      let replaced = row.version == 1 || !isIndexed ? nil : try rows.head(row.key)
      try rows.insert(row, try row.stamp.map(rows.stamps.pack), replacing: replaced)
      return replaced
    }
    guard isIndexed else {
      unindexed.rows += 1
      unindexed.steps += row.version == 1 ? 2 : 3
      return
    }
    let effect: StateEffect? =
      row.value.map {
        .put(
          ordinal: row.ordinal, key: row.key, value: $0, createRevision: row.createRevision, version: row.version,
          replaced: replaced, lease: row.lease)
      } ?? replaced.map { .delete(ordinal: row.ordinal, key: row.key, replaced: $0) }
    if let effect { header.absorb([effect], revision: row.revision) }
  }

  /// Indexes the rows so far, and returns the set hash at each of the ascending `revisions`. Later rows are indexed as
  /// they are added.
  package func buildIndex(
    hashingAt revisions: [Revision], progress: @escaping (_ rowsDone: Int, _ total: Int) -> Void
  ) throws(StorageError) -> [Digest] {
    var builder = KeyIndexBuilder(hashingAt: revisions)
    var steps: Int = 0
    try writing { (connection, rows, _) throws(SQLiteError) in
      rows.index = try KeyIndex(connection, isWritable: true)
      try builder.build(rows) { [unindexed] in
        steps += 1
        guard steps % 4_096 == 0 else { return }
        progress(Int(Double(steps) / Double(unindexed.steps) * Double(unindexed.rows)), unindexed.rows)
      }
    }
    isIndexed = true
    var hashes: [Digest] = builder.setHashes
    header.setHash = hashes.removeLast()
    header.liveKeys = builder.liveKeys
    header.liveBytes = builder.liveBytes
    return hashes
  }

  package func head(_ key: Key) throws(StorageError) -> RowHead? {
    precondition(isIndexed, "a restored state is read before it was indexed")
    return try writing { (_, rows, _) throws(SQLiteError) in try rows.head(key) }
  }

  package func rows(in range: KeyRange) throws(StorageError) -> [KeyValue] {
    precondition(isIndexed, "a restored state is read before it was indexed")
    return try writing { (_, rows, _) throws(SQLiteError) in
      var scan = try LiveScan(rows.index, range, upTo: .last, reverse: false)
      defer { scan.finish() }
      var items: [KeyValue] = []
      while let (key, id) = try scan.next() { items.append(try rows.item(key, id, keysOnly: false)) }
      return items
    }
  }

  /// Empties SQLite's cache, for the time in which another keyspace is restored.
  package func releaseMemory() throws(StorageError) {
    try writing { (connection, _, _) throws(SQLiteError) in
      try connection.commit()
      try connection.execute("PRAGMA shrink_memory")
      try connection.begin()
    }
  }

  /// Adds an idempotency key with its stored result. These must be added in revision order.
  package func remember(_ request: Identifier, _ remembered: Remembered) throws(StorageError) {
    content.update(request.bytes + remembered.bytes)
    try writing { (_, _, requests) throws(SQLiteError) in try requests.remember(request, remembered) }
  }

  package func remembers(_ request: Identifier) throws(StorageError) -> Bool {
    try writing { (_, _, requests) throws(SQLiteError) in try requests.get(request) != nil }
  }

  package func record(_ compaction: Compaction) throws(StorageError) {
    content.update(compaction.revision.rawValue)
    try writing { (_, rows, _) throws(SQLiteError) in try rows.stamps.record(compaction) }
  }

  /// Makes the file durable.
  /// - Parameter floor: compaction had removed rows up to this revision, so later backups must not claim to cover that
  ///   history.
  package func finish(floor: Revision) throws(StorageError) {
    precondition(isIndexed, "a restored state is finished before it was indexed")
    let connection = try writing { (connection, _, _) throws(SQLiteError) in
      let count = try connection.prepare("SELECT count(*) FROM requests")
      header.remembered = try count.step() ? UInt64(count.int64(0)) : 0
      count.reset()
      header.chainHead = Digest(content.value, 0, 0, 0)
      header.chainHead = Digest(of: header.bytes)
      try MetaTable(connection).set(.header, header.bytes)
      try MetaTable(connection).setSwept(RowID(firstOf: floor))
      try StateFile.setVersion(for: header, connection)
      try connection.commit()
      try connection.execute("PRAGMA journal_mode = WAL")
      return connection
    }
    tables = nil
    connection.close()
    try StateFile.sync(path, files: files)
  }

  // MARK: In a node's data directory

  /// Describes the restored states in a directory, ascending by name.
  static func all(in directory: String, files: any Files, vfs: VFS) throws(StorageError) -> [Restoration.Start] {
    var starts: [Restoration.Start] = []
    for name in try files.list(directory) where name.hasPrefix(prefix) && name.hasSuffix(".db") {
      let keyspace = String(name.dropFirst(prefix.count).dropLast(3))
      guard NodeID(keyspace) != nil else { continue }
      let header: StateHeader
      do throws(StorageError) {
        let state = try SQLiteStateStore.open(path: "\(directory)/\(name)", files: files, vfs: vfs)
        header = state.header
        state.close()
      } catch {
        guard case .corrupt = error else { throw error }
        throw .corrupt(what: "a restored-*.db file is truncated or corrupt; copy the files of 'quartet restore' again")
      }
      guard header.applied <= 2, !header.skipped.isEmpty else {
        throw .corrupt(what: "a restored-*.db file has changed since 'quartet restore' wrote it")
      }
      starts.append(
        Restoration.Start(keyspace: keyspace, base: header.base, logTime: header.logTime, digest: header.chainHead))
    }
    return starts
  }

  /// Whether the restored state of any of these keyspaces comes from a cluster with TLS.
  package static func hasHadTLS(_ keyspaces: [String], in directory: String, files: any Files) throws(StorageError)
    -> Bool
  {
    for keyspace in keyspaces {
      let state = try SQLiteStateStore.open(
        path: "\(directory)/\(name(keyspace))", files: files, vfs: try VFS.sealing(files))
      defer { state.close() }
      if state.hasHadTLS { return true }
    }
    return false
  }

  /// Returns the cluster metadata rows about suppliers, if the directory has a restored state of `system`.
  static func supplierRows(in directory: String, files: any Files, vfs: VFS) throws(StorageError) -> [ControlCopy.Row] {
    let path = "\(directory)/\(name("system"))"
    guard try files.exists(path) else { return [] }
    let state = try SQLiteStateStore.open(path: path, files: files, vfs: vfs)
    defer { state.close() }
    let rows = try state.rows(
      KeyRange(prefix: "c/supplier/"), asOf: nil, limit: Limits.rangeKeysMax, keysOnly: false, reverse: false)
    return rows.map { ControlCopy.Row(key: $0.key, value: $0.value?.bytes ?? []) }
  }

  /// Updates the restored file's header so that the Raft log in `record` continues from it. The file keeps its name and
  /// digest, so this is idempotent.
  static func bind(
    _ start: Restoration.Start, to record: GroupRecord, in directory: String, files: any Files, vfs: VFS
  ) throws(StorageError) {
    let state = try SQLiteStateStore.open(path: "\(directory)/\(name(start.keyspace))", files: files, vfs: vfs)
    defer { state.close() }
    var header = state.header
    guard header.chainHead == start.digest else {
      throw .corrupt(what: "a restored file has changed since the node started")
    }
    (header.applied, header.entryHash) = (record.last.index.rawValue, record.last.hash)
    header.configuration = record.snapshot.configuration.bytes
    try state.begin()
    try state.commit(header)
    guard try state.checkpoint() == record.last.index else { throw .locked(holder: nil) }
  }

  /// Renames a restored file to the `state-…` name that the log refers to. Call this once the genesis record is
  /// durable, because startup deletes unreferenced files with such names.
  static func adopt(as file: String, in directory: String, files: any Files) throws(StorageError) {
    let waiting = String(file.dropFirst("state-".utf8.count))
    guard waiting.hasPrefix(prefix), try !files.exists("\(directory)/\(file)"),
      try files.exists("\(directory)/\(waiting)")
    else { return }
    try files.rename("\(directory)/\(waiting)", to: "\(directory)/\(file)")
    try StateFile.remove("\(directory)/\(waiting)", files: files)
    try files.syncDirectory(directory)
  }
}
