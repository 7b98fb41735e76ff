import QuartetBase
import QuartetModel
import Synchronization

/// The rows that a desk has read or written lately. A first try decides on them without asking the cluster. They may be
/// out of date, which the conditions of its transaction find out.
package final class RecentRows: Sendable {
  /// When the younger generation is this large, it replaces the older one.
  private static let bytesMax = 4 << 20
  private static let entryBytes = 128
  /// Resources, their heads, units, and the work of an encounter. Other rows are seldom read twice.
  private static let prefixes: [[UInt8]] = ["r/", "v/", "u/", "ix/open/", "ix/need/"].map { Array($0.utf8) }

  private struct Generations {
    var young: [RowAddress: PinnedRow] = [:]
    var old: [RowAddress: PinnedRow] = [:]
    var youngBytes = 0
  }

  private let generations = Mutex(Generations())

  package init() {}

  func row(_ address: RowAddress) -> PinnedRow? { generations.withLock { $0.young[address] ?? $0.old[address] } }

  func remember(_ row: PinnedRow, at address: RowAddress) {
    guard Self.prefixes.contains(where: address.key.bytes.starts(with:)) else { return }
    generations.withLock { rows in
      rows.young[address] = row
      rows.youngBytes += Self.entryBytes + address.key.bytes.count + (row.bytes?.count ?? 0)
      if rows.youngBytes > Self.bytesMax { rows = Generations(old: rows.young) }
    }
  }

  func remember(_ operations: [Operation], of nation: Nation, at revision: Revision) {
    for operation in operations {
      switch operation {
      case .put(let key, let value, _):
        remember(PinnedRow(bytes: value.bytes, revision: revision), at: RowAddress(nation, key))
      case .delete(let range, _): remember(.absent, at: RowAddress(nation, range.start))
      case .range: break
      }
    }
  }
}
