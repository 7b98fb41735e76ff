internal import QuartetBase
internal import QuartetModel
internal import QuartetSQLite

/// The table of single values.
final class MetaTable {
  private let read: Statement
  private let write: Statement
  private let last: Statement

  init(_ connection: Connection) throws(SQLiteError) {
    read = try connection.prepare("SELECT content, seal FROM meta WHERE id = ?1")
    write = try connection.prepare("INSERT OR REPLACE INTO meta(id, content, seal) VALUES (?1, ?2, ?3)")
    last = try connection.prepare("SELECT id FROM meta WHERE id < ?1 ORDER BY id DESC LIMIT 1")
  }

  private static func seal(_ item: Int64, _ content: [UInt8]) -> Int64 {
    Seal(.meta, UInt64(item), content: content).rawValue
  }

  /// nil when it was never set.
  /// - Throws: damaged when the bytes are not those that were set.
  func get(_ item: Int64) throws(SQLiteError) -> [UInt8]? {
    try read.bind(1, item)
    defer { read.reset() }
    guard try read.step() else { return nil }
    let content = read.bytes(0)
    guard read.int64(1) == Self.seal(item, content) else { throw .damaged }
    return content
  }

  func set(_ item: Int64, _ content: [UInt8]) throws(SQLiteError) {
    try write.bind(1, item)
    try write.bind(2, content)
    try write.bind(3, Self.seal(item, content))
    try write.run()
  }

  func set(_ item: StateFile.Meta, _ content: [UInt8]) throws(SQLiteError) { try set(item.rawValue, content) }

  /// The greatest id below `bound`, or zero.
  func lastID(below bound: Int64) throws(SQLiteError) -> Int64 {
    try last.bind(1, bound)
    defer { last.reset() }
    return try last.step() ? last.int64(0) : 0
  }

  func header() throws(SQLiteError) -> StateHeader {
    guard let bytes = try get(StateFile.Meta.header.rawValue) else { throw .damaged }
    do throws(DecodeError) { return try StateHeader(bytes: bytes) } catch { throw .damaged }
  }

  /// The last row that was looked at after compaction; zero before the first.
  func swept() throws(SQLiteError) -> RowID {
    guard let bytes = try get(StateFile.Meta.swept.rawValue) else { return RowID(rawValue: 0) }
    var reader = ByteReader(bytes)
    do throws(DecodeError) {
      let position = RowID(rawValue: try reader.i64("swept"))
      try reader.finish()
      return position
    } catch { throw .damaged }
  }

  func setSwept(_ position: RowID) throws(SQLiteError) {
    var writer = ByteWriter(reserving: 8)
    writer.i64(position.rawValue)
    try set(.swept, writer.bytes)
  }
}
