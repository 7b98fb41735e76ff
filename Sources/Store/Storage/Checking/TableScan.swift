import QuartetBase
import QuartetModel
import QuartetSQLite
import QuartetWire

/// Checks a state as of one revision and computes its set hash, reading each table in its own order.
///
/// Reading the rows gives the entries that the ``KeyIndex`` must have. Their checksums are added to `balance`, and
/// those of the entries that it does have are subtracted, so a sound state ends at zero. A mismatch does not say what
/// is wrong, and does not count as corruption until ``StateScrub`` has located it by looking up each key.
///
/// Each slice has its own read transaction. Later writes are ignored, and ``adjust(for:through:)`` corrects the sums
/// for rows that compaction deletes between slices.
struct TableScan: Sendable {
  enum Stage: Equatable {
    case rows
    case keyIndex
    /// Sessions and idempotency keys, from this cursor of ``StateScrub`` on.
    case otherTables(Key)
    case finished
    /// The sums do not match, or the file has the older index.
    case needsLookups
  }

  private enum IndexTable: UInt64 {
    case live
    case past
  }

  /// The cost of reading a row, in index entries.
  private static let rowCost: Int = SQLiteStateReader.Slice.entriesMax / SQLiteStateReader.Slice.rowsMax
  /// The cost of a lookup that probably misses the page cache. A slice makes at most 500 of them.
  private static let uncachedCost: Int = SQLiteStateReader.Slice.entriesMax / 500
  /// The rows of so many revisions before the current one are probably still cached.
  private static let cachedRevisions: UInt64 = 100_000
  /// The share of a scan's time that the rows take, for reporting progress.
  private static let rowsShare: Double = 0.75

  private(set) var stage: Stage
  /// The position of compaction that the sums reflect.
  private(set) var swept: RowID
  private let bound: RowID
  private var totals: DigestResult = .empty
  private var balance: UInt64 = 0
  private var budget: Int = 0

  private var lastRow: RowID = .first
  /// Whether all rows so far were written before ``IndexConversion``, which leaves every such row in `past`.
  private var isBeforeConversion: Bool = true
  /// The last index entry read. A key's entry in `live` has the position `.first`, before its entries in `past`.
  private var lastEntry: (key: Key, id: RowID) = (Key([]), .first)
  /// Whether the row that the key of `lastEntry` had at `bound` has been subtracted.
  private var isLastKeyCounted: Bool = false

  private let fileBytes: Int64
  private var estimatedBytesRead: Int = 0
  private var keysCounted: Int = 0

  init(of rows: RowTable, at revision: Revision) throws(SQLiteError) {
    bound = RowID(lastOf: revision)
    swept = try MetaTable(rows.connection).swept()
    stage = rows.index.form == .live ? .rows : .needsLookups
    let usedPages: Int64 = try rows.connection.pragma("page_count") - rows.connection.pragma("freelist_count")
    fileBytes = max(usedPages, 1) * StateFile.pageBytes
  }

  /// The answer to the latest slice. The set hash and count come with the last one.
  func result(number: Int64) -> DigestResult {
    guard stage != .finished else { return totals }
    var result: DigestResult = .empty
    result.next = stage == .needsLookups ? Key([]) : ScrubCursor.tableScan(number: number, done: fractionDone).key
    return result
  }

  private var fractionDone: Double {
    guard stage != .rows else { return Self.rowsShare * min(1, Double(estimatedBytesRead) / Double(fileBytes)) }
    return Self.rowsShare + (1 - Self.rowsShare) * min(1, Double(keysCounted) / Double(max(totals.rows, 1)))
  }

