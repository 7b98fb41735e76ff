internal import QuartetBase
internal import QuartetRaft
internal import QuartetSQLite
internal import QuartetWire

/// The statements of one group's table of entries, compiled once.
///
/// A row holds one or more entries, and its number is the index of the last. So an entry is in the first row at or after it.
final class GroupTable {
  private let insertRow: Statement
  private let deleteFrom: Statement
  private let deleteThrough: Statement
  private let selectRow: Statement
  private let rowSizes: Statement
  /// The lowest index that may have a row; nil when the table must be asked.
  private var sweptFrom: LogIndex?

  static func name(_ group: GroupID) -> String { "log_\(group.rawValue)" }

  /// - Parameter sweptFrom: the lowest index that may have a row, if known.
  init(_ group: GroupID, _ connection: Connection, sweptFrom: LogIndex?) throws(SQLiteError) {
    let name = Self.name(group)
    insertRow = try connection.prepare("INSERT INTO \(name)(idx, entry) VALUES (?1, ?2)")
    deleteFrom = try connection.prepare("DELETE FROM \(name) WHERE idx >= ?1")
    deleteThrough = try connection.prepare("DELETE FROM \(name) WHERE idx <= ?1")
    selectRow = try connection.prepare("SELECT entry FROM \(name) WHERE idx >= ?1 ORDER BY idx LIMIT 1")
    rowSizes = try connection.prepare("SELECT idx, length(entry) FROM \(name) WHERE idx <= ?1 ORDER BY idx")
    self.sweptFrom = sweptFrom
  }

  /// Makes the table of a new group and its row in `replicas`.
  static func create(_ shape: GroupShape, _ connection: Connection) throws(SQLiteError) {
    try connection.execute("CREATE TABLE \(name(shape.group))(idx INTEGER PRIMARY KEY, entry BLOB NOT NULL)")
    let statement = try connection.prepare(
      "INSERT INTO replicas(id, hard_state, place, start) VALUES (?1, ?2, ?3, ?4)")
    try statement.bind(1, Int64(shape.group.rawValue))
    try statement.bind(2, HardStateRecord(group: shape.group, state: shape.hardState).encoded)
    try statement.bind(3, shape.placeRow)
    try statement.bind(4, Int64(shape.first.rawValue))
    try statement.run()
  }

  /// Reads a row, and checks each entry's hash.
  static func entries(_ row: [UInt8]) throws(StorageError) -> [Entry] {
    let (entries, problem) = readableEntries(row)
    if let problem { throw problem }
    return entries
  }

  /// Returns the entries before the first one that cannot be read, and what is wrong with that.
  static func readableEntries(_ row: [UInt8]) -> (entries: [Entry], problem: StorageError?) {
    var (reader, entries) = (ByteReader(row), [Entry]())
    do throws(DecodeError) {
      repeat { entries.append(try StoredEntry(next: &reader).entry) } while reader.remaining > 0
      return (entries, nil)
    } catch {
      // One program wrote the whole row, so a later entry of another version is damage.
      return (entries, entries.isEmpty ? error.storage("an entry of the log") : .corrupt(what: "an entry of the log"))
    }
  }

  func insert(_ index: LogIndex, _ row: [UInt8]) throws(SQLiteError) {
    try insertRow.bind(1, Int64(index.rawValue))
    try insertRow.run(blob: row, at: 2)
  }

  func removeFrom(_ index: LogIndex) throws(SQLiteError) {
    try deleteFrom.bind(1, Int64(index.rawValue))
    try deleteFrom.run()
  }

  func row(holding index: LogIndex) throws(SQLiteError) -> [UInt8]? {
    try selectRow.bind(1, Int64(index.rawValue))
    defer { selectRow.reset() }
    return try selectRow.step() ? selectRow.bytes(0) : nil
  }

  /// Removes the oldest rows at or below `last`, until the budget is spent.
  func sweep(through last: LogIndex, _ budget: inout SweepBudget) throws(SQLiteError) {
    if let sweptFrom, sweptFrom > last { return }
    let end: LogIndex = try sliceEnd(through: last, &budget)
    try deleteThrough.bind(1, Int64(end.rawValue))
    try deleteThrough.run()
    sweptFrom = end + 1
  }

  private func sliceEnd(through last: LogIndex, _ budget: inout SweepBudget) throws(SQLiteError) -> LogIndex {
    try rowSizes.bind(1, Int64(last.rawValue))
    defer { rowSizes.reset() }
    while try rowSizes.step() {
      budget.spend(rowOf: Int(rowSizes.int64(1)))
      if budget.isSpent { return min(last, LogIndex(UInt64(bitPattern: rowSizes.int64(0)))) }
    }
    return last
  }

  /// After a rollback: rows may be there again.
  func forgetSweep() { sweptFrom = nil }
}
