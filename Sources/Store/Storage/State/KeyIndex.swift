import QuartetBase
import QuartetModel
import QuartetSQLite
import QuartetWire

/// Finds the rows of a key, and the keys of a range, through one connection.
///
/// | table | holds |
/// |---|---|
/// | `live` | the current row of each existing key |
/// | `links` | for each row that overwrote or deleted another, the row that it replaced |
/// | `past` | each deletion, each 32nd version of a key, and all rows that are older than the conversion |
///
/// A current read uses only `live`. A historical read starts at the next later entry of `past` or `live`, and follows
/// at most 32 links back. Until ``IndexConversion`` has migrated the file, the index `rows_by_key` of all rows is used
/// instead of `past`.
final class KeyIndex {
  enum MigrationState {
    /// The file is not migrated, and has only the index `rows_by_key`.
    case allVersions
    /// Migration is in progress. The writer maintains `live`, but it is incomplete and reads do not use it.
    case filling
    case live
  }

  private static let versionsPerEntry: UInt64 = 32
  /// A range read at an earlier revision must also find the keys that have been deleted since. If the table `past` has
  /// fewer entries than this in the range, the cheapest way is to scan them all.
  private static let fewEntries: Int64 = 64
  /// If fewer rows than this were written after the revision being read, a range read can find the keys deleted since
  /// by scanning those rows instead of the table `past`.
  private static let recentRowsMax: Int64 = 4_096
  /// ``countLive(_:limit:)`` counts keys in blocks of this size. It jumps over each block with SQL's `OFFSET`, and
  /// checks only that the key it lands on is still in the range. Stepping over a key is three times faster in SQLite
  /// than comparing it with the end of the range.
  static let keysPerLeap = 256
  /// A sentinel that sorts after every valid key.
  private static let endOfKeys = [UInt8](repeating: 0xFF, count: Limits.keyBytesMax + 2)
  private static let inRange = "key >= ?1 AND key < ?2"

  /// A query prepared in both ascending and descending order.
  private struct OrderedScan {
    let forward: Statement
    let backward: Statement

    init(_ select: String, by order: [String] = ["key", "id"], _ connection: Connection) throws(SQLiteError) {
      forward = try connection.prepare("\(select) ORDER BY \(order.joined(separator: ", "))")
      backward = try connection.prepare("\(select) ORDER BY \(order.joined(separator: " DESC, ")) DESC")
    }
  }

  private final class LiveIndexStatements {
    let head: Statement
    let link: Statement
    let laterEntry: Statement
    let countLive: Statement
    let keyAtOffset: Statement
    let countPast: Statement
    let countRecent: Statement
    let netDeletions: Statement
    let wholeRow: Statement
    let wholeRows: OrderedScan
    let current: OrderedScan
    let recent: OrderedScan

    init(_ connection: Connection) throws(SQLiteError) {
      let living = "SELECT key, id FROM live WHERE \(inRange)"
      head = try connection.prepare("SELECT id FROM live WHERE key = ?1")
      link = try connection.prepare("SELECT previous FROM links WHERE id = ?1")
      laterEntry = try connection.prepare("SELECT id FROM past WHERE key = ?1 AND id > ?2 ORDER BY id LIMIT 1")
      countLive = try connection.prepare("SELECT count(*) FROM live WHERE \(inRange)")
      keyAtOffset = try connection.prepare(
        "SELECT key FROM live WHERE key >= ?1 ORDER BY key LIMIT 1 OFFSET \(keysPerLeap)")
      countPast = try connection.prepare("SELECT count(*) FROM (SELECT 1 FROM past WHERE \(inRange) LIMIT ?3)")
      countRecent = try connection.prepare("SELECT count(*) FROM (SELECT 1 FROM rows WHERE id > ?1 LIMIT ?2)")
      netDeletions = try connection.prepare(
        "SELECT coalesce(sum((id & 1) - (version = 1)), 0) FROM rows NOT INDEXED WHERE id > ?3 AND \(inRange)")
      // Use a left join, so that a missing row is detected as corruption. An inner join would silently skip it.
      let whole = "SELECT \(RowTable.columns(keyedBy: "live")) FROM live LEFT JOIN rows ON rows.id = live.id"
      wholeRow = try connection.prepare("\(whole) WHERE live.key = ?1")
      wholeRows = try OrderedScan("\(whole) WHERE live.key >= ?1 AND live.key < ?2", by: ["live.key"], connection)
      current = try OrderedScan(living, connection)
      recent = try OrderedScan(
        "\(living) UNION SELECT key, id FROM rows WHERE id > ?3 AND id & 1 AND \(inRange)", connection)
    }
  }

  /// The statements that add an entry to a table and remove one.
  private struct WriteStatements {
    let add: Statement
    let remove: Statement