  /// Reads one slice. The scan ends at the first corrupt row.
  /// - Parameter limit: the most rows to read, or 0 for as many as a short transaction allows.
  mutating func advance(_ rows: RowTable, _ header: StateHeader, limit: Int) throws(SQLiteError) {
    let rowsMax: Int = SQLiteStateReader.Slice.rowsMax
    budget = Self.rowCost * (limit > 0 ? min(limit, rowsMax) : rowsMax)
    if stage == .rows { try readRows(rows, newest: RowID(lastOf: header.revision)) }
    if stage == .keyIndex { try readKeyIndex(rows, newest: RowID(lastOf: header.revision)) }
    guard case .otherTables(let cursor) = stage else { return }
    let slice = try StateScrub(rows.connection, rows: rows).slice(DigestQuery(from: cursor), revision: header.revision)
    totals.damaged = slice.damaged
    totals.error = slice.error
    stage = slice.damaged.isEmpty ? slice.next.map(Stage.otherTables) ?? .finished : .finished
  }

  // MARK: Sums

  private func checksum(_ table: IndexTable, _ key: Key, _ id: RowID) -> UInt64 {
    var checksum = Checksum(seed: table.rawValue)
    checksum.update(UInt64(bitPattern: id.rawValue))
    checksum.update(key.bytes)
    return checksum.value
  }

  private mutating func addLiveRow(_ key: Key, _ id: RowID, _ head: RowHead) {
    totals.setHash.insert(SetHash.member(key: key, head: head))
    totals.rows &+= 1
    balance &+= checksum(.live, key, id)
  }

  private mutating func removeLiveRow(_ key: Key, _ id: RowID, _ head: RowHead) {
    totals.setHash.remove(SetHash.member(key: key, head: head))
    totals.rows &-= 1
    balance &-= checksum(.live, key, id)
  }

  // MARK: Rows

  private mutating func readRows(_ rows: RowTable, newest: RowID) throws(SQLiteError) {
    // Fetch each row again by its id. A scan ignores the keys in a table's interior pages, but reads depend on them.
    let link = try rows.connection.prepare("SELECT (SELECT previous FROM links WHERE id = ?1) FROM rows WHERE id = ?1")
    var maybeInPast: [(key: Key, id: RowID)] = []
    var bytesLeft: Int = SQLiteStateReader.Slice.bytesMax
    var isPaused: Bool = false
    try rows.rows(after: lastRow, limit: .max) { (id, key, row) throws(SQLiteError) in
      guard id <= bound else { return false }
      try link.bind(1, id.rawValue)
      defer { link.reset() }
      guard let row, row.id == id, id > lastRow, row.hasHonestDigest, try link.step() else {
        totals = .empty
        totals.damaged = [key.hash]
        stage = .finished
        return false
      }
      try add(row, linkedTo: link.isNull(0) ? nil : RowID(rawValue: link.int64(0)), rows)
      if KeyIndex.belongsInPast(version: row.version) {
        balance &+= checksum(.past, key, id)
      } else if isBeforeConversion {
        maybeInPast.append((key, id))
      }
      bytesLeft -= row.value?.bytes.count ?? 0
      isPaused = budget <= 0 || bytesLeft <= 0
      return !isPaused && stage == .rows
    }
    guard stage == .rows else { return }
    try addRowsBeforeConversion(among: maybeInPast, rows.index)
    guard !isPaused else { return }
    lastRow = bound
    stage = try rows.changes(after: newest, through: .last, limit: 1).isEmpty ? .keyIndex : .needsLookups
  }

  /// Adds a row, and subtracts the one that it replaced. That lookup usually hits the page cache, because the versions
  /// of a record are written close together.
  private mutating func add(_ row: StateRow, linkedTo link: RowID?, _ rows: RowTable) throws(SQLiteError) {
    lastRow = row.id
    budget -= Self.rowCost
    // This estimate includes the row's index entries and its share of the unused space in pages.
    estimatedBytesRead += (row.value?.bytes.count ?? 0) + 2 * row.key.bytes.count + 96
    if let head = row.head { addLiveRow(row.key, row.id, head) }

    var replaced: RowID? = link
    // Rows from before the conversion have no links. Below `swept`, compaction has deleted what they replaced.
    if link == nil, row.version != 1, row.id >= swept { replaced = try rows.index.previous(row.key, before: row.id) }
    guard let replaced else { return }
    guard replaced < row.id, !replaced.isDeletion, row.version != 1 else {
      stage = .needsLookups
      return
    }
    let isCached: Bool = link != nil && replaced.revision.rawValue + Self.cachedRevisions > row.revision.rawValue
    budget -= isCached ? Self.rowCost : Self.uncachedCost
    removeLiveRow(row.key, replaced, try rows.head(replaced))
  }

