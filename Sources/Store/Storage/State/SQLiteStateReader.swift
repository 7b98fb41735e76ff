internal import QuartetBase
internal import QuartetModel
internal import QuartetReplica
internal import QuartetSQLite
internal import QuartetWire

/// Reads a state file through a connection of its own, on a thread of its own, while its writer goes on.
///
/// Every read transaction is short: it looks at a bounded number of entries and bytes, never at a clock. What does not
/// fit goes on in another one as of the same revision, unless compaction passes that.
final class SQLiteStateReader: StateReader {
  /// What one read transaction may do: well under 250 ms on a cold disk.
  enum Slice {
    /// Entries of an index that are stepped over, 0.3 to 1 µs each.
    static let entriesMax = 20_000
    /// Rows that are read whole, or nearly, 2 to 5 µs each.
    static let rowsMax = 5_000
    /// Bytes of values.
    static let bytesMax = 8 << 20
    /// On the writer's connection a range does only this part of all three, because writes wait for it.
    static let briefDivisor = 10
  }
  /// How often a read that its writer has stopped is tried again.
  private static let attemptsMax = 16

  /// Revisions whose changes a watch may read on the writer's connection.
  private static let briefRevisionsMax: UInt64 = 256

  private let own: ReadTables
  /// They are the writer's during a slice on its connection.
  private var tables: ReadTables
  /// A reader must not keep a closed state's connection open.
  private weak var handle: StateWriter.Handle?
  private let scans: TableScanRegistry
  private var isSharing = false
  /// It is set while a read transaction is open on the own connection.
  private var openHeader: StateHeader?
  private let interrupts: ReaderInterrupts
  private let number: UInt64

  init(
    path: String, files: any Files, vfs: VFS, cacheBytes: Int, interrupts: ReaderInterrupts,
    writer handle: StateWriter.Handle? = nil
  ) throws(StorageError) {
    let connection = try StateFile.connect(path, files: files, vfs: vfs, mode: .readOnly, cacheBytes: cacheBytes)
    connection.leaveWALOnClose()
    own = try StateFile.preparing { () throws(SQLiteError) in
      ReadTables(
        connection: connection, meta: try MetaTable(connection), rows: try RowTable(connection, isWritable: false),
        requests: try RequestTable(connection, isWritable: false),
        sessionResult: try ResultTable(connection, isWritable: false).get)
    }
    tables = own
    self.handle = handle
    scans = handle?.writer.scans ?? TableScanRegistry()
    self.interrupts = interrupts
    number = interrupts.add(connection.interrupt)
  }

  deinit { interrupts.remove(number) }

  var connection: Connection { tables.connection }
  var meta: MetaTable { tables.meta }
  var rows: RowTable { tables.rows }

  // MARK: read transactions

  /// Runs `body` in one read transaction on a state that still knows `revision` (zero: now). It may run several times;
  /// only what it returns counts.
  /// - Parameter readsCompacted: whether a compacted revision counts as known while none of its rows has been deleted.
  func slice<Answer>(
    _ what: StaticText, _ reach: StateWriter.Reach, asOf revision: Revision = .zero, readsCompacted: Bool = false,
    _ body: (StateHeader) throws(SQLiteError) -> Answer
  ) throws(ReadError) -> Answer {
    func checked(_ header: StateHeader) throws(SQLiteError) -> Result<Answer, ReadError> {
      guard revision <= header.revision else { return .failure(.futureRevision(header.revision)) }
      if revision > .zero, let known = header.replacement(for: revision) {
        guard readsCompacted, revision < header.compacted, try meta.swept() <= RowID(lastOf: revision) else {
          return .failure(.compacted(known))
        }
      }
      return .success(try body(header))
    }
    let held: Result<Answer, ReadError>?
    do {
      held = try handle?.writer.read(what, reach) { (lent, header) throws(SQLiteError) in
        tables = lent
        defer { tables = own }
        return try checked(header)
      }
    } catch { throw .storage(error) }
    if let held { return try held.get() }
    for _ in 0..<Self.attemptsMax {
      let result: Result<Answer, ReadError>
      do throws(SQLiteError) { result = try inOwnTransaction(checked) } catch {
        guard error.isInterrupt else { throw .storage(error.storage(what)) }
        continue
      }
      return try result.get()
    }
    throw .storage(.locked(holder: nil))
  }

