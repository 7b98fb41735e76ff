package import QuartetBase

/// What the steps of one list have changed so far, over a state that does not show it yet.
///
/// A deletion is kept as its range, so that later steps skip the deleted keys instead of visiting each.
package struct Overlay<Row> {
  /// A part of a range.
  package enum Segment {
    /// No step has changed any of these keys.
    case untouched(KeyRange)
    case put(Key, Row)
  }

  /// Invariant: ascending by key, each key once.
  private var puts: [(key: Key, row: Row)] = []
  private var deleted: [KeyRange] = []

  package init() {}

  /// The position of the first put whose key is not before `key`.
  private func position(_ key: Key) -> Int {
    var low = 0
    var high = puts.count
    while low < high {
      let middle = (low + high) / 2
      if puts[middle].key < key { low = middle + 1 } else { high = middle }
    }
    return low
  }

  /// The row of `key`, or `.some(nil)` if it was deleted; nil when no step has touched it.
  func change(of key: Key) -> Row?? {
    let position = position(key)
    if position < puts.count, puts[position].key == key { return puts[position].row }
    return deleted.contains { $0.contains(key) } ? .some(nil) : nil
  }

  package mutating func put(_ key: Key, _ row: Row) {
    let position = position(key)
    if position < puts.count, puts[position].key == key {
      puts[position].row = row
    } else {
      puts.insert((key, row), at: position)
    }
  }

  package mutating func delete(_ range: KeyRange) {
    guard !range.isEmpty else { return }
    puts.removeAll { range.contains($0.key) }
    deleted.append(range)
  }

  /// The parts of `range` that may hold keys, in key order or its reverse.
  package func segments(of range: KeyRange, reverse: Bool) -> [Segment] {
    var changes: [(range: KeyRange, row: Row?)] = deleted.filter(range.overlaps).map { ($0, nil) }
    for (key, row) in puts[position(range.start)...].prefix(while: { range.contains($0.key) }) {
      changes.append((KeyRange(only: key), row))
    }
    changes.sort { $0.range.start < $1.range.start }

    var segments: [Segment] = []
    // The first key that no change so far covers; nil once one has reached the end of all keys.
    var next: Key? = range.start
    for (changed, row) in changes {
      if let start = next, start < changed.start {
        segments.append(.untouched(KeyRange(start: start, end: changed.start)))
      }
      if let row { segments.append(.put(changed.start, row)) }
      next = next.flatMap { start in changed.end.map { max(start, $0) } }
    }
    if let next, case let rest = KeyRange(start: next, end: range.end), !rest.isEmpty { segments.append(.untouched(rest)) }
    return reverse ? segments.reversed() : segments
  }
}

extension KeyRange {
  fileprivate func overlaps(_ other: KeyRange) -> Bool {
    if let end, end <= other.start { return false }
    if let otherEnd = other.end, otherEnd <= start { return false }
    return true
  }
}