  /// The file does not record when it was converted, so this finds out with about one lookup for each slice.
  private mutating func addRowsBeforeConversion(
    among rows: [(key: Key, id: RowID)], _ index: KeyIndex
  ) throws(SQLiteError) {
    guard let last = rows.last else { return }
    isBeforeConversion = try index.isInPast(last.key, last.id)
    for (key, id) in rows {
      if !isBeforeConversion, try !index.isInPast(key, id) { return }
      balance &+= checksum(.past, key, id)
    }
  }

  // MARK: The key index

  /// Reads `live` and `past` together, because a key that is deleted during the scan moves from one to the other.
  private mutating func readKeyIndex(_ rows: RowTable, newest: RowID) throws(SQLiteError) {
    var entries = try KeyIndexCursor(rows.connection, after: lastEntry)
    while let entry = try entries.next() {
      guard budget > 0 else { return }
      budget -= 1
      let position: (key: Key, id: RowID) = (entry.key, entry.isLive ? .first : entry.id)
      guard entry.hasRightTypes, position > lastEntry, entry.id <= newest else {
        stage = .needsLookups
        return
      }
      if entry.key != lastEntry.key { isLastKeyCounted = false }
      lastEntry = position
      if !entry.isLive, entry.id <= bound {
        balance &-= checksum(.past, entry.key, entry.id)
      } else if !isLastKeyCounted {
        try subtractLiveEntry(entry, rows.index)
      }
    }
    stage = balance == 0 ? .otherTables(ScrubCursor.results(session: -1, sequence: -1).key) : .needsLookups
  }

  private mutating func subtractLiveEntry(_ entry: KeyIndexCursor.Entry, _ index: KeyIndex) throws(SQLiteError) {
    isLastKeyCounted = true
    if entry.id > bound { budget -= Self.rowCost }
    guard let id = entry.id > bound ? try index.alive(entry.key, at: bound) : entry.id else { return }
    balance &-= checksum(.live, entry.key, id)
    keysCounted += 1
  }

  // MARK: Compaction

  /// Corrects the sums for the rows that compaction has deleted up to its position `position`.
  /// - Parameter deleted: in the order of deletion. It may include rows that were seen before, and later ones.
  mutating func adjust(for deleted: [CompactedRow], through position: RowID) {
    defer { swept = position }
    guard stage == .rows || stage == .keyIndex else { return }
    for row in deleted.reversed() {
      guard row.sweptAt > swept else { return }
      if row.sweptAt <= position, row.id <= bound { adjust(for: row) }
    }
  }

  private mutating func adjust(for row: CompactedRow) {
    let isRead: Bool = row.id <= lastRow
    if row.wasInPast, isRead, (row.key, row.id) > lastEntry { balance &-= checksum(.past, row.key, row.id) }
    guard let head = row.head else { return }
    guard row.successor > bound else {
      // The successor has lost its link, so reading it will not subtract this row.
      if isRead, row.successor > lastRow { removeLiveRow(row.key, row.id, head) }
      return
    }
    // Compaction has passed the scan's revision, at which this row was live.
    if !isRead { addLiveRow(row.key, row.id, head) }
    let isCounted: Bool = row.key == lastEntry.key ? isLastKeyCounted : row.key < lastEntry.key
    if !isCounted { balance &-= checksum(.live, row.key, row.id) }
  }
}
