package import QuartetBase
package import QuartetModel

/// A range that is read in slices. It holds no cursor, so any reader of the state can continue it.
public struct RangeRead: Hashable, Sendable {
  package let query: RangeQuery
  /// Zero until the first slice has pinned it.
  package var revision: Revision
  /// The keys that no slice has covered yet, or nil once the read is complete.
  package var rest: KeyRange?
  /// Whether the answer takes no more rows. Counting continues.
  package private(set) var isFull: Bool
  package private(set) var items: [KeyValue] = []
  package private(set) var page: AnswerPage = AnswerPage()
  package var count: Int = 0
  /// The keys and index entries that the slices have looked at.
  package var keysVisited: Int = 0
  /// Whether it may read history that is compacted, as long as the rows have not been deleted.
  package var readsCompacted: Bool = false
  /// What the reader has found out in earlier slices.
  package var hints: Hints = Hints()

  package struct Hints: Hashable, Sendable {
    /// The revision is committed to the file, so later slices need not wait for the writer.
    package var isCommitted: Bool = false
    /// Too much has been written since the revision to derive its count from the live keys.
    package var mustWalk: Bool = false
  }

  package init(_ query: RangeQuery) {
    self.query = query
    revision = query.revision
    rest = query.range
    isFull = query.countOnly
  }

  package var result: RangeResult {
    RangeResult(items: items, more: !query.countOnly && count > items.count, count: count)
  }

  /// Whether it is known that more keys follow, and the caller does not want their number.
  package var hasSeenEnough: Bool { query.skipsCount && !query.countOnly && count > items.count }

  /// Counts a row, and adds it to the answer if it fits.
  package mutating func take(_ item: KeyValue) {
    count += 1
    let fits: Bool = page.takes(item)
    if fits { items.append(item) }
    isFull = !fits || items.count >= query.rowsWanted(of: .max)
  }

  /// Completes the read with an answer that was read in one piece.
  mutating func complete(with result: RangeResult, at revision: Revision) {
    self.revision = revision
    items = result.items
    count = result.count ?? result.items.count
    keysVisited = count
    rest = nil
  }
}
