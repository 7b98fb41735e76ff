/// Why bytes from outside were refused. Data from disk, network and clients is validated, never asserted.
public enum DecodeError: Error, Hashable, Sendable, CustomStringConvertible {
  /// The bytes ended inside the named field.
  case truncated(field: StaticText)
  /// The named field holds a value that its type does not have.
  case invalid(field: StaticText)
  /// The named field is longer than its published limit.
  case tooLong(field: StaticText)
  /// Bytes stand after the end of the value.
  case trailing(count: Int)
  /// Written by a version that this program does not know.
  case unknownVersion(UInt16)

  public var description: String {
    switch self {
    case .truncated(let field): "the data is truncated in field '\(field)'"
    case .invalid(let field): "field '\(field)' has an impossible value"
    case .tooLong(let field): "field '\(field)' is longer than its limit"
    case .trailing(let count): "\(count) unexpected bytes after the end"
    case .unknownVersion(let version): "format version \(version) is not supported by this program"
    }
  }
}

/// A name that stands in the program's text: what an error may carry without carrying anybody's data.
public struct StaticText: Hashable, Sendable, ExpressibleByStringLiteral, CustomStringConvertible {
  // Kept as the literal: a field's name is passed with every read and made a String only when a read fails.
  private let text: StaticString
  public init(stringLiteral value: StaticString) { text = value }
  public var description: String { text.description }
  public static func == (left: Self, right: Self) -> Bool { left.description == right.description }
  public func hash(into hasher: inout Hasher) { hasher.combine(description) }
}

/// Builds bytes in the formats of this project: fixed-width little-endian numbers, blobs and texts behind a 32-bit length.
///
/// Every entry, message and digest passes through here some hundred fields at a time, so room is made for many fields at
/// once and a field is one store into it.
public struct ByteWriter: Sendable {
  /// What was written, and room for more behind it. Invariant: `count <= room.count`.
  private(set) var room: [UInt8]
  /// How many bytes were written.
  public private(set) var count = 0

  public init(reserving capacity: Int = 0) { room = [UInt8](repeating: 0, count: capacity) }

  /// What was written so far.
  public var bytes: [UInt8] {
    mutating get {
      if room.count > count { room.removeLast(room.count - count) }
      return room
    }
  }

  /// The same as ``bytes``, but it keeps the spare room, which suits a writer that is reused.
  package var written: ArraySlice<UInt8> { room[..<count] }

  /// Longer values are appended as they are, not into room that was filled with zeros first.
  private static let shortBytesMax = 1_024

  @inline(__always)
  private mutating func makeRoom(_ needed: Int) {
    if room.count - count < needed { grow(by: needed) }
  }

  @inline(never)
  private mutating func grow(by needed: Int) {
    // Each long value drops the spare room. If that grew with the array, many long values would take quadratic time.
    let spare = min(room.count, Self.shortBytesMax)
    room.append(contentsOf: repeatElement(0, count: max(needed, spare, 64)))
  }

  @inline(__always)
  private mutating func store<Value: BitwiseCopyable>(_ value: Value) {
    let size = MemoryLayout<Value>.size
    makeRoom(size)
    let place = count
    room.withUnsafeMutableBytes { $0.storeBytes(of: value, toByteOffset: place, as: Value.self) }
    count += size
  }

  public mutating func u8(_ value: UInt8) { store(value) }
  public mutating func bool(_ value: Bool) { store(value ? 1 as UInt8 : 0) }
  public mutating func u16(_ value: UInt16) { store(value.littleEndian) }
  public mutating func u32(_ value: UInt32) { store(value.littleEndian) }
  public mutating func u64(_ value: UInt64) { store(value.littleEndian) }
  public mutating func i64(_ value: Int64) { store(value.littleEndian) }

  private mutating func copy(_ value: UnsafeRawBufferPointer) {
    makeRoom(value.count)
    let place = count
    room.withUnsafeMutableBytes { $0[place..<place + value.count].copyBytes(from: value) }
    count += value.count
  }

  /// The bytes alone, with no length before them.
  public mutating func raw(_ value: [UInt8]) { raw(value[...]) }
  public mutating func raw(_ value: ArraySlice<UInt8>) {
    guard value.count > Self.shortBytesMax else { return value.withUnsafeBytes { copy($0) } }
    room.removeLast(room.count - count)
    // The fields that follow must not cause another copy of the value.
    if room.capacity < count + value.count { room.reserveCapacity(max(2 * count, count + value.count + 2 * Self.shortBytesMax)) }
    room.append(contentsOf: value)
    count = room.count
  }

  /// A 32-bit length, then the bytes.
  public mutating func blob(_ value: [UInt8]) {
    u32(UInt32(value.count))
    raw(value)
  }

  /// A text as a blob of its UTF-8.
  public mutating func text(_ value: String) {
    var value = value
    value.withUTF8 { utf8 in
      u32(UInt32(utf8.count))
      copy(UnsafeRawBufferPointer(utf8))
    }
  }

  public mutating func digest(_ value: Digest) {
    store((value.word0.bigEndian, value.word1.bigEndian, value.word2.bigEndian, value.word3.bigEndian))
  }

  /// 16 bytes, most significant first.
  public mutating func identifier(_ value: Identifier) { store((value.high.bigEndian, value.low.bigEndian)) }

  /// Puts `value` over four bytes written before: a length that was not known then.
  public mutating func patchU32(_ value: UInt32, at offset: Int) {
    precondition(offset >= 0 && offset + 4 <= count, "patch of 4 bytes at \(offset) in \(count)")
    room.withUnsafeMutableBytes { $0.storeBytes(of: value.littleEndian, toByteOffset: offset, as: UInt32.self) }
  }