  private func inOwnTransaction<Answer>(_ body: (StateHeader) throws(SQLiteError) -> Answer) throws(SQLiteError) -> Answer {
    do {
      let header = if let openHeader { openHeader } else { try beginTransaction() }
      let answer = try body(header)
      if !isSharing { endTransaction() }
      return answer
    } catch {
      endTransaction()
      throw error
    }
  }

  private func beginTransaction() throws(SQLiteError) -> StateHeader {
    try connection.begin(.deferred)
    let header = try meta.header()
    if header.featureLevel >= 2 { try rows.followConversion() }
    openHeader = header
    return header
  }

  private func endTransaction() {
    openHeader = nil
    guard connection.isInTransaction else { return }
    do throws(SQLiteError) { try connection.commit() } catch { connection.rollback() }
  }

  func together(_ body: () -> Void) {
    isSharing = true
    body()
    isSharing = false
    endTransaction()
  }

  // MARK: StateReader

  func header() throws(ReadError) -> StateHeader {
    try slice("a state's header", .brief) { header in header }
  }

  func answer(_ query: ReadRequest.Query) throws(ReadError) -> (value: ReadResult.Value, revision: Revision) {
    switch query {
    case .range(let query) where query.range.isOneKey && !query.countOnly: try row(query)
    case .range(let query): try range(query)
    case .history(let key, let before, let limit): try history(key, before: before, limit: limit)
    case .outcome(let request):
      try slice("reading an idempotency key", .brief) { (header) throws(SQLiteError) in
        (.outcome(RequestOutcome(try tables.requests.get(request))), header.revision)
      }
    case .sessionOutcome(let session, let sequence):
      try slice("a session's result", .brief) { (header) throws(SQLiteError) in
        (.outcome(RequestOutcome(try tables.sessionResult(session, sequence))), header.revision)
      }
    case .rows(let keys, let revision): try rows(of: keys, asOf: revision)
    }
  }

  func remembered(under names: Envelope) throws(ReadError) -> Remembered? {
    try slice("reading a request's stored result", .brief) { (header) throws(SQLiteError) -> [Remembered] in
      if let result = try tables.sessionResult(names.session, names.sequence) { return [result] }
      return try tables.requests.get(names.request).flatMap { $0.keepUntil < header.logTime ? nil : [$0] } ?? []
    }.first
  }

  private func row(_ query: RangeQuery) throws(ReadError) -> (value: ReadResult.Value, revision: Revision) {
    try slice("a row", .brief, asOf: query.revision) { (header) throws(SQLiteError) in
      let (key, revision) = (query.range.start, query.revision > .zero ? query.revision : header.revision)
      let items = try rows.item(key, at: RowID(asOf: revision, in: header), keysOnly: query.keysOnly).map { [$0] } ?? []
      return (.range(RangeResult(items: items, more: false, count: items.count)), revision)
    }
  }

  /// So few keys, and so many bytes at most, that one read transaction does.
  private func rows(
    of keys: [Key], asOf revision: Revision
  ) throws(ReadError) -> (value: ReadResult.Value, revision: Revision) {
    try slice("some rows", .brief, asOf: revision) { (header) throws(SQLiteError) in
      let revision = revision > .zero ? revision : header.revision
      var page = AnswerPage()
      for key in keys {
        guard let id = try rows.index.alive(key, at: RowID(asOf: revision, in: header)) else { continue }
        try page.add { () throws(SQLiteError) in try rows.item(key, id, keysOnly: false) }
      }
      return (.range(page.result), revision)
    }
  }

  // MARK: ranges

  private func range(_ query: RangeQuery) throws(ReadError) -> (value: ReadResult.Value, revision: Revision) {
    var read = RangeRead(query)
    while read.rest != nil { try advance(&read) }
    return (.range(read.result), read.revision)
  }

  func advance(_ read: inout RangeRead) throws(ReadError) {
    let before = read
    let isFirst = before.rest == before.query.range
    let reach: StateWriter.Reach = before.hints.isCommitted ? .historical : isFirst ? .brief : .long
    read = try slice("a range", reach, asOf: before.revision, readsCompacted: before.readsCompacted) {
      (header) throws(SQLiteError) in try advance(before, header)
    }
  }

  private var divisor: Int { connection === own.connection ? 1 : Slice.briefDivisor }

