package import QuartetBase

/// The position at which a scrub (a background integrity check of a state file) resumes: at a key, or in one of the
/// tables that are not ordered by key.
///
/// ``DigestResult/next`` carries the cursor as a key, so table positions are encoded as pseudo-keys. These are one byte
/// longer than ``QuartetBase/Limits/keyBytesMax`` and end in 1. A real range bound of that length is a key's successor
/// and ends in 0, so the two cannot collide.
package enum ScrubCursor: Hashable {
  case key(Key)
  /// Resume in the table of rows, after this row id.
  case rows(after: Int64)
  /// Resume in the stored session results, after this session and sequence number.
  case results(session: Int64, sequence: Int64)
  /// Resume in the table of idempotency keys, after this row number.
  case requests(after: Int64)
  /// Resume the sequential check that the node keeps under this number, or start one if there is none. It covers all
  /// keys whatever the range's end, and its last slice has the totals. If the node must check by key instead, it
  /// answers with the empty key as the next cursor. `done` is a fraction from 0 to 1.
  case tableScan(number: Int64, done: Double)

  package static let newTableScan: ScrubCursor = .tableScan(number: 0, done: 0)
  private static let doneScale: Double = 1e9

  private static let byteCount = Limits.keyBytesMax + 1
  private static let mark: UInt8 = 1
  private static let tailBytes = 18

  package init(_ start: Key) {
    let bytes = start.bytes
    let head = Self.byteCount - Self.tailBytes
    guard bytes.count == Self.byteCount, bytes.last == Self.mark, bytes[..<head].allSatisfy({ $0 == 0xFF }) else {
      self = .key(start)
      return
    }
    func number(_ offset: Int) -> Int64 {
      Int64(bitPattern: bytes[(head + offset)..<(head + offset + 8)].reduce(0) { $0 << 8 | UInt64($1) })
    }
    switch bytes[head] {
    case 1: self = .rows(after: number(1))
    case 2: self = .results(session: number(1), sequence: number(9))
    case 3: self = .requests(after: number(1))
    case 4: self = .tableScan(number: number(1), done: min(max(Double(number(9)) / Self.doneScale, 0), 1))
    default: self = .key(start)
    }
  }

  package var isTableScan: Bool { if case .tableScan = self { true } else { false } }

  /// Estimates the progress of a whole check. In a check by key, the keys and the table of rows count as half each.
  package func fractionDone(keysRead: UInt64, of keys: UInt64, at revision: Revision) -> Double {
    switch self {
    case .tableScan(_, let done): done
    case .key: 0.5 * min(1, Double(keysRead) / Double(max(keys, 1)))
    // A row id holds its revision above the lowest 15 bits.
    case .rows(let after): 0.5 + 0.5 * min(1, Double(max(after, 0) >> 15) / Double(max(revision.rawValue, 1)))
    case .results, .requests: 1
    }
  }

  package var key: Key {
    switch self {
    case .key(let key): key
    case .rows(let after): Self.key(1, after, 0)
    case .results(let session, let sequence): Self.key(2, session, sequence)
    case .requests(let after): Self.key(3, after, 0)
    case .tableScan(let number, let done): Self.key(4, number, Int64(done * Self.doneScale))
    }
  }

  private static func key(_ kind: UInt8, _ first: Int64, _ second: Int64) -> Key {
    var bytes = [UInt8](repeating: 0xFF, count: byteCount - tailBytes)
    bytes.append(kind)
    for number in [first, second] {
      withUnsafeBytes(of: number.bigEndian) { bytes.append(contentsOf: $0) }
    }
    bytes.append(mark)
    return Key(bytes)
  }
}

extension DigestQuery {
  /// Asks for the next slice of a check of the whole state.
  package init(from cursor: Key, at revision: Revision = .zero) {
    self.init(revision: revision, range: KeyRange(start: cursor, end: nil), limit: 0, perRow: false)
  }
}

extension DigestResult {
  package static let empty = DigestResult(setHash: .zero, rows: 0, next: nil, members: [], damaged: [], error: "")

  package init(corruption: StaticText) {
    self = .empty
    error = "corruption found: \(corruption)"
  }
}
