import QuartetBase
package import QuartetModel

/// Joins the pages of a range that has no limit.
extension RangeResult {
  private static let wholeKeysMax: Int = 100_000
  private static let wholeBytesMax: Int = 64 << 20

  /// Returns the query for the rows that this result lacks, or nil if it is all that the caller asked for.
  func rest(of query: RangeQuery, at revision: Revision) throws(QuartetError) -> RangeQuery? {
    guard query.limit == 0, var rest = query.rest(after: self) else { return nil }
    let keys: Int = count ?? items.count
    guard keys <= Self.wholeKeysMax, items.reduce(0, { $0 + $1.encodedBytes }) < Self.wholeBytesMax else {
      throw QuartetError(
        code: .tooLarge, outcome: .notApplied,
        message: "the range has more than \(Self.wholeKeysMax) keys or \(Self.wholeBytesMax >> 20) MiB: "
          + "read it with 'allRows', or give a limit")
    }
    if rest.revision == .zero { rest.revision = revision }
    return rest
  }

  mutating func append(_ page: RangeResult) {
    items += page.items
    more = page.more
  }

  /// Drops the count if the query did not ask for one. A node of protocol 8 counts regardless.
  func answering(_ query: RangeQuery) -> RangeResult {
    query.skipsCount && more ? RangeResult(items: items, more: true, count: nil) : self
  }
}

extension RangeQuery {
  var uncountedIfLimited: RangeQuery {
    var query: RangeQuery = self
    query.skipsCount = limit > 0 && !countOnly
    return query
  }

  /// Returns the query for the keys beyond `page`, or nil if there are none. It skips their count, which would make a
  /// walk through a long range take quadratic time.
  package func rest(after page: RangeResult) -> RangeQuery? {
    guard page.more, let last = page.items.last else { return nil }
    var rest: RangeQuery = self
    rest.skipsCount = true
    if reverse { rest.range.end = last.key } else { rest.range.start = last.key.successor }
    return rest
  }
}
