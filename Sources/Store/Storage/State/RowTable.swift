internal import QuartetBase
internal import QuartetModel
internal import QuartetSQLite

/// The table of changes, through one connection: what its writer, its readers and its verifier share.
final class RowTable {
  let connection: Connection
  let stamps: StampTable
  var index: KeyIndex
  private let rowAt: Statement
  private let headAt: Statement
  private let keyOf: Statement
  private let insertion: Statement?
  private let deletion: Statement?
  private let idsFrom: Statement
  private let rowsFrom: Statement
  /// The column `digest` of the row that is being inserted.
  private var digestColumn = ByteWriter()

  private static let columns = "id, created, version, size, form, digest, seal, key, value"

  /// The same columns, but the number and the key are those of an index.
  static func columns(keyedBy index: String) -> String {
    "\(index).id, created, version, size, form, digest, seal, \(index).key, value"
  }

  /// SQLite gives a text's bytes as gladly as a blob's, so a flipped bit of a column's type would not show otherwise.
  private static func hasRightTypes(_ row: Statement) -> Bool {
    (1...4).allSatisfy(row.isInteger) && row.isBlob(5) && row.isInteger(6) && row.isBlob(7) && row.isBlob(8)
  }

  /// - Parameter isWritable: also prepares what changes rows.
  init(_ connection: Connection, isWritable: Bool) throws(SQLiteError) {
    self.connection = connection
    stamps = try StampTable(connection)
    index = try KeyIndex(connection, isWritable: isWritable)
    rowAt = try connection.prepare("SELECT \(Self.columns) FROM rows WHERE id = ?1")
    keyOf = try connection.prepare("SELECT key, length(value) FROM rows WHERE id = ?1")
    headAt = try connection.prepare("SELECT id, created, version, size, digest FROM rows WHERE id = ?1")
    idsFrom = try connection.prepare("SELECT id, key FROM rows WHERE id > ?1 AND id <= ?2 ORDER BY id LIMIT ?3")
    rowsFrom = try connection.prepare("SELECT \(Self.columns) FROM rows WHERE id > ?1 ORDER BY id LIMIT ?2")
    guard isWritable else {
      (insertion, deletion) = (nil, nil)
      return
    }
    insertion = try connection.prepare("INSERT INTO rows(\(Self.columns)) VALUES (?1, ?2, ?3, ?4, ?5, ?6, ?7, ?8, ?9)")
    deletion = try connection.prepare("DELETE FROM rows WHERE id = ?1")
  }

  // MARK: one key

  /// A reader calls it in each transaction, because the writer may have converted the file.
  func followConversion() throws(SQLiteError) {
    guard index.form != .live, try StateFile.hasLiveIndex(connection) else { return }
    index = try KeyIndex(connection, isWritable: false)
  }

  /// Returns the key's row without its value, or nil if the key is not alive.
  func head(_ key: Key) throws(SQLiteError) -> RowHead? {
    try index.alive(key, at: .last).map { (id) throws(SQLiteError) in try head(id) }
  }

  /// From columns id, created, version, size, digest; nil for a deletion.
  static func head(_ statement: Statement) throws(SQLiteError) -> RowHead? {
    let id = RowID(rawValue: statement.int64(0))
    if id.isDeletion { return nil }
    guard let size = UInt32(exactly: statement.int64(3)) else { throw .damaged }
    return RowHead(
      createRevision: Revision(UInt64(bitPattern: statement.int64(1))), modRevision: id.revision, ordinal: id.ordinal,
      version: UInt64(bitPattern: statement.int64(2)), valueDigest: try digest(statement, 4), valueBytes: size,
      lease: statement.withBlob(4, lease))
  }

  /// The column `digest` holds the digest, then perhaps a stamp, and behind a stamp perhaps a lease.
  private static let leaseOffset = 32 + StampTable.Packed.byteCount

  private static func lease(in column: UnsafeRawBufferPointer) -> LeaseID? {
    guard column.count == leaseOffset + 8 else { return nil }
    return LeaseID(UInt64(littleEndian: column.loadUnaligned(fromByteOffset: leaseOffset, as: UInt64.self)))
  }

  private static func digest(_ statement: Statement, _ column: Int32) throws(SQLiteError) -> Digest {
    try statement.withBlob(column, digest(in:))
  }

