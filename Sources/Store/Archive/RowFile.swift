import CQuartetZlib
import QuartetBase
import QuartetModel
package import QuartetNetwork
import QuartetSQLite
package import QuartetStorage

/// A finished file of rows. Its body is a SQLite database, compressed as gzip and encrypted as CMS.
package struct RowFile {
  private static let schema = """
    CREATE TABLE rows(
      revision INTEGER, ordinal INTEGER, key BLOB, value BLOB, created INTEGER, version INTEGER, form INTEGER,
      digest BLOB, time_ms INTEGER, writer TEXT, via TEXT, lease INTEGER);
    CREATE TABLE requests(request BLOB, remembered BLOB);
    CREATE TABLE compactions(compaction BLOB);
    """

  package let file: LabelledFile
  package let label: RowLabel
  package let bytes: Int

  package var path: String { file.path }

  /// Reads the label.
  package init(_ file: LabelledFile) throws(ArchiveError) {
    self.file = file
    (label, bytes) = try file.label { try RowLabel(from: &$0) }
  }

  // MARK: Writing

  static func write(
    _ batch: RowBatch, _ label: RowLabel, to file: LabelledFile, in repository: String, for recipients: Recipients
  ) throws {
    let database = try Connection.inMemory(vfs: try VFS.sealing(file.files))
    try database.execute(schema)
    try database.begin()
    let rows = try database.prepare("INSERT INTO rows VALUES (?1, ?2, ?3, ?4, ?5, ?6, ?7, ?8, ?9, ?10, ?11, ?12)")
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
    let image = try database.image()
    var label = label
    (label.imageBytes, label.recipients) = (UInt64(image.count), recipients.keyHashes)
    try file.write(try recipients.encrypt(gzip(image)), in: repository) { label.write(to: &$0) }
  }

  private static func insert(_ row: StateRow, _ statement: Statement) throws(SQLiteError) {
    statement.clear()
    try statement.bind(1, Int64(row.revision.rawValue))
    try statement.bind(2, Int64(row.ordinal))
    try statement.bind(3, row.key.bytes)
    if let stamp = row.stamp {
      try statement.bind(9, stamp.time.milliseconds)
      try statement.bind(10, stamp.writer.name)
      try statement.bind(11, stamp.writer.via)
    }
    guard let value = row.value else { return try statement.run() }
    try statement.bind(5, Int64(row.createRevision.rawValue))
    try statement.bind(6, Int64(row.version))
    try statement.bind(7, Int64(value.form))
    try statement.bind(8, value.digest.bytes)
    if let lease = row.lease { try statement.bind(12, Int64(lease.rawValue)) }
    try statement.run(blob: value.bytes, at: 4)
  }

  // MARK: Reading

  /// Returns the one of `keys` that opens the file.
  package func key(among keys: [PrivateKey]) throws(ArchiveError) -> PrivateKey {
    guard let key = keys.first(where: { label.recipients.contains($0.keyHash) }) else {
      let wanted = label.recipients.map(\.short).joined(separator: " or ")
      throw ArchiveError(
        .wrongKey,
        "wrong key: '\(path)' is encrypted to the key \(wanted), and not to "
          + keys.map(\.keyHash.short).joined(separator: " or "))
    }
    return key
  }

  /// Nothing of the file is used before all of it has passed its checks.
  package func batch(_ keys: [PrivateKey]) throws(ArchiveError) -> RowBatch {
    guard let packed = try key(among: keys).decrypt(try file.body()),
      let image = Self.gunzip(packed, bytes: Int(label.imageBytes)), let batch = try? batch(in: image),
      batch.rows.count == label.rowCount
    else { throw file.damaged }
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
    guard batch.compactions.allSatisfy({ $0.target < $0.revision && $0.revision <= label.through }) else {
      throw file.damaged
    }
    return batch
  }

  private func row(_ found: Statement) throws -> StateRow {
    func number(_ column: Int32) -> UInt64 { UInt64(bitPattern: found.int64(column)) }
    let revision = Revision(number(0))
    guard revision > label.after, revision <= label.through, number(1) <= RowID.ordinalMax else { throw file.damaged }
    var row = StateRow(
      revision: revision, ordinal: UInt32(number(1)), key: Key(found.bytes(2)), value: nil,
      createRevision: Revision(number(4)), version: number(5))
    if !found.isNull(3) {
      var digest = ByteReader(found.bytes(7))
      row.value = Value(form: number(6), digest: try digest.digest("value's digest"), bytes: found.bytes(3))
    }
    if !found.isNull(8) {
      let writer = ProvenWriter(name: found.text(9), via: found.text(10))
      row.stamp = Stamp(time: WallTime(milliseconds: found.int64(8)), writer: writer)
      if row.value != nil, !found.isNull(11) { row.lease = LeaseID(number(11)) }
    }
    return row
  }

  // MARK: gzip

  private static func gzip(_ plain: [UInt8]) -> [UInt8] {
    // Deflate adds 5 bytes to a block that it cannot compress, and blocks have at least 16 KiB.
    let packed = run(plain, room: plain.count + plain.count / 1_000 + 1_024, quartet_begin_gzip, deflate, deflateEnd)
    guard let packed else { preconditionFailure("zlib has no memory") }
    return packed
  }

  private static func gunzip(_ packed: [UInt8], bytes: Int) -> [UInt8]? {
    run(packed, room: bytes + 1, quartet_begin_gunzip, inflate, inflateEnd)
  }

  private static func run(
    _ input: [UInt8], room: Int, _ begin: (z_streamp?) -> Int32, _ work: (z_streamp?, Int32) -> Int32,
    _ end: (z_streamp?) -> Int32
  ) -> [UInt8]? {
    var (stream, isDone) = (z_stream(), false)
    let output = [UInt8](unsafeUninitializedCapacity: room) { output, count in
      // zlib keeps the address of the stream.
      withUnsafeMutablePointer(to: &stream) { stream in
        guard begin(stream) == Z_OK else { return }
        input.withUnsafeBufferPointer { input in
          (stream.pointee.next_in, stream.pointee.avail_in) = (.init(mutating: input.baseAddress), UInt32(input.count))
          (stream.pointee.next_out, stream.pointee.avail_out) = (output.baseAddress, UInt32(room))
          isDone = work(stream, Z_FINISH) == Z_STREAM_END
        }
        count = Int(stream.pointee.total_out)
        _ = end(stream)
      }
    }
    return isDone ? output : nil
  }
}