  /// Forgets what was written and keeps the memory.
  public mutating func removeAll() { count = 0 }
}

/// Reads what ``ByteWriter`` wrote. Total: whatever the bytes are, it returns a value or throws.
public struct ByteReader: Sendable {
  private let bytes: [UInt8]
  private var position: Int
  private let end: Int

  public init(_ bytes: [UInt8]) {
    self.bytes = bytes
    position = 0
    end = bytes.count
  }

  /// Reads only `range` of `bytes`, which must lie within them.
  public init(_ bytes: [UInt8], _ range: Range<Int>) {
    precondition(range.lowerBound >= 0 && range.upperBound <= bytes.count, "range \(range) of \(bytes.count) bytes")
    self.bytes = bytes
    position = range.lowerBound
    end = range.upperBound
  }

  /// How many bytes are left.
  public var remaining: Int { end - position }
  /// Where the next byte stands in the whole array.
  public var offset: Int { position }

  /// The bytes that were read since ``offset`` was `start`, without a copy.
  package func bytesRead(since start: Int) -> ArraySlice<UInt8> { bytes[start..<position] }

  public mutating func u8(_ field: StaticText) throws(DecodeError) -> UInt8 {
    guard remaining >= 1 else { throw .truncated(field: field) }
    defer { position += 1 }
    return bytes[position]
  }

  /// 0 or 1; anything else is refused, so that every value has one form.
  public mutating func bool(_ field: StaticText) throws(DecodeError) -> Bool {
    switch try u8(field) {
    case 0: return false
    case 1: return true
    default: throw .invalid(field: field)
    }
  }

  public mutating func u16(_ field: StaticText) throws(DecodeError) -> UInt16 { UInt16(littleEndian: try fixed(field)) }
  public mutating func u32(_ field: StaticText) throws(DecodeError) -> UInt32 { UInt32(littleEndian: try fixed(field)) }
  public mutating func u64(_ field: StaticText) throws(DecodeError) -> UInt64 { UInt64(littleEndian: try fixed(field)) }
  public mutating func i64(_ field: StaticText) throws(DecodeError) -> Int64 { Int64(littleEndian: try fixed(field)) }

  @inline(__always)
  private mutating func fixed<Number: FixedWidthInteger>(_ field: StaticText) throws(DecodeError) -> Number {
    let size = MemoryLayout<Number>.size
    guard remaining >= size else { throw .truncated(field: field) }
    let value = bytes.withUnsafeBytes { $0.loadUnaligned(fromByteOffset: position, as: Number.self) }
    position += size
    return value
  }

  /// Exactly `count` bytes.
  public mutating func raw(_ count: Int, _ field: StaticText) throws(DecodeError) -> [UInt8] {
    guard count >= 0, remaining >= count else { throw .truncated(field: field) }
    defer { position += count }
    return Array(bytes[position..<position + count])
  }

  /// A blob of at most `limit` bytes.
  public mutating func blob(_ field: StaticText, limit: Int) throws(DecodeError) -> [UInt8] {
    let count = Int(try u32(field))
    guard count <= limit else { throw .tooLong(field: field) }
    return try raw(count, field)
  }

  /// A text of at most `limit` bytes of valid UTF-8.
  public mutating func text(_ field: StaticText, limit: Int = 1024) throws(DecodeError) -> String {
    let count = Int(try u32(field))
    guard count <= limit else { throw .tooLong(field: field) }
    guard remaining >= count else { throw .truncated(field: field) }
    if count == 0 { return "" }
    let text = bytes[position..<position + count].withUnsafeBufferPointer { utf8 in
      // Most texts are ASCII, of which any bytes are valid; the check of others costs more than the rest of a command.
      utf8.allSatisfy { $0 < 0x80 } ? String(decoding: utf8, as: UTF8.self) : String(validating: utf8, as: UTF8.self)
    }
    guard let text else { throw .invalid(field: field) }
    position += count
    return text
  }

  /// Reads a text like ``text(_:limit:)``. If it has the bytes of `likely`, that is returned, and nothing is allocated.
  package mutating func text(_ field: StaticText, limit: Int, likely: String) throws(DecodeError) -> String {
    let start = position
    let count = Int(try u32(field))
    var likely = likely
    if count <= min(limit, remaining), likely.withUTF8({ $0.elementsEqual(bytes[position..<position + count]) }) {
      position += count
      return likely
    }
    position = start
    return try text(field, limit: limit)
  }

  /// A list's length, of at most `limit`, each element taking at least `minimum` bytes: so that a forged length cannot
  /// make the reader reserve memory that the bytes do not back.
  public mutating func count(_ field: StaticText, limit: Int, each minimum: Int) throws(DecodeError) -> Int {
    let count = Int(try u32(field))
    guard count <= limit else { throw .tooLong(field: field) }
    guard count * minimum <= remaining else { throw .truncated(field: field) }
    return count
  }

  public mutating func digest(_ field: StaticText) throws(DecodeError) -> Digest {
    let word0 = UInt64(bigEndian: try fixed(field))
    let word1 = UInt64(bigEndian: try fixed(field))
    let word2 = UInt64(bigEndian: try fixed(field))
    let word3 = UInt64(bigEndian: try fixed(field))
    return Digest(word0, word1, word2, word3)
  }

  public mutating func identifier(_ field: StaticText) throws(DecodeError) -> Identifier {
    let high = UInt64(bigEndian: try fixed(field))
    let low = UInt64(bigEndian: try fixed(field))
    return Identifier(high: high, low: low)
  }

  /// Refuses bytes that nobody read.
  public func finish() throws(DecodeError) {
    guard remaining == 0 else { throw .trailing(count: remaining) }
  }
}
