import QuartetBase
import QuartetSQLite

/// Merges the tables `live` and `past` by key, with a key's entry in `live` first. It returns each table's entries as
/// stored, so that the caller can detect those that are out of order.
struct KeyIndexCursor {
  struct Entry {
    let hasRightTypes: Bool
    let key: Key
    let id: RowID
    let isLive: Bool
  }

  private let live: Statement
  private let past: Statement
  private var nextLive: Entry?
  private var nextPast: Entry?

  init(_ connection: Connection, after position: (key: Key, id: RowID)) throws(SQLiteError) {
    live = try connection.prepare("SELECT key, id FROM live WHERE key >= ?1 ORDER BY key")
    past = try connection.prepare("SELECT key, id FROM past WHERE (key, id) > (?1, ?2) ORDER BY key, id")
    try live.bind(1, position.key.bytes.isEmpty ? [] : position.key.successor.bytes)
    try past.bind(1, position.key.bytes)
    try past.bind(2, position.id.rawValue)
    nextLive = try read(live)
    nextPast = try read(past)
  }

  mutating func next() throws(SQLiteError) -> Entry? {
    if let entry = nextLive, nextPast.map({ entry.key <= $0.key }) ?? true {
      nextLive = try read(live)
      return entry
    }
    guard let entry = nextPast else { return nil }
    nextPast = try read(past)
    return entry
  }

  private func read(_ table: Statement) throws(SQLiteError) -> Entry? {
    guard try table.step() else { return nil }
    return Entry(
      hasRightTypes: table.isBlob(0) && table.isInteger(1), key: Key(table.bytes(0)),
      id: RowID(rawValue: table.int64(1)), isLive: table === live)
  }
}