  private static func digest(in column: UnsafeRawBufferPointer) throws(SQLiteError) -> Digest {
    guard column.count == 32 || column.count == leaseOffset || column.count == leaseOffset + 8 else { throw .damaged }
    func word(_ index: Int) -> UInt64 {
      UInt64(bigEndian: column.loadUnaligned(fromByteOffset: 8 * index, as: UInt64.self))
    }
    return Digest(word(0), word(1), word(2), word(3))
  }

  /// From ``columns``.
  /// - Throws: damaged when the row's bytes are not those that were written.
  /// - Parameter key: the key that the index has for it. The row's seal covers that, so the stored one need not be copied.
  private func row(_ statement: Statement, unstampedAt key: Key? = nil) throws(SQLiteError) -> StateRow {
    let id = RowID(rawValue: statement.int64(0))
    let bytes = statement.bytes(8)
    guard Int64(bytes.count) == statement.int64(3) else { throw .damaged }
    var digest: Digest?
    var lease: LeaseID?
    let packed = try statement.withBlob(5) { (column) throws(SQLiteError) -> StampTable.Packed? in
      if !id.isDeletion { (digest, lease) = (try Self.digest(in: column), Self.lease(in: column)) }
      // The stamp stands behind the digest, which a deletion lacks.
      let rest = UnsafeRawBufferPointer(rebasing: column.dropFirst(id.isDeletion ? 0 : 32).dropLast(lease == nil ? 0 : 8))
      guard rest.isEmpty || rest.count == StampTable.Packed.byteCount else { throw .damaged }
      return rest.isEmpty ? nil : StampTable.Packed(rest)
    }
    let form = UInt64(bitPattern: statement.int64(4))
    let value = digest.map { Value(form: form, digest: $0, bytes: bytes) }
    guard value?.form ?? 0 == form, !id.isDeletion || bytes.isEmpty else { throw .damaged }
    var row = StateRow(
      revision: id.revision, ordinal: id.ordinal, key: key ?? Key(statement.bytes(7)), value: value,
      createRevision: Revision(UInt64(bitPattern: statement.int64(1))),
      version: UInt64(bitPattern: statement.int64(2)), lease: lease)
    guard statement.int64(6) == row.seal(with: packed).rawValue else { throw .damaged }
    if let packed, key == nil { row.stamp = try stamps.unpack(packed) }
    return row
  }

  /// The whole row of that number, which the index has promised.
  func row(_ id: RowID) throws(SQLiteError) -> StateRow {
    try rowAt.bind(1, id.rawValue)
    defer { rowAt.reset() }
    guard try rowAt.step() else { throw .damaged }
    return try self.row(rowAt)
  }

  /// A live row as clients see it.
  func item(_ key: Key, _ id: RowID, keysOnly: Bool) throws(SQLiteError) -> KeyValue {
    if keysOnly { return try head(id).item(key, value: nil) }
    try rowAt.bind(1, id.rawValue)
    defer { rowAt.reset() }
    guard try rowAt.step() else { throw .damaged }
    return try row(rowAt, unstampedAt: key).item()
  }

  /// The row at which a statement of ``KeyIndex/wholeRows(_:reverse:)`` stands.
  func item(at statement: Statement) throws(SQLiteError) -> KeyValue {
    try row(statement, unstampedAt: Key(statement.bytes(7))).item()
  }

  /// Returns nil if the key was not alive at `bound`.
  func item(_ key: Key, at bound: RowID, keysOnly: Bool) throws(SQLiteError) -> KeyValue? {
    if bound == .last, !keysOnly, let statement = try index.wholeRow(key) {
      defer { statement.reset() }
      return try statement.step() ? row(statement, unstampedAt: key).item() : nil
    }
    guard let id = try index.alive(key, at: bound) else { return nil }
    return try item(key, id, keysOnly: keysOnly)
  }

  /// The head of the row of that number, which must be a put.
  func head(_ id: RowID) throws(SQLiteError) -> RowHead {
    try headAt.bind(1, id.rawValue)
    defer { headAt.reset() }
    guard try headAt.step(), let head = try Self.head(headAt) else { throw .damaged }
    return head
  }

  /// The key that the row of that number has; nil when there is no such row.
  func key(of id: RowID) throws(SQLiteError) -> Key? { try keyAndSize(of: id)?.key }

  private func keyAndSize(of id: RowID) throws(SQLiteError) -> (key: Key, valueBytes: Int)? {
    try keyOf.bind(1, id.rawValue)
    defer { keyOf.reset() }
    return try keyOf.step() ? (Key(keyOf.bytes(0)), Int(keyOf.int64(1))) : nil
  }

