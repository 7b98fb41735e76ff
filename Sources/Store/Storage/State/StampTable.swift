import QuartetBase
import QuartetModel
import QuartetSQLite

/// Stores a state file's writer names and compaction records.
///
/// Each row keeps its ``QuartetModel/Stamp`` in ten bytes: the time (6) and a writer number (4). Writer numbers are
/// local to the file. Names and compactions are stored in the existing table `meta`, so an older file needs no
/// migration.
final class StampTable {
  /// A stamp in the ten-byte form that a row stores.
  struct Packed {
    static let byteCount = 10
    let milliseconds: UInt64
    let number: UInt32

    init(_ time: WallTime, number: UInt32) {
      milliseconds = UInt64(time.milliseconds)
      self.number = number
    }

    init(_ bytes: UnsafeRawBufferPointer) {
      milliseconds = UInt64(littleEndian: bytes.loadUnaligned(as: UInt64.self)) & (1 << 48 - 1)
      number = UInt32(littleEndian: bytes.loadUnaligned(fromByteOffset: 6, as: UInt32.self))
    }

    func write(to writer: inout ByteWriter) {
      writer.u32(UInt32(truncatingIfNeeded: milliseconds))
      writer.u16(UInt16(truncatingIfNeeded: milliseconds >> 32))
      writer.u32(number)
    }
  }

  /// Base ids in `meta`. A writer is stored at `writers` plus its number, and a compaction at `compactions` plus its
  /// revision.
  private static let writers: Int64 = 1 << 32
  private static let compactions: Int64 = 1 << 48
  /// The size of the writer caches. A writer that has been evicted gets a second number, which is harmless.
  private static let cachedMax = 4_096

  private let meta: MetaTable
  private var numbers: [ProvenWriter: UInt32] = [:]
  private var names: [UInt32: ProvenWriter] = [:]

  init(_ connection: Connection) throws(SQLiteError) { meta = try MetaTable(connection) }

  /// Clears the caches, because writer numbers assigned in the rolled-back transaction may be reused.
  func rollback() { (numbers, names) = ([:], [:]) }

  func pack(_ stamp: Stamp) throws(SQLiteError) -> Packed {
    if stamp.writer.name.isEmpty { return Packed(stamp.time, number: 0) }
    if let number = numbers[stamp.writer] { return Packed(stamp.time, number: number) }
    let id = max(try meta.lastID(below: Self.compactions), Self.writers) + 1
    guard let number = UInt32(exactly: id - Self.writers) else { throw .damaged }
    var content = ByteWriter()
    stamp.writer.write(to: &content)
    try meta.set(id, content.bytes)
    if numbers.count >= Self.cachedMax { numbers = [:] }
    numbers[stamp.writer] = number
    return Packed(stamp.time, number: number)
  }

  func unpack(_ packed: Packed) throws(SQLiteError) -> Stamp {
    let time = WallTime(milliseconds: Int64(packed.milliseconds))
    if let writer = packed.number == 0 ? ProvenWriter() : names[packed.number] {
      return Stamp(time: time, writer: writer)
    }
    var content = ByteReader(try meta.get(Self.writers + Int64(packed.number)) ?? [])
    guard let writer = try? ProvenWriter(from: &content) else { throw .damaged }
    if names.count >= Self.cachedMax { names = [:] }
    names[packed.number] = writer
    return Stamp(time: time, writer: writer)
  }

  func record(_ compaction: Compaction) throws(SQLiteError) {
    var content = ByteWriter()
    compaction.write(to: &content)
    try meta.set(Self.compactions + Int64(compaction.revision.rawValue), content.bytes)
  }

  func compactions(after: Revision, through: Revision) throws(SQLiteError) -> [Compaction] {
    guard after < through else { return [] }
    var found: [Compaction] = []
    var id = try meta.lastID(below: Self.compactions + Int64(through.rawValue) + 1)
    while id > Self.compactions + Int64(after.rawValue) {
      var content = ByteReader(try meta.get(id) ?? [])
      guard let compaction = try? Compaction(from: &content) else { throw .damaged }
      found.append(compaction)
      id = try meta.lastID(below: id)
    }
    return found.reversed()
  }
}