  /// One slice of `work`.
  private func advance(_ work: RangeRead, _ header: StateHeader) throws(SQLiteError) -> RangeRead {
    var work = work
    guard let range = work.rest else { return work }
    work.hints.isCommitted = connection === own.connection
    if work.revision == .zero { work.revision = header.revision }
    if work.isFull, range == .all, work.revision == header.revision {
      work.count = Int(header.liveKeys)
      work.rest = nil
      return work
    }
    let bound = RowID(asOf: work.revision, in: header)
    if work.isFull, try countRest(range, upTo: bound, into: &work) { return work }
    if !work.isFull, bound == .last, !work.query.keysOnly,
      let walk = try rows.index.wholeRows(range, reverse: work.query.reverse)
    {
      work.rest = try takeRows(of: walk, into: &work).map { range.rest(past: $0, reverse: work.query.reverse) }
      guard work.isFull, let rest = work.rest else { return work }
      if work.hasSeenEnough {
        work.rest = nil
      } else if try !countRest(rest, upTo: bound, into: &work), work.query.skipsCount {
        try self.walk(rest, upTo: bound, into: &work)
      }
      return work
    }
    try walk(range, upTo: bound, into: &work)
    return work
  }

  private func walk(_ range: KeyRange, upTo bound: RowID, into work: inout RangeRead) throws(SQLiteError) {
    var scan = try LiveScan(
      rows.index, range, upTo: bound, reverse: work.query.reverse, budget: Slice.entriesMax / divisor)
    defer {
      scan.finish()
      work.keysVisited += scan.keysVisited
    }
    var rowsLeft = Slice.rowsMax / divisor
    var bytesLeft = Slice.bytesMax / divisor
    while !work.hasSeenEnough, let (key, id) = try scan.next() {
      guard !work.isFull else {
        work.count += 1
        continue
      }
      let item = try rows.item(key, id, keysOnly: work.query.keysOnly)
      work.take(item)
      if work.isFull, scan.hasEntry, try countRest(scan.rest, upTo: bound, into: &work) { return }
      rowsLeft -= 1
      bytesLeft -= item.value?.bytes.count ?? 0
      if rowsLeft <= 0 || bytesLeft <= 0 {
        work.rest = scan.rest
        return
      }
    }
    work.rest = scan.isPaused ? scan.rest : nil
  }

  /// Takes rows until the answer or the slice is full. Returns the last key then, or nil at the end of the range.
  private func takeRows(of walk: Statement, into work: inout RangeRead) throws(SQLiteError) -> Key? {
    defer { walk.reset() }
    let countEnd = work.count + Slice.rowsMax / divisor
    let bytesEnd = work.page.bytes + Slice.bytesMax / divisor
    while try walk.step() {
      let item = try rows.item(at: walk)
      work.keysVisited += 1
      work.take(item)
      if work.isFull || work.count >= countEnd || work.page.bytes >= bytesEnd { return item.key }
    }
    return nil
  }

  /// Lets SQLite count the live keys, which is far quicker than a walk. For an earlier revision it then corrects that
  /// count by the rows written since. Returns false if a walk is needed, or cheaper.
  private func countRest(_ rest: KeyRange, upTo bound: RowID, into work: inout RangeRead) throws(SQLiteError) -> Bool {
    guard !work.hints.mustWalk, work.query.countOnly || !work.query.skipsCount,
      let counted = try rows.index.countLive(rest, limit: 5 * Slice.entriesMax / divisor)
    else { return false }
    var correction: Int? = 0
    if bound != .last {
      let covered = KeyRange(start: rest.start, end: counted.rest?.start ?? rest.end)
      // A later row costs about as much as a key of a walk, so there must be fewer of them.
      let limit = min(counted.count, Slice.entriesMax)
      correction = try rows.index.netDeletions(in: covered, after: bound, limit: limit)
    }
    guard let correction else {
      work.hints.mustWalk = true
      return false
    }
    work.count += counted.count + correction
    work.keysVisited += counted.count
    work.rest = counted.rest
    return true
  }

  // MARK: histories

