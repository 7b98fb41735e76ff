import QuartetBase
import QuartetModel
import QuartetSQLite

/// The tables that a read uses, through a reader's connection or through the writer's.
struct ReadTables {
  let connection: Connection
  let meta: MetaTable
  let rows: RowTable
  let requests: RequestTable
  let sessionResult: (_ session: UInt64, _ sequence: UInt64) throws(SQLiteError) -> Remembered?
}

/// The connection that writes a state file, and its open transaction.
///
/// The transaction may contain *held* batches: applied and answered, because the Raft log made them durable, but not
/// yet committed in SQLite. To see those, readers take turns with the state thread on this connection. While nothing is
/// held, they use their own connections.
final class StateWriter {
  /// What readers hold weakly. A weak reference to the writer itself would slow down each of its retains and releases.
  final class Handle {
    let writer: StateWriter

    init(_ writer: StateWriter) { self.writer = writer }
  }

  /// How a read gets to see batches that are applied but not yet committed.
  enum Reach {
    /// The read uses the writer's connection.
    case brief
    /// A long read first commits the pending batches, and then uses its own connection. If the disk is too full to
    /// commit, it uses the writer's connection instead.
    case long
    /// A read that verifies the file on disk first commits the pending batches, and fails if it cannot.
    case committed
    /// A read of a revision that is known to be committed ignores the pending batches.
    case historical
  }

  let connection: Connection
  let meta: MetaTable
  let rows: RowTable
  let sessions: SessionTable
  let requests: RequestTable
  let scans: TableScanRegistry = TableScanRegistry()
  var heads: HeadCache = HeadCache()
  var frames: DurableFrames
  /// The header after the last applied batch, whether or not that batch is committed.
  private(set) var header: StateHeader
  /// Whether the state's thread is between ``begin()`` and the end of its batch.
  private(set) var isInBatch: Bool = false
  private(set) var isHolding: Bool = false
  private(set) var commitCount: Int = 0
  private(set) var failure: StorageError?

  private let turns: SharedConnectionLock = SharedConnectionLock()
  private let readTables: ReadTables
  private var committedFeatureLevel: UInt16
  /// The entries applied since the last commit, with the end of each one's effects in `uncommittedEffects`. A rollback
  /// undoes them all, so the first `heldCount`, which belong to finished batches, are then written again.
  private var uncommitted: [(revision: Revision, end: Int)] = []
  private var uncommittedEffects: [StateEffect] = []
  private var heldCount: Int = 0
  /// The most effects whose memory, about 6 MB, is kept for the next transaction.
  private static let keptEffectsMax: Int = 32_768

  init(_ connection: Connection) throws(StorageError) {
    self.connection = connection
    (meta, rows, sessions, requests) = try StateFile.preparing { () throws(SQLiteError) in
      (
        try MetaTable(connection), try RowTable(connection, isWritable: true), try SessionTable(connection),
        try RequestTable(connection, isWritable: true)
      )
    }
    readTables = ReadTables(
      connection: connection, meta: meta, rows: rows, requests: requests, sessionResult: sessions.result)
    header = try storing("a state's header") { [meta] () throws(SQLiteError) in try meta.header() }
    committedFeatureLevel = header.featureLevel
    frames = DurableFrames(opened: LogIndex(header.applied))
    connection.setBusyTimeout()
  }

  /// Runs `body`, unless an earlier fatal error has disabled this writer. Any error other than a full disk or a lock
  /// conflict is recorded as fatal.
  func guarded<Result>(
    _ what: StaticText, _ body: (StateWriter) throws(SQLiteError) -> Result
  ) throws(StorageError) -> Result {
    if let failure { throw failure }
    do throws(SQLiteError) { return try body(self) } catch {
      let error = error.storage(what)
      switch error {
      // These errors leave the file unchanged, so the writer stays usable.
      case .full, .locked: break
      default: failure = error
      }
      throw error
    }
  }

  // MARK: The state's thread

  /// Runs `body` with exclusive use of the connection.
  func alone<Result, Failure: Error>(_ body: (StateWriter) throws(Failure) -> Result) throws(Failure) -> Result {
    if isInBatch { return try body(self) }
    turns.enterAsWriter()
    defer { turns.leave(isHolding: isHolding) }
    return try body(self)
  }

  func begin() throws(StorageError) {
    precondition(!isInBatch, "a batch began while another was open")
    turns.enterAsWriter()
    isInBatch = true
    do { try openTransaction() } catch {
      endBatch()
      throw error
    }
  }

  func apply(_ effects: [StateEffect], revision: Revision) throws(StorageError) {
    precondition(isInBatch, "apply was called without an open batch")
    uncommittedEffects.append(contentsOf: effects)
    uncommitted.append((revision, uncommittedEffects.count))
    try guarded("storing effects") { (_) throws(SQLiteError) in try store(effects[...], revision) }
  }

  func hold(_ header: StateHeader) {
    precondition(
      isInBatch && header.applied >= self.header.applied,
      "no batch is open, or the applied index moved back to \(header.applied)")
    self.header = header
    heldCount = uncommitted.count
    isHolding = true
    endBatch()
  }

  func commit(_ header: StateHeader) throws(StorageError) {
    precondition(
      isInBatch && header.applied >= self.header.applied,
      "no batch is open, or the applied index moved back to \(header.applied)")
    try commitTransaction(header)
    self.header = header
    endBatch()
  }

  /// Rolls back the batch in progress. Earlier uncommitted batches are kept, and written again in the next transaction.
  func rollback() {
    guard isInBatch else { return }
    undo()
    endBatch()
  }

