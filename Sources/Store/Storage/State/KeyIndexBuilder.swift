import QuartetBase
import QuartetModel
import QuartetSQLite

/// Builds the ``KeyIndex`` of a restored state from its rows, and computes its set hashes on the way.
///
/// Indexing each row as it arrives would read and write the index at random. So SQLite sorts the rows in temporary
/// files, and each table is written in its own order.
struct KeyIndexBuilder {
  private struct Row {
    let key: Key
    let id: RowID
    /// Nil for a tombstone.
    let head: RowHead?
  }

  private let revisions: [Revision]
  /// The change of the set hash up to each of `revisions`, and after the last.
  private var changes: [Digest]
  private(set) var liveKeys: UInt64 = 0
  private(set) var liveBytes: UInt64 = 0

  /// - Parameter revisions: the revisions whose set hashes are wanted, ascending.
  init(hashingAt revisions: [Revision]) {
    self.revisions = revisions
    changes = Array(repeating: .zero, count: revisions.count + 1)
  }

  /// The set hash at each of the revisions, followed by that of the whole state.
  var setHashes: [Digest] {
    var sum: Digest = .zero
    return changes.map { change in
      sum.insert(change)
      return sum
    }
  }

  /// - Parameter onStep: called twice for each row, and once more if it replaces another.
  mutating func build(_ rows: RowTable, onStep: @escaping () -> Void) throws(SQLiteError) {
    let connection: Connection = rows.connection
    try connection.defineRowCounter(onStep)
    try connection.execute("CREATE TEMP TABLE unsorted_links(id, previous)")
    let link = try connection.prepare("INSERT INTO unsorted_links VALUES (?1, ?2)")
    let sorted = try connection.prepare(
      "SELECT id, created, version, size, digest, key FROM rows WHERE count_row(id) ORDER BY key, id")
    var previous: Row?
    while try sorted.step() {
      onStep()
      let row = Row(key: Key(sorted.bytes(5)), id: RowID(rawValue: sorted.int64(0)), head: try RowTable.head(sorted))
      let period: Int = period(of: row.id.revision)
      if let head = row.head { changes[period].insert(SetHash.member(key: row.key, head: head)) }
      try rows.index.addToPastIfNeeded(row.key, row.id, version: row.head?.version ?? 0)
      if row.key != previous?.key {
        try addToLive(previous, rows.index)
      } else if let previous, let replaced = previous.head, row.head?.version != 1 {
        changes[period].remove(SetHash.member(key: row.key, head: replaced))
        try link.bind(1, row.id.rawValue)
        try link.bind(2, previous.id.rawValue)
        try link.run()
      }
      previous = row
    }
    try addToLive(previous, rows.index)
    try connection.execute("INSERT INTO links SELECT id, previous FROM unsorted_links WHERE count_row(id) ORDER BY id")
  }

  private mutating func addToLive(_ newest: Row?, _ index: KeyIndex) throws(SQLiteError) {
    guard let newest, let head = newest.head else { return }
    try index.setNewest(newest.key, newest.id)
    liveKeys += 1
    liveBytes += UInt64(newest.key.bytes.count) + UInt64(head.valueBytes)
  }

  /// Returns the index of the first of `revisions` that includes a change at `revision`.
  private func period(of revision: Revision) -> Int {
    var range: Range<Int> = revisions.indices
    while !range.isEmpty {
      let middle: Int = range.lowerBound + range.count / 2
      range = revisions[middle] < revision ? middle + 1..<range.upperBound : range.lowerBound..<middle
    }
    return range.lowerBound
  }
}