    init(_ table: String, removing condition: String, _ connection: Connection) throws(SQLiteError) {
      add = try connection.prepare("INSERT OR REPLACE INTO \(table) VALUES (?1, ?2)")
      remove = try connection.prepare("DELETE FROM \(table) WHERE \(condition)")
    }
  }

  let form: MigrationState
  private let connection: Connection
  private let earlierEntry: Statement
  private let everything: OrderedScan
  private let reads: LiveIndexStatements?
  private let live: WriteStatements?
  private let history: (links: WriteStatements, past: WriteStatements)?

  init(_ connection: Connection, isWritable: Bool) throws(SQLiteError) {
    self.connection = connection
    let isLive = try StateFile.hasLiveIndex(connection)
    let isFilling = try MetaTable(connection).get(StateFile.Meta.indexed.rawValue) != nil
    form = isLive ? .live : isFilling ? .filling : .allVersions
    let past = isLive ? "past" : "rows INDEXED BY rows_by_key"
    earlierEntry = try connection.prepare("SELECT id FROM \(past) WHERE key = ?1 AND id <= ?2 ORDER BY id DESC LIMIT 1")
    let living = isLive ? "SELECT key, id FROM live WHERE \(Self.inRange) UNION " : ""
    everything = try OrderedScan("\(living)SELECT key, id FROM \(past) WHERE \(Self.inRange)", connection)
    reads = isLive ? try LiveIndexStatements(connection) : nil
    live = isWritable && form != .allVersions ? try WriteStatements("live", removing: "key = ?1", connection) : nil
    history =
      isWritable && isLive
      ? (
        try WriteStatements("links", removing: "id = ?1", connection),
        try WriteStatements("past", removing: "key = ?1 AND id = ?2", connection)
      ) : nil
  }

  // MARK: One key

  private func number(_ statement: Statement) throws(SQLiteError) -> Int64? {
    defer { statement.reset() }
    return try statement.step() ? statement.int64(0) : nil
  }

  private func row(_ statement: Statement, _ key: Key, _ id: RowID? = nil) throws(SQLiteError) -> RowID? {
    if let id { try statement.bind(2, id.rawValue) }
    return try statement.withBound(1, key.bytes) { () throws(SQLiteError) in
      try number(statement).map(RowID.init(rawValue:))
    }
  }

  private func replaced(by id: RowID) throws(SQLiteError) -> RowID? {
    guard let link = reads?.link else { return nil }
    try link.bind(1, id.rawValue)
    guard let previous = try number(link) else { return nil }
    guard previous < id.rawValue else { throw .damaged }
    return RowID(rawValue: previous)
  }

  /// Returns the key's newest row through `bound`, which may be a deletion.
  func newest(_ key: Key, upTo bound: RowID) throws(SQLiteError) -> RowID? {
    guard let reads else { return try row(earlierEntry, key, bound) }
    var found = try row(reads.head, key)
    if let found, found <= bound { return found }
    if let later = try row(reads.laterEntry, key, bound) { found = later }
    while let id = found, id > bound { found = try replaced(by: id) }
    if let found { return found }
    return try row(earlierEntry, key, bound)
  }

  /// Returns the row that held the key's value as of row `bound`, or nil if the key did not exist then.
  func alive(_ key: Key, at bound: RowID) throws(SQLiteError) -> RowID? {
    if let reads, bound == .last { return try row(reads.head, key) }
    return try newest(key, upTo: bound).flatMap { $0.isDeletion ? nil : $0 }
  }

  /// Prepares a read of the key's current row. Returns nil until ``IndexConversion`` has built the table `live`.
  func wholeRow(_ key: Key) throws(SQLiteError) -> Statement? {
    try reads?.wholeRow.bind(1, key.bytes)
    return reads?.wholeRow
  }

  /// Returns the version of the key that precedes row `id`.
  func previous(_ key: Key, before id: RowID) throws(SQLiteError) -> RowID? {
    if let replaced = try replaced(by: id) { return replaced }
    return try row(earlierEntry, key, RowID(rawValue: id.rawValue &- 1))
  }

  func isInPast(_ key: Key, _ id: RowID) throws(SQLiteError) -> Bool { try row(earlierEntry, key, id) == id }

  /// Whether a new row gets an entry in `past`. Tombstones have version 0, so they all do.
  static func belongsInPast(version: UInt64) -> Bool { version % versionsPerEntry == 0 }

  // MARK: Ranges

  private func bound(_ statement: Statement, to range: KeyRange, _ third: Int64? = nil) throws(SQLiteError) -> Statement
  {
    statement.reset()
    try statement.bind(1, range.start.bytes)
    try statement.bind(2, range.end?.bytes ?? Self.endOfKeys)
    if let third { try statement.bind(3, third) }
    return statement
  }

  /// Prepares a walk over all entries of a range, ordered by key and row.
  func allEntries(_ range: KeyRange, reverse: Bool = false) throws(SQLiteError) -> Statement {
    try bound(reverse ? everything.backward : everything.forward, to: range)
  }

