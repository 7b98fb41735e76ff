import QuartetBase
import QuartetModel
package import QuartetNetwork
import QuartetSQLite
package import QuartetStorage

/// A completed backup file of rows. Its body is a SQLite database, compressed with gzip and encrypted as CMS.
///
/// It is a class to avoid copies: a repository has millions of files, and several file chains can refer to each.
package final class RowFile {
  private static let schema = """
    CREATE TABLE rows(
      revision INTEGER, ordinal INTEGER, key BLOB, value BLOB, created INTEGER, version INTEGER, form INTEGER,
      digest BLOB, time_ms INTEGER, writer TEXT, via TEXT, lease INTEGER);
    CREATE TABLE requests(request BLOB, remembered BLOB);
    CREATE TABLE compactions(compaction BLOB);
    """

  /// The columns of the table `rows`, in the order of the schema.
  private enum Column: Int32 {
    case revision, ordinal, key, value, created, version, form, digest, time, writer, via, lease

    /// SQLite counts the columns of a result from 0, but the parameters of a statement from 1.
    var index: Int32 { rawValue }
    var parameter: Int32 { rawValue + 1 }
  }

  private let file: LabelledFile
  private let indexedChecksum: UInt64?
  package let label: RowFileMetadata
  package let bytes: Int

  package var path: String { file.path }
  /// The label came from an index, so the file has not been opened.
  package var isIndexed: Bool { indexedChecksum != nil }

  /// Reads the label.
  package init(_ file: LabelledFile) throws(ArchiveError) {
    self.file = file.withoutIndex
    indexedChecksum = file.indexedChecksum
    let found = try file.label { try RowFileMetadata(from: &$0) }
    label = found.label
    bytes = found.bytes
  }

  /// Throws if the system's SQLite is too old for backups. Otherwise the process would crash at its first call of a
  /// missing function.
  package static func checkLibrary(version: Int = Library.version) throws(ArchiveError) {
    let oldest = Library.versionForBackups
    guard version < oldest.number else { return }
    throw ArchiveError(
      .refused,
      "backups need SQLite \(oldest.text) or later, and this machine has \(Library.versionText): upgrade libsqlite3")
  }

  // MARK: Writing

  static func write(
    _ batch: RowBatch, _ label: RowFileMetadata, to file: LabelledFile, in repository: String,
    for recipients: EncryptionRecipients
  ) throws -> LabelledFile.FileWriteResult {
    try checkLibrary()
    let image = try image(of: batch, files: file.files)

    var label = label
    label.imageBytes = UInt64(image.count)
    label.recipients = recipients.keyHashes

    let body = try recipients.encrypt(Gzip.compress(image))
    let isEncryptable = label.header.featureLevel >= Value.levelOfEncryption
    return try file.write(body, in: repository, mayHoldEncryptedValues: isEncryptable) { label.write(to: &$0) }
  }

  /// Returns the bytes of a SQLite database that holds `batch`.
  private static func image(of batch: RowBatch, files: any Files) throws -> [UInt8] {
    let database = try Connection.inMemory(vfs: try VFS.sealing(files))
    try database.execute(schema)
    try database.begin()

    let rows = try database.prepare(
      "INSERT INTO rows VALUES (?1, ?2, ?3, ?4, ?5, ?6, ?7, ?8, ?9, ?10, ?11, ?12)")
    for row in batch.rows { try insert(row, rows) }

    let requests = try database.prepare("INSERT INTO requests VALUES (?1, ?2)")
    for (id, remembered) in batch.requests {
      try requests.bind(1, id.bytes)
      try requests.run(blob: remembered.bytes, at: 2)
    }

    let compactions = try database.prepare("INSERT INTO compactions VALUES (?1)")
    for compaction in batch.compactions {
      var writer = ByteWriter()
      compaction.write(to: &writer)
      try compactions.run(blob: writer.bytes, at: 1)
    }

    try database.commit()
    return try database.image()
  }

  private static func insert(_ row: StateRow, _ statement: Statement) throws(SQLiteError) {
    statement.clear()
    try statement.bind(Column.revision.parameter, Int64(row.revision.rawValue))
    try statement.bind(Column.ordinal.parameter, Int64(row.ordinal))
    try statement.bind(Column.key.parameter, row.key.bytes)

    if let stamp = row.stamp {
      try statement.bind(Column.time.parameter, stamp.time.milliseconds)
      try statement.bind(Column.writer.parameter, stamp.writer.name)
      try statement.bind(Column.via.parameter, stamp.writer.via)
    }

    // A deletion leaves the other columns null.
    guard let value = row.value else { return try statement.run() }
    try statement.bind(Column.created.parameter, Int64(row.createRevision.rawValue))
    try statement.bind(Column.version.parameter, Int64(row.version))
    try statement.bind(Column.form.parameter, Int64(value.form))
    try statement.bind(Column.digest.parameter, value.digest.bytes)
    if let lease = row.lease { try statement.bind(Column.lease.parameter, Int64(lease.rawValue)) }
    try statement.run(blob: value.bytes, at: Column.value.parameter)
  }

  // MARK: Reading

  /// Returns the key among `keys` that decrypts this file, or throws.
  package func key(among keys: [PrivateKey]) throws(ArchiveError) -> PrivateKey {
    guard let key = keys.first(where: { label.recipients.contains($0.keyHash) }) else {
      let wanted = label.recipients.map(\.short).joined(separator: " or ")
      let given = keys.map(\.keyHash.short).joined(separator: " or ")
      throw ArchiveError(
        .wrongKey,
        "wrong key: '\(path)' is encrypted to the key \(wanted), and not to \(given). "
          + "Give its private key with --key")
    }
    return key
  }

  /// Whether the revisions in the label are those in the file's name.
  package var matchesFileName: Bool { path.hasSuffix(".\(label.after)-\(label.through).rows") }

  /// Reopens the file with its own label instead of the index's copy, to recover from a wrong index. Returns nil if it
  /// was not indexed, is corrupt, or belongs to another cluster or keyspace.
  package func withOwnLabel() -> RowFile? {
    guard isIndexed, let own = try? RowFile(file), (try? own.body()) != nil else { return nil }
    return own.label.cluster == label.cluster && own.label.keyspace == label.keyspace ? own : nil
  }

  /// Reads the encrypted body, and checks it.
  @discardableResult
  package func body() throws(ArchiveError) -> [UInt8] {
    try file.labelAndBody(describedBy: indexedChecksum) { _ in }.body
  }

  /// Reads the whole file. It returns no row unless all of them have passed the checks.
  package func batch(_ keys: [PrivateKey]) throws(ArchiveError) -> RowBatch {
    try Self.checkLibrary()
    let key = try key(among: keys)
    guard let packed = key.decrypt(try body()) else { throw file.damaged }
    guard let image = Gzip.expand(packed, bytes: Int(label.imageBytes)) else { throw file.damaged }
    guard let batch = try? batch(in: image) else { throw file.damaged }
    guard batch.rows.count == label.rowCount else { throw file.damaged }
    return batch
  }

  private func batch(in image: [UInt8]) throws -> RowBatch {
    let database = try Connection.inMemory(image, vfs: try VFS.sealing(file.files))
    var batch = RowBatch(after: label.after, through: label.through)

    let rows = try database.prepare("SELECT * FROM rows ORDER BY rowid")
    while try rows.step() { batch.rows.append(try row(rows)) }

    let requests = try database.prepare("SELECT * FROM requests ORDER BY rowid")
    while try requests.step() {
      guard let id = Identifier(bytes: requests.bytes(0)) else { throw file.damaged }
      batch.requests.append((id, try Remembered(bytes: requests.bytes(1))))
    }

    let compactions = try database.prepare("SELECT * FROM compactions ORDER BY rowid")
    while try compactions.step() {
      var reader = ByteReader(compactions.bytes(0))
      batch.compactions.append(try Compaction(from: &reader))
    }
    guard batch.compactions.allSatisfy(isPlausible) else { throw file.damaged }

    return batch
  }

  private func isPlausible(_ compaction: Compaction) -> Bool {
    compaction.target < compaction.revision && compaction.revision <= label.through
  }

  private func row(_ found: Statement) throws -> StateRow {
    func number(_ column: Column) -> UInt64 { UInt64(bitPattern: found.int64(column.index)) }
    func bytes(_ column: Column) -> [UInt8] { found.bytes(column.index) }
    func text(_ column: Column) -> String { found.text(column.index) }
    func has(_ column: Column) -> Bool { !found.isNull(column.index) }

    let revision = Revision(number(.revision))
    guard label.holds(revision) else { throw file.damaged }
    let ordinal = number(.ordinal)
    guard ordinal <= RowID.ordinalMax else { throw file.damaged }

    var row = StateRow(
      revision: revision, ordinal: UInt32(ordinal), key: Key(bytes(.key)), value: nil,
      createRevision: Revision(number(.created)), version: number(.version))

    if has(.value) {
      var reader = ByteReader(bytes(.digest))
      let digest = try reader.digest("value's digest")
      row.value = Value(form: number(.form), digest: digest, bytes: bytes(.value))
    }

    if has(.time) {
      let time = WallTime(milliseconds: found.int64(Column.time.index))
      row.stamp = Stamp(time: time, writer: ProvenWriter(name: text(.writer), via: text(.via)))

      let isLeased = row.value != nil && has(.lease)
      if isLeased { row.lease = LeaseID(number(.lease)) }
    }
    return row
  }
}
