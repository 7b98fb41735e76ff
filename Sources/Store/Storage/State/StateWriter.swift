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
/// The transaction may hold batches that are answered already, because the log has made them durable. Readers then use
/// this connection too, in turns with the state's thread. While nothing is held, they leave it alone.
final class StateWriter {
  /// What a read does if batches are held.
  enum Reach {
    /// It uses the writer's connection.
    case brief
    /// It commits them and uses its own connection. On a full disk it uses the writer's.
    case long
    /// It commits them or fails, because it checks the file.
    case committed
  }

  let connection: Connection
  let meta: MetaTable
  let rows: RowTable
  let sessions: SessionTable
  let requests: RequestTable
  var heads: HeadCache = HeadCache()
  var frames: DurableFrames
  /// It is that of the last batch, whether that is held or committed.
  private(set) var header: StateHeader
  /// Whether the state's thread is between ``begin()`` and the end of its batch.
  private(set) var isInBatch: Bool = false
  private(set) var isHolding: Bool = false
  private(set) var commitCount: Int = 0
  private(set) var failure: StorageError?

  private let turns: ConnectionTurns = ConnectionTurns()
  private let readTables: ReadTables
  private var committedFeatureLevel: UInt16
  /// Everything since the last commit. A rollback loses it all, so the held part is stored again.
  private var uncommitted: [(effects: [StateEffect], revision: Revision)] = []
  private var heldCount: Int = 0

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

  /// Runs `body` unless an earlier error forbids it, and remembers an error that forbids what comes later.
  func guarded<Result>(
    _ what: StaticText, _ body: (StateWriter) throws(SQLiteError) -> Result
  ) throws(StorageError) -> Result {
    if let failure { throw failure }
    do throws(SQLiteError) { return try body(self) } catch {
      let error = error.storage(what)
      switch error {
      // Nothing was changed, and nothing is in doubt.
      case .full, .locked: break
      default: failure = error
      }
      throw error
    }
  }

  // MARK: The state's thread

  /// Keeps readers away while `body` runs.
  func alone<Result, Failure: Error>(_ body: (StateWriter) throws(Failure) -> Result) throws(Failure) -> Result {
    if isInBatch { return try body(self) }
    turns.enterAsWriter()
    defer { turns.leave(isHolding: isHolding) }
    return try body(self)
  }

  func begin() throws(StorageError) {
    precondition(!isInBatch, "a batch begins in another")
    turns.enterAsWriter()
    isInBatch = true
    do { try openTransaction() } catch {
      endBatch()
      throw error
    }
  }

  func apply(_ effects: [StateEffect], revision: Revision) throws(StorageError) {
    precondition(isInBatch, "effects outside a batch")
    uncommitted.append((effects, revision))
    try guarded("storing effects") { (_) throws(SQLiteError) in try store(effects, revision) }
  }

  func hold(_ header: StateHeader) {
    precondition(isInBatch && header.applied >= self.header.applied, "a batch ends wrongly at \(header.applied)")
    self.header = header
    heldCount = uncommitted.count
    isHolding = true
    endBatch()
  }

  func commit(_ header: StateHeader) throws(StorageError) {
    precondition(isInBatch && header.applied >= self.header.applied, "a batch ends wrongly at \(header.applied)")
    try commitTransaction(header)
    self.header = header
    endBatch()
  }

  /// Takes back the open batch. The held ones stay.
  func rollback() {
    guard isInBatch else { return }
    undo()
    endBatch()
  }

  func commitHeld() throws(StorageError) {
    precondition(!isInBatch, "a commit of held batches within a batch")
    try alone { (_) throws(StorageError) in try commitIfHolding() }
  }

  /// What cannot be committed is still in the log. Readers use the connection no more.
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

  /// Returns nil without running `body` if the caller's own connection has every applied batch.
  func read<Result>(
    _ what: StaticText, _ reach: Reach, _ body: (ReadTables, StateHeader) throws(SQLiteError) -> Result
  ) throws(StorageError) -> Result? {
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
      // A read can make SQLite write pages out, and roll back if they find no space.
      undo()
      if case .full = error { throw .locked(holder: nil) }
      throw error
    }
  }

  // MARK: The transaction

  /// Afterwards the transaction is open and has every held batch.
  private func openTransaction() throws(StorageError) {
    if let failure { throw failure }
    guard !connection.isInTransaction else { return }
    do {
      try guarded("beginning a batch") { (_) throws(SQLiteError) in
        try connection.begin(.immediate)
        sessions.begin()
        for (effects, revision) in uncommitted { try store(effects, revision) }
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
  }

  private func store(_ effects: [StateEffect], _ revision: Revision) throws(SQLiteError) {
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
      // The header says it; the rows go in `deleteCompacted()`.
      if let stamp { try rows.stamps.record(Compaction(revision: revision, target: target, stamp: stamp.whole)) }
    }
  }
}
