package import QuartetBase
package import QuartetModel

/// Goes through a long range in parts.
///
/// An answer to a range counts all keys up to the range's end. If each page asked for all that is left, a walk would take time in
/// proportion to the square of the range. So a page asks up to where keys begin differently from those of the page before.
package struct RangeWalk: Sendable {
  /// To be asked for next.
  package private(set) var range: KeyRange
  private let end: Key?
  /// How the keys of the part begin; empty: the part goes to the end.
  private var prefix: [UInt8] = []
  /// Bytes by which the prefix is shortened next, when there was nothing in a part.
  private var step = 1

  /// More requests cost more than counting so few keys.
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
