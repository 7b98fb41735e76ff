import QuartetBase
import QuartetModel

/// Joins the pages of a range that has no limit.
extension RangeResult {
  private static let wholeKeysMax: Int = 100_000
  private static let wholeBytesMax: Int = 64 << 20

  /// Returns the query for the rows that this result lacks, or nil if it is all that the caller asked for.
  func rest(of query: RangeQuery, at revision: Revision) throws(QuartetError) -> RangeQuery? {
    guard query.limit == 0, more, let last = items.last else { return nil }
    guard count <= Self.wholeKeysMax, items.reduce(0, { $0 + $1.encodedBytes }) < Self.wholeBytesMax else {
      throw QuartetError(
        code: .tooLarge, outcome: .notApplied,
        message: "the range has more than \(Self.wholeKeysMax) keys or \(Self.wholeBytesMax >> 20) MiB: "
          + "read it with 'allRows', or give a limit")
    }
    var rest: RangeQuery = query
    if rest.revision == .zero { rest.revision = revision }
    if query.reverse { rest.range.end = last.key } else { rest.range.start = last.key.successor }
    return rest
  }

  mutating func append(_ page: RangeResult) {
    items += page.items
    more = page.more
  }
}