  private func history(
    _ key: Key, before: Revision, limit: Int
  ) throws(ReadError) -> (value: ReadResult.Value, revision: Revision) {
    try slice("a key's history", .long) { (header) throws(SQLiteError) in
      let bound = before == .zero ? RowID.last : RowID(firstOf: before)
      // A page may begin below what compaction has left: what it left is to be seen, to know that nothing else is there.
      let start = max(bound, RowID(firstOf: Revision(header.compacted.rawValue + 1)))
      let limit = limit > 0 ? min(limit, Limits.rangeKeysMax) : Limits.rangeKeysMax
      var items: [HistoryItem] = []
      var more = false
      var page = AnswerPage()
      try rows.changes(key, below: start) { (id) throws(SQLiteError) in
        let isOldest = id.revision <= header.compacted
        // What compaction has taken away is gone for everybody at once, also where its rows still wait to be deleted.
        if isOldest && (id.isDeletion || id >= bound) { return false }
        guard id < bound else { return true }
        guard items.count < min(limit, Slice.rowsMax) else {
          more = true
          return false
        }
        let row = try rows.row(id)
        guard row.key == key else { throw .damaged }
        guard page.takes(row.item()) else {
          more = true
          return false
        }
        items.append(HistoryItem(row))
        return !isOldest
      }
      return (.history(items, more: more), header.revision)
    }
  }

  func changes(after revision: Revision, limit: Int) throws(ReadError) -> [StateRow] {
    try slice("changes", .long) { (_) throws(SQLiteError) in
      var found: [StateRow] = []
      var bytes = 0
      try rows.rows(after: RowID(lastOf: revision), limit: .max) { (id, _, row) throws(SQLiteError) in
        guard let row else { throw .damaged }
        // A revision is a transaction, and small enough to come whole.
        if found.count >= limit || bytes >= Slice.bytesMax, found.last?.revision != id.revision { return false }
        found.append(row)
        bytes += row.value?.bytes.count ?? 0
        return true
      }
      return found
    }
  }

  func changes(_ query: ChangeQuery) throws(ReadError) -> (page: ChangePage, revision: Revision) {
    let isRecent = try header().revision.rawValue <= query.after.rawValue &+ Self.briefRevisionsMax
    return try slice("changes", isRecent ? .brief : .long) { (header) throws(SQLiteError) -> Result<(page: ChangePage, revision: Revision), ReadError> in
      var gathering: ChangeGathering
      do throws(ReadError) { gathering = try ChangeGathering(query, header) } catch { return .failure(error) }
      let end = RowID(lastOf: gathering.page.through)
      var position = RowID(lastOf: query.after)
      walk: while case let some = try rows.changes(after: position, through: end, limit: 256), !some.isEmpty {
        for (id, key) in some {
          let wantsMore = try gathering.take(id.revision, id.ordinal, key) { () throws(SQLiteError) in
            try rows.row(id)
          } previous: { () throws(SQLiteError) in
            guard let before = try rows.index.previous(key, before: id), case let row = try rows.row(before), row.key == key
            else { throw .damaged }
            return row
          }
          guard wantsMore else { break walk }
          position = id
        }
      }
      gathering.page.compactions = try rows.stamps.compactions(after: query.after, through: gathering.page.through)
      return .success((gathering.page, header.revision))
    }.get()
  }

  // MARK: digests

  func digest(_ query: DigestQuery) throws(ReadError) -> DigestResult {
    let scrub = StateScrub(connection, rows: rows)
    do throws(ReadError) {
      if case .tableScan(let number, _) = ScrubCursor(query.range.start) { return try scanTables(number, query) }
      return try slice("a digest", .committed, asOf: query.revision) { (header) throws(SQLiteError) in
        try scrub.slice(query, revision: query.revision > .zero ? query.revision : header.revision)
      }
    } catch {
      // Damage is what was looked for, so it is an answer.
      guard case .storage(.corrupt(let what)) = error else { throw error }
      return DigestResult(corruption: what)
    }
  }

  private func scanTables(_ requested: Int64, _ query: DigestQuery) throws(ReadError) -> DigestResult {
    guard let (number, saved) = scans.beginSlice(of: requested, at: query.revision) else {
      throw .storage(.locked(holder: nil))
    }
    let scan: TableScan
    do throws(ReadError) {
      // Once a scan has begun, it survives the compaction of its revision.
      scan = try slice("a table scan", saved == nil ? .committed : .historical, asOf: saved == nil ? query.revision : .zero) {
        (header) throws(SQLiteError) in
        let revision: Revision = query.revision > .zero ? query.revision : header.revision
        var scan = if let saved { saved } else { try TableScan(of: rows, at: revision) }
        scan.adjust(for: scans.deletedRows, through: try meta.swept())
        try scan.advance(rows, header, limit: query.limit)
        return scan
      }
    } catch {
      _ = scans.endSlice(of: number, with: saved)
      throw error
    }
    guard scans.endSlice(of: number, with: scan) else { throw .storage(.locked(holder: nil)) }
    return scan.result(number: number)
  }
}
