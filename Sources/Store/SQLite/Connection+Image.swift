import CQuartetSQLite

/// Converts in-memory databases to and from the bytes of a database file (sqlite.org/c3ref/serialize.html).
extension Connection {
  /// Opens a copy of `image` for reading, or an empty database if it is nil.
  package static func inMemory(_ image: [UInt8]? = nil, vfs: VFS) throws(SQLiteError) -> Connection {
    let connection = try Connection(":memory:", vfs: vfs, mode: .create)
    guard let image else { return connection }
    guard let copy = sqlite3_malloc64(UInt64(image.count)) else { throw SQLiteError(extended: SQLITE_NOMEM) }
    copy.copyMemory(from: image, byteCount: image.count)
    let (size, flags) = (Int64(image.count), SQLITE_DESERIALIZE_FREEONCLOSE | SQLITE_DESERIALIZE_READONLY)
    try connection.check(
      sqlite3_deserialize(
        connection.handle, "main", copy.assumingMemoryBound(to: UInt8.self), size, size, UInt32(flags)))
    return connection
  }

  package func image() throws(SQLiteError) -> [UInt8] {
    var size: Int64 = 0
    guard let bytes = sqlite3_serialize(handle, "main", &size, 0) else { throw SQLiteError(extended: SQLITE_NOMEM) }
    defer { sqlite3_free(bytes) }
    return Array(UnsafeBufferPointer(start: bytes, count: Int(size)))
  }
}