  func commitHeld() throws(StorageError) {
    precondition(!isInBatch, "commitHeld was called while a batch was open")
    try alone { (_) throws(StorageError) in try commitIfHolding() }
  }

  /// Commits any held batches, and stops sharing the connection with readers. A failed commit is harmless, because the
  /// entries are still in the Raft log.
  func close() {
    rollback()
    alone { _ in
      try? commitIfHolding()
      isHolding = false
    }
    if failure != nil { connection.leaveWALOnClose() }
  }

  private func endBatch() {
    isInBatch = false
    turns.leave(isHolding: isHolding)
  }

  // MARK: Readers' threads

  /// Runs a read on the writer's connection. Returns nil without running `body` if every applied batch is committed, so
  /// that the caller can use its own connection.
  func read<Result>(
    _ what: StaticText, _ reach: Reach, _ body: (ReadTables, StateHeader) throws(SQLiteError) -> Result
  ) throws(StorageError) -> Result? {
    guard reach != .historical else { return nil }
    switch turns.enterAsReader() {
    case .notNeeded: return nil
    case .overdue: throw .locked(holder: nil)
    case .entered: break
    }
    defer { turns.leave(isHolding: isHolding) }
    if reach != .brief {
      do {
        try commitIfHolding()
        return nil
      } catch {
        guard case .full = error else { throw error }
        guard reach == .long else { throw .locked(holder: nil) }
      }
    }
    do {
      try openTransaction()
      return try guarded(what) { (_) throws(SQLiteError) in try body(readTables, header) }
    } catch {
      // Even a read can make SQLite spill dirty pages, and roll the transaction back if the disk is full.
      undo()
      if case .full = error { throw .locked(holder: nil) }
      throw error
    }
  }

  // MARK: The transaction

  /// Opens the transaction if necessary, and rewrites any held batches that a rollback undid.
  private func openTransaction() throws(StorageError) {
    if let failure { throw failure }
    guard !connection.isInTransaction else { return }
    do {
      try guarded("beginning a batch") { (_) throws(SQLiteError) in
        try connection.begin(.immediate)
        sessions.begin()
        var start: Int = 0
        for (revision, end) in uncommitted {
          try store(uncommittedEffects[start..<end], revision)
          start = end
        }
      }
    } catch {
      undo()
      throw error
    }
  }

  private func commitIfHolding() throws(StorageError) {
    guard isHolding else { return }
    try openTransaction()
    do { try commitTransaction(header) } catch {
      undo()
      throw error
    }
  }

  private func commitTransaction(_ header: StateHeader) throws(StorageError) {
    try guarded("committing a batch") { (_) throws(SQLiteError) in
      try sessions.flush()
      try meta.set(.header, header.bytes)
      if header.featureLevel != committedFeatureLevel { try StateFile.setVersion(for: header, connection) }
      try connection.commit()
    }
    sessions.begin()
    uncommitted.removeAll(keepingCapacity: true)
    uncommittedEffects.removeAll(keepingCapacity: uncommittedEffects.count <= Self.keptEffectsMax)
    heldCount = 0
    isHolding = false
    commitCount += 1
    committedFeatureLevel = header.featureLevel
    frames.committed(LogIndex(header.applied), frame: connection.walFrames)
  }

  private func undo() {
    connection.rollback()
    sessions.rollback()
    requests.rollback()
    rows.stamps.rollback()
    heads.forget()
    uncommitted.removeLast(uncommitted.count - heldCount)
    uncommittedEffects.removeSubrange((uncommitted.last?.end ?? 0)...)
  }

  private func store(_ effects: ArraySlice<StateEffect>, _ revision: Revision) throws(SQLiteError) {
    var stamp: (whole: Stamp, packed: StampTable.Packed)?
    for effect in effects { try store(effect, revision, &stamp) }
  }

  private func store(
    _ effect: StateEffect, _ revision: Revision, _ stamp: inout (whole: Stamp, packed: StampTable.Packed)?
  ) throws(SQLiteError) {
    switch effect {
    case .stamp(let new):
      stamp = (new, try rows.stamps.pack(new))
    case .put(let ordinal, let key, let value, let createRevision, let version, let replaced, let lease):
      try rows.insert(
        StateRow(
          revision: revision, ordinal: ordinal, key: key, value: value, createRevision: createRevision,
          version: version, lease: lease), stamp?.packed, replacing: replaced)
      heads.set(
        key,
        RowHead(
          createRevision: createRevision, modRevision: revision, ordinal: ordinal, version: version,
          valueDigest: value.digest, valueBytes: UInt32(value.bytes.count), lease: lease))
    case .delete(let ordinal, let key, let replaced):
      try rows.insert(
        StateRow(revision: revision, ordinal: ordinal, key: key, value: nil, createRevision: .zero, version: 0),
        stamp?.packed, replacing: replaced)
      heads.set(key, nil)
    case .putSession(let id, let head):
      sessions.put(id, head)
    case .removeSession(let id):
      sessions.remove(id)
    case .rememberInSession(let id, let sequence, let remembered):
      sessions.remember(id, sequence: sequence, remembered)
    case .forgetInSession(let id, let below):
      sessions.forget(id, below: below)
    case .remember(let request, let remembered):
      try requests.remember(request, remembered)
    case .forget(let request):
      try requests.forget(request)
    case .compact(let target):
      // Store only the audit record. The header holds the compacted revision, and `deleteCompacted()` deletes the rows
      // later.
      if let stamp { try rows.stamps.record(Compaction(revision: revision, target: target, stamp: stamp.whole)) }
    }
  }
}
