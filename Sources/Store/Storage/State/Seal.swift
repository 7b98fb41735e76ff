internal import QuartetBase

/// What a stored row carries over all its other bytes, so that a bit that flips on the disk is found by whoever reads the
/// row: SQLite itself notices damage to its own structures alone.
struct Seal: Hashable {
  /// As a column has it.
  let rawValue: Int64

  /// - Parameters:
  ///   - kind: the table; the same bytes in two tables have two seals.
  ///   - first: a column of fixed width, as are the next two; 0 for none.
  ///   - content: the column that is not.
  init(_ kind: Kind, _ first: UInt64, _ second: UInt64 = 0, _ third: UInt64 = 0, content: [UInt8]) {
    var checksum = kind.checksum
    checksum.update(first)
    checksum.update(second)
    checksum.update(third)
    checksum.update(content)
    self.init(checksum)
  }

  init(_ checksum: Checksum) { rawValue = Int64(bitPattern: checksum.value) }

  enum Kind: UInt8 {
    case meta = 1
    case row = 2
    case session = 3
    case result = 4
    case request = 5

    var checksum: Checksum { Checksum(seed: UInt64(rawValue)) }
  }
}
