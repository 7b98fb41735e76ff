import QuartetBase
import QuartetModel
import Synchronization

/// A cache of the rows that this client has recently read or written. An operation's first attempt uses them instead of
/// reading from the cluster. If one is stale, the transaction's conditions fail and the operation is retried.
package struct RecentRows: Sendable {
  /// When the younger generation is this large, it replaces the older one.
  private static let bytesMax = 4 << 20
  private static let entryBytes = 128
  /// The key prefixes that are cached: resources, their version metadata, unit assignments and each encounter's open
  /// tasks. Other rows are seldom read twice.
  private static let prefixes: [[UInt8]] = ["r/", "v/", "u/", "ix/open/", "ix/need/"].map { Array($0.utf8) }

  private struct RowCacheKey: Hashable {
    var caller: Principal?
    var address: RowAddress
  }

  private struct RowCacheGenerations {
    var young: [RowCacheKey: PinnedRow] = [:]
    var old: [RowCacheKey: PinnedRow] = [:]
    var youngBytes = 0
  }

  private final class RowCacheStorage: Sendable {
    let generations = Mutex(RowCacheGenerations())
  }

  private var memory = RowCacheStorage()
  private var caller: Principal?

  package init() {}

  /// Returns a view of the cache that is private to one caller. Cache hits bypass permission checks, so sharing entries
  /// could reveal another caller's rows, or the fact that they were read.
  func of(_ caller: Principal?) -> RecentRows {
    var own = self
    own.caller = caller
    return own
  }

  static func keeps(_ key: Key) -> Bool {
    let first = key.bytes.first
    return prefixes.contains { $0[0] == first && key.bytes.starts(with: $0) }
  }

  func row(_ address: RowAddress) -> PinnedRow? {
    let place = RowCacheKey(caller: caller, address: address)
    return memory.generations.withLock { $0.young[place] ?? $0.old[place] }
  }

  func remember(_ row: PinnedRow, at address: RowAddress) {
    guard Self.keeps(address.key) else { return }
    memory.generations.withLock { rows in
      rows.young[RowCacheKey(caller: caller, address: address)] = row
      rows.youngBytes += Self.entryBytes + address.key.bytes.count + (row.bytes?.count ?? 0)
      if rows.youngBytes > Self.bytesMax { rows = RowCacheGenerations(old: rows.young) }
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
