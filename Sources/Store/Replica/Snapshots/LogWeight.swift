import QuartetBase

/// How many bytes the entries of a log have, in pieces: exact enough to cut by.
struct LogWeight: Sendable {
  private struct Piece {
    var first: LogIndex
    var last: LogIndex
    var bytes: Int

    /// What its entries from `index` on have, if they are alike.
    func bytes(from index: LogIndex) -> Int {
      guard index > first else { return bytes }
      guard index <= last else { return 0 }
      return Int(Double(bytes) * Double(last - index + 1) / Double(last - first + 1))
    }
  }

  private static let pieceBytes = 1 << 20

  /// Ascending, without gaps.
  private var pieces: [Piece] = []

  /// Of a log that was read at a start: what all its entries have.
  init(first: LogIndex, last: LogIndex, bytes: Int) {
    if last >= first, bytes > 0 { pieces = [Piece(first: first, last: last, bytes: bytes)] }
  }

  /// Takes note of an entry. One that takes the place of others ends the log.
  mutating func append(_ index: LogIndex, bytes: Int) {
    while let newest = pieces.last, newest.last >= index {
      guard newest.first < index else {
        pieces.removeLast()
        continue
      }
      pieces[pieces.count - 1] = Piece(
        first: newest.first, last: index - 1, bytes: newest.bytes - newest.bytes(from: index))
    }
    if let newest = pieces.last, newest.last + 1 == index, newest.bytes < Self.pieceBytes {
      pieces[pieces.count - 1].last = index
      pieces[pieces.count - 1].bytes += bytes
    } else {
      // After a snapshot the log begins elsewhere.
      if pieces.last.map({ $0.last + 1 != index }) ?? false { pieces = [] }
      pieces.append(Piece(first: index, last: index, bytes: bytes))
    }
  }

  mutating func cut(through index: LogIndex) {
    let gone = pieces.prefix { $0.last <= index }.count
    pieces.removeFirst(gone)
    guard let first = pieces.first, first.first <= index else { return }
    pieces[0] = Piece(first: index + 1, last: first.last, bytes: first.bytes(from: index + 1))
  }

  /// Bytes of the entries through `index`.
  func bytes(through index: LogIndex) -> Int {
    var sum = 0
    for piece in pieces where piece.first <= index { sum += piece.bytes - piece.bytes(from: index + 1) }
    return sum
  }

  /// The newest entry that does not fit into the newest `limit` bytes; zero when all fit.
  func excess(over limit: Int) -> LogIndex {
    var left = limit
    for piece in pieces.reversed() {
      guard piece.bytes > left else {
        left -= piece.bytes
        continue
      }
      let count = piece.last - piece.first + 1
      let fitting = UInt64(Double(count) * Double(left) / Double(piece.bytes))
      return piece.last - min(fitting, count - 1)
    }
    return .zero
  }
}
