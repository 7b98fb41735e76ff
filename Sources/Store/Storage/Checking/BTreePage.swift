import QuartetSQLite

/// The pointers in a page of a table or index (sqlite.org/fileformat.html, "B-tree Pages").
struct BTreePage {
  static let usableBytes: Int = PageSeal.pageBytes - PageSeal.bytes
  static let fileHeaderBytes: Int = 100

  private enum Kind: UInt8 {
    case indexInterior = 2
    case tableInterior = 5
    case indexLeaf = 10
    case tableLeaf = 13

    var isInterior: Bool { self == .indexInterior || self == .tableInterior }
    var isTable: Bool { self == .tableLeaf || self == .tableInterior }
  }

  private(set) var children: [Int] = []
  private(set) var overflowChains: [(first: Int, length: Int)] = []
  private var lastRowID: Int = .min

  /// Returns nil unless the row ids ascend, and cells, free blocks and fragments fill the content area without overlap.
  init?(_ page: UnsafeRawBufferPointer, isFirst: Bool) {
    let header: Int = isFirst ? Self.fileHeaderBytes : 0
    guard let kind = Kind(rawValue: page[header]) else { return nil }
    let cellCount: Int = page.bigEndian(at: header + 3, count: 2)
    let contentStart: Int = page.bigEndian(at: header + 5, count: 2)
    let pointers: Int = header + (kind.isInterior ? 12 : 8)
    guard pointers + 2 * cellCount <= contentStart, contentStart <= Self.usableBytes else { return nil }
    if kind.isInterior { children.append(page.bigEndian(at: header + 8)) }

    var used: [Range<Int>] = []
    used.reserveCapacity(cellCount)
    for cell in 0..<cellCount {
      let start: Int = page.bigEndian(at: pointers + 2 * cell, count: 2)
      guard let end = readCell(page, at: start, kind) else { return nil }
      used.append(start..<max(end, start + 4))
    }
    var block: Int = page.bigEndian(at: header + 1, count: 2)
    while block != 0 {
      let next: Int = page.bigEndian(at: block, count: 2)
      let end: Int = block + page.bigEndian(at: block + 2, count: 2)
      guard end >= block + 4, next == 0 || next >= end + 4 else { return nil }
      used.append(block..<end)
      block = next
    }

    used.sort { $0.lowerBound < $1.lowerBound }
    var end: Int = contentStart
    for range in used {
      guard range.lowerBound >= end else { return nil }
      end = range.upperBound
    }
    let fragmentBytes: Int = Self.usableBytes - contentStart - used.reduce(0) { $0 + $1.count }
    guard end <= Self.usableBytes, fragmentBytes == page[header + 7] else { return nil }
  }

  /// Records a cell's pointers, and returns the offset of its end.
  private mutating func readCell(_ page: UnsafeRawBufferPointer, at start: Int, _ kind: Kind) -> Int? {
    var offset: Int = start
    if kind.isInterior {
      children.append(page.bigEndian(at: offset))
      offset += 4
    }
    let payload: Int = kind == .tableInterior ? 0 : page.varint(at: &offset)
    guard (0...Int(Int32.max)).contains(payload) else { return nil }
    if kind.isTable {
      let id: Int = page.varint(at: &offset)
      guard id > lastRowID else { return nil }
      lastRowID = id
    }

    let localMax: Int = kind.isTable ? Self.usableBytes - 35 : (Self.usableBytes - 12) * 64 / 255 - 23
    guard payload > localMax else { return offset + payload }
    let localMin: Int = (Self.usableBytes - 12) * 32 / 255 - 23
    let perPage: Int = Self.usableBytes - 4
    let remainder: Int = localMin + (payload - localMin) % perPage
    let local: Int = remainder <= localMax ? remainder : localMin
    overflowChains.append((page.bigEndian(at: offset + local), (payload - local + perPage - 1) / perPage))
    return offset + local + 4
  }
}

extension RandomAccessCollection<UInt8> where Index == Int {
  /// Reads an unsigned number. Bytes beyond the end count as zero, because a corrupt page may hold any offset.
  func bigEndian(at offset: Int, count: Int = 4) -> Int {
    (offset..<offset + count).reduce(0) { $0 << 8 | ($1 < endIndex ? Int(self[$1]) : 0) }
  }

  /// Reads one of SQLite's variable-length integers, and moves `offset` past it.
  fileprivate func varint(at offset: inout Int) -> Int {
    var value: Int = 0
    for length in 1...9 {
      let byte: Int = bigEndian(at: offset, count: 1)
      offset += 1
      value = length == 9 ? value << 8 | byte : value << 7 | byte & 0x7F
      if byte < 0x80 { break }
    }
    return value
  }
}