  /// Prepares an index scan for reading a range as of row `last`. The scan includes every key that existed then, and
  /// may include some that did not. If it yields no entry after `last` for a key, then the key's newest entry is the
  /// version to read.
  func entries(_ range: KeyRange, upTo last: RowID, reverse: Bool) throws(SQLiteError) -> Statement {
    guard let reads else { return try allEntries(range, reverse: reverse) }
    guard last != .last else { return try bound(reverse ? reads.current.backward : reads.current.forward, to: range) }
    guard !range.isOneKey, try number(bound(reads.countPast, to: range, Self.fewEntries)) == Self.fewEntries,
      try hasFewer(than: Self.recentRowsMax, rowsAfter: last, reads)
    else { return try allEntries(range, reverse: reverse) }
    return try bound(reverse ? reads.recent.backward : reads.recent.forward, to: range, last.rawValue)
  }

  private func hasFewer(than limit: Int64, rowsAfter last: RowID, _ reads: LiveIndexStatements) throws(SQLiteError)
    -> Bool
  {
    try reads.countRecent.bind(1, last.rawValue)
    try reads.countRecent.bind(2, limit)
    return try number(reads.countRecent) != limit
  }

  /// Returns how many more keys a range had as of row `last` than it has now: the later deletions less the later
  /// creations. Returns nil if there are `limit` later rows or more, or the table `live` is not built yet.
  func netDeletions(in range: KeyRange, after last: RowID, limit: Int) throws(SQLiteError) -> Int? {
    guard let reads, try hasFewer(than: Int64(limit), rowsAfter: last, reads) else { return nil }
    return try number(bound(reads.netDeletions, to: range, last.rawValue)).map(Int.init)
  }

  /// Prepares a scan of the current rows of a range. Returns nil until ``IndexConversion`` has built the table `live`.
  func wholeRows(_ range: KeyRange, reverse: Bool) throws(SQLiteError) -> Statement? {
    guard let walk = reads?.wholeRows else { return nil }
    return try bound(reverse ? walk.backward : walk.forward, to: range)
  }

  /// Counts the existing keys in a range. It stops after about `limit` keys, and returns the uncounted rest of the
  /// range. Returns nil until ``IndexConversion`` has built the table `live`.
  func countLive(_ range: KeyRange, limit: Int) throws(SQLiteError) -> (count: Int, rest: KeyRange?)? {
    guard let reads else { return nil }
    var (count, rest) = (0, range)
    defer { reads.keyAtOffset.reset() }
    while !rest.isEmpty {
      guard count < limit else { return (count, rest) }
      reads.keyAtOffset.reset()
      try reads.keyAtOffset.bind(1, rest.start.bytes)
      guard try reads.keyAtOffset.step(), case let next = Key(reads.keyAtOffset.bytes(0)), rest.contains(next) else {
        return (count + Int(try number(bound(reads.countLive, to: rest)) ?? 0), nil)
      }
      (count, rest.start) = (count + Self.keysPerLeap, next)
    }
    return (count, nil)
  }

  // MARK: Changes

  private func run(_ statement: Statement, _ key: Key, _ id: RowID? = nil) throws(SQLiteError) {
    if let id { try statement.bind(2, id.rawValue) }
    try statement.run(blob: key.bytes, at: 1)
  }

  func setNewest(_ key: Key, _ id: RowID) throws(SQLiteError) {
    guard let live else { return }
    try id.isDeletion ? run(live.remove, key) : run(live.add, key, id)
  }

  func add(_ row: StateRow, replacing replaced: RowHead?) throws(SQLiteError) {
    let id = row.id
    try setNewest(row.key, id)
    if let replaced, let link = history?.links.add {
      try link.bind(1, id.rawValue)
      try link.bind(2, RowID(replaced.modRevision, ordinal: replaced.ordinal, isDeletion: false).rawValue)
      try link.run()
    }
    try addToPastIfNeeded(row.key, id, version: row.version)
  }

  func addToPastIfNeeded(_ key: Key, _ id: RowID, version: UInt64) throws(SQLiteError) {
    guard Self.belongsInPast(version: version), let past = history?.past else { return }
    try run(past.add, key, id)
  }

  /// Removes the link from row `id` to its predecessor. Call this once the key's earlier rows have been deleted.
  func unlink(_ id: RowID) throws(SQLiteError) {
    guard let links = history?.links else { return }
    try links.remove.bind(1, id.rawValue)
    try links.remove.run()
  }

  /// Removes a superseded row or a tombstone from the index. Returns whether it had an entry in `past`.
  func remove(_ key: Key, _ id: RowID) throws(SQLiteError) -> Bool {
    guard let past = history?.past else { return false }
    try unlink(id)
    try run(past.remove, key, id)
    return connection.changes > 0
  }
}
