package import QuartetBase
package import QuartetModel

/// Pages through a long key range in sub-ranges.
///
/// Each range response counts all keys up to the end of the requested range. If every page requested the whole
/// remainder, the walk would take quadratic time. So the next request is narrowed to the keys that share the last
/// page's common prefix, and is widened again when those run out.
package struct RangeWalk: Sendable {
  /// The range to request next.
  package private(set) var range: KeyRange
  private let end: Key?
  /// The common prefix of the current sub-range. If it is empty, the sub-range extends to the end of the whole range.
  private var prefix: [UInt8] = []
  /// How many bytes to drop from the end of `prefix` to widen the sub-range once all its keys are read. It doubles
  /// while the wider sub-ranges are empty too, so that few requests are wasted.
  private var step = 1

  /// The range is split into sub-ranges only if more than this many pages remain. Splitting saves the node from
  /// counting all remaining keys for each page, but for a short range the extra requests would cost more than that.
  private static let pagesMin = 16
  private static let rowsMin = 100

  package init(_ range: KeyRange) {
    self.range = range
    end = range.end
  }

  /// - Returns: false at the end of the range.
  package mutating func advance(past page: RangeResult) -> Bool {
    if !page.items.isEmpty { step = 1 }
    if page.more, let first = page.items.first?.key, let last = page.items.last?.key {
      range.start = last.successor
      let isLong = page.items.count >= Self.rowsMin && page.count > Self.pagesMin * page.items.count
      if isLong { narrow(to: zip(first.bytes, last.bytes).prefix { $0 == $1 }.map(\.0)) }
      return true
    }
    guard !prefix.isEmpty, let reached = range.end else { return false }
    range.start = reached
    repeat {
      narrow(to: Array(prefix.dropLast(step)))
      step *= 2
    } while range.isEmpty && !prefix.isEmpty
    return !range.isEmpty
  }

  private mutating func narrow(to prefix: [UInt8]) {
    let part = prefix.isEmpty ? nil : Key(prefix).prefixEnd
    if let part, end.map({ part < $0 }) ?? true {
      (self.prefix, range.end) = (prefix, part)
    } else {
      (self.prefix, range.end) = ([], end)
    }
  }
}
