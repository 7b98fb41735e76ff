internal import QuartetBase
internal import Glibc
internal import QuartetSQLite

/// A walk over the keys of a range that were alive as of a bound, by the index alone.
///
/// Deep histories cost nothing per version: after a few entries of one key the walk seeks past the others. One walk at
/// a time may use an index's statements.
struct LiveScan {
  /// Entries of one key that are stepped over before a seek is cheaper.
  private static let stepsPerKeyMax = 8
  /// Finding a key's earlier row takes several queries, and about as long as stepping over this many entries.
  private static let lookupCost = 12

  private let index: KeyIndex
  private let bound: RowID
  private let reverse: Bool
  /// Index entries that may still be looked at.
  private var budget: Int
  private(set) var keysVisited = 0
  private let range: KeyRange
  private var lastKey: Key?
  /// Whether the walk ended for want of budget; ``rest`` is where to go on.
  private(set) var isPaused = false
  private var entries: Statement
  /// If it is false, no key is left.
  private(set) var hasEntry: Bool

  /// What was not covered yet.
  var rest: KeyRange { lastKey.map { range.rest(past: $0, reverse: reverse) } ?? range }

  init(
    _ index: KeyIndex, _ range: KeyRange, upTo bound: RowID, reverse: Bool, budget: Int = .max
  ) throws(SQLiteError) {
    self.index = index
    self.bound = bound
    self.reverse = reverse
    self.budget = budget
    self.range = range
    entries = try index.entries(range, upTo: bound, reverse: reverse)
    hasEntry = range.isEmpty ? false : try entries.step()
  }

  /// The next key and the number of its row; nil at the end or when the budget is used up.
  mutating func next() throws(SQLiteError) -> (key: Key, id: RowID)? {
    while hasEntry {
      guard budget > 0 else {
        isPaused = true
        finish()
        return nil
      }
      let key = Key(entries.bytes(0))
      let id = try newest(of: key)
      lastKey = key
      keysVisited += 1
      if let id, !id.isDeletion { return (key, id) }
    }
    return nil
  }

  /// Ends the walk early, so that it holds no read transaction open.
  mutating func finish() {
    hasEntry = false
    entries.reset()
  }

  /// The number in force of the key at which the walk stands; goes to the next key.
  private mutating func newest(of key: Key) throws(SQLiteError) -> RowID? {
    if bound == .last, index.form == .live {
      // This walk has one entry for each key.
      let id = RowID(rawValue: entries.int64(1))
      budget -= 1
      hasEntry = try entries.step()
      return id
    }
    var found: RowID?
    var steps = 0
    var hasChanged = false
    repeat {
      let id = RowID(rawValue: entries.int64(1))
      if id <= bound, !reverse || found == nil { found = id }
      if id > bound { hasChanged = true }
      steps += 1
      budget -= 1
      if steps > Self.stepsPerKeyMax {
        try seek(past: key)
        return try lookUp(key)
      }
      hasEntry = try entries.step()
    } while hasEntry && isAt(key)
    return hasChanged && index.form == .live ? try lookUp(key) : found
  }

  private mutating func lookUp(_ key: Key) throws(SQLiteError) -> RowID? {
    budget -= Self.lookupCost
    return try index.newest(key, upTo: bound)
  }

  private func isAt(_ key: Key) -> Bool {
    entries.withBlob(0) { stored in
      // Byte by byte it was half of what a range costs.
      key.bytes.withUnsafeBytes { key in
        guard key.count == stored.count, let one = key.baseAddress, let other = stored.baseAddress else {
          return key.isEmpty && stored.isEmpty
        }
        return memcmp(one, other, key.count) == 0
      }
    }
  }

  private mutating func seek(past key: Key) throws(SQLiteError) {
    // Another statement may take over, and one that was left standing would keep its read transaction open.
    entries.reset()
    let range = range.rest(past: key, reverse: reverse)
    entries = try index.entries(range, upTo: bound, reverse: reverse)
    hasEntry = range.isEmpty ? false : try entries.step()
  }
}

extension KeyRange {
  /// What a walk has yet to cover after this key.
  func rest(past key: Key, reverse: Bool) -> KeyRange {
    reverse ? KeyRange(start: start, end: key) : KeyRange(start: key.successor, end: end)
  }
}