  /// Numbers of `key`'s rows below `bound`, newest first, until `body` returns false.
  func changes(_ key: Key, below bound: RowID, _ body: (RowID) throws(SQLiteError) -> Bool) throws(SQLiteError) {
    var next = try index.newest(key, upTo: bound == .last ? bound : RowID(rawValue: bound.rawValue - 1))
    while let id = next, try body(id) { next = try index.previous(key, before: id) }
  }

  // MARK: walks

  /// Numbers and keys of up to `limit` rows above `position` and through `bound`, in the order of their changes.
  func changes(after position: RowID, through bound: RowID, limit: Int) throws(SQLiteError) -> [(id: RowID, key: Key)] {
    try idsFrom.bind(1, position.rawValue)
    try idsFrom.bind(2, bound.rawValue)
    try idsFrom.bind(3, Int64(limit))
    defer { idsFrom.reset() }
    var found: [(id: RowID, key: Key)] = []
    while try idsFrom.step() { found.append((RowID(rawValue: idsFrom.int64(0)), Key(idsFrom.bytes(1)))) }
    return found
  }

  /// Hands up to `limit` rows above `position` to `body`, in the order of their changes, until it returns false: the
  /// number that the table's tree has, the key as stored, and the row, or nil where its bytes are damaged.
  func rows(
    after position: RowID, limit: Int, _ body: (RowID, Key, StateRow?) throws(SQLiteError) -> Bool
  ) throws(SQLiteError) {
    try rowsFrom.bind(1, position.rawValue)
    try rowsFrom.bind(2, Int64(limit))
    defer { rowsFrom.reset() }
    while try rowsFrom.step() {
      let id = RowID(rawValue: rowsFrom.int64(0))
      let row: StateRow?
      do throws(SQLiteError) { row = Self.hasRightTypes(rowsFrom) ? try self.row(rowsFrom) : nil } catch {
        guard error == .damaged else { throw error }
        row = nil
      }
      guard try body(id, row?.key ?? Key(rowsFrom.bytes(7)), row) else { return }
    }
  }

  // MARK: changes

  func insert(_ row: StateRow, _ stamp: StampTable.Packed?, replacing replaced: RowHead?) throws(SQLiteError) {
    guard let insertion else { preconditionFailure("a row for a table opened for reading") }
    try insertion.bind(1, row.id.rawValue)
    try insertion.bind(2, Int64(bitPattern: row.createRevision.rawValue))
    try insertion.bind(3, Int64(bitPattern: row.version))
    try insertion.bind(7, row.seal(with: stamp).rawValue)
    let value: Value? = row.value
    let bytes: [UInt8] = value?.bytes ?? []
    try insertion.bind(4, Int64(bytes.count))
    try insertion.bind(5, Int64(bitPattern: value?.form ?? 0))
    digestColumn.removeAll()
    if let digest = value?.digest { digestColumn.digest(digest) }
    stamp?.write(to: &digestColumn)
    if let lease = row.lease {
      precondition(digestColumn.count == Self.leaseOffset, "a leased row lacks its value or its stamp")
      digestColumn.u64(lease.rawValue)
    }
    try insertion.withBound(6, digestColumn.bytes) { () throws(SQLiteError) in
      try insertion.withBound(8, row.key.bytes) { () throws(SQLiteError) in try insertion.run(blob: bytes, at: 9) }
    }
    try index.add(row, replacing: replaced)
  }

  /// Deletes the rows of `key` below `id`, and the row `id` itself when it is a deletion.
  /// - Returns: the bytes of their values.
  func sweep(_ key: Key, _ id: RowID, into deleted: inout [CompactedRow]) throws(SQLiteError) -> Int {
    guard let deletion else { preconditionFailure("a sweep of a table opened for reading") }
    var next = id.isDeletion ? id : try index.previous(key, before: id)
    var bytes: Int = 0
    var successor: RowID = id
    while let gone = next {
      // A link that leads astray must not cost another key its row.
      guard let row = try keyAndSize(of: gone), row.key == key else { throw .damaged }
      bytes += row.valueBytes
      next = try index.previous(key, before: gone)
      let wasInPast: Bool = try index.remove(key, gone)
      deleted.append(
        CompactedRow(
          key: key, id: gone, head: gone.isDeletion ? nil : try head(gone), wasInPast: wasInPast, successor: successor,
          sweptAt: id))
      successor = gone
      try deletion.bind(1, gone.rawValue)
      try deletion.run()
    }
    try index.unlink(id)
    return bytes
  }
}
