public import QuartetBase
public import QuartetModel
public import QuartetReplica
public import QuartetSQLite

/// One group's state in a SQLite file. One thread, the applier's, uses it.
///
/// One connection writes, checkpoints and copies snapshots, so that on a libsqlite3 with the WAL-reset fault no
/// checkpoint ever overlaps a commit. Everything but a batch first commits what ``StateWriter`` holds.
///
/// After an error other than `.full` nothing more is written: a failed sync proves nothing about earlier writes
/// (``QuartetBase/File/sync()``), so the same error answers every later call, and the process stops.
public final class SQLiteStateStore: StateStore {
  public struct Options: Hashable, Sendable {
    /// Frames in the WAL that make a checkpoint worth its while: 32 MB. Pages that many transactions have changed go home
    /// once.
    public var checkpointFrames: Int
    /// Frames at which readers are stopped, because they keep the WAL from starting anew: 64 MB.
    public var walFramesMax: Int
    /// Page cache of the writer, bytes.
    public var cacheBytes: Int
    /// Page cache of each reader, bytes.
    public var readerCacheBytes: Int
    /// Entries of the old index that one slice of the conversion takes.
    package var convertedPerSlice = 4_000
    public init(
      checkpointFrames: Int = 8_000, walFramesMax: Int = 16_000, cacheBytes: Int = 32 << 20,
      readerCacheBytes: Int = 8 << 20
    ) {
      self.checkpointFrames = checkpointFrames
      self.walFramesMax = walFramesMax
      self.cacheBytes = cacheBytes
      self.readerCacheBytes = readerCacheBytes
    }
  }

  private let path: String
  private let files: any Files
  private let vfs: VFS
  private let options: Options
  private let readers = ReaderInterrupts()
  private var open: StateWriter?
  private var handle: StateWriter.Handle?
  /// Of the WAL, as it was found on a disk that was full: they may look durable and not be.
  private var unsettledBytes: Int64 = 0
  private var snapshot: StateSnapshotCopy?
  /// The disk is short of space, so the present vacuum keeps no free pages for later writes.
  private var releasesAllPages = false
  /// A sweep or a vacuum has removed what the file or its WAL still holds.
  private var awaitsTruncation = false
  /// No compacted row through this revision is left.
  private var sweptThrough = Revision.zero
  /// The count of commits at which the file was last found to need no vacuum.
  private var commitsVacuumed = -1
  /// It stands for the header once the store is closed.
  private var lastHeader: StateHeader
  private var heldMark: HeldMarkFile
  var snapshotGauge: SnapshotGauge?
  /// Called once, before the files are closed. It returns false if their paths may lead to other files now.
  var ownsPathsAtClose: () -> Bool = { true }

  public var header: StateHeader { open?.header ?? lastHeader }

  /// Opens the state file at `path`.
  ///
  /// What is read back from the WAL may still be lost, so a checkpoint comes first; until one is complete nothing
  /// counts as durable.
  /// - Throws: ``QuartetBase/StorageError/isMissing``, `.corrupt`, `.unknownFormat`, `.locked`, `.io`.
  public static func open(
    path: String, files: any Files, vfs: VFS, options: Options = Options()
  ) throws(StorageError) -> SQLiteStateStore {
    // At NORMAL a torn end is nothing unusual, and SQLite goes back to what is whole before it. Unless some of what it
    // leaves behind is in the file already.
    let outline = try WALOutline(of: path, files)
    if try files.exists(path), try outline.hasLostFrames(of: path, files) {
      throw .corrupt(what: "a state file's write-ahead log")
    }
    let isThere = try files.exists(path)
    // What SQLite leaves behind must go. A WAL that lost its first transaction goes on under the same salts, and when
    // that transaction is written again, byte for byte, those behind it are whole again at the next start.
    let unsettled = try isThere ? SettledWAL.settle(of: path, through: outline.committedBytes, files) : 0
    if vfs.sealsPages, unsettled == 0, outline.committed > 0 { try sealIdlePages(path, files) }
    let store = try SQLiteStateStore(path: path, files: files, vfs: vfs, options: options)
    store.unsettledBytes = unsettled
    do throws(StorageError) { _ = try store.checkpoint() } catch {
      // A full disk is no reason not to read.
      guard case .full = error else { throw error }
    }
    return store
  }

  /// A checkpoint that was interrupted may have left holes.
  private static func sealIdlePages(_ path: String, _ files: any Files) throws(StorageError) {
    do throws(StorageError) { try PageExamination.seal(try PageExamination.idlePages(of: path, files), of: path, files) } catch {
      // Without space they stay as they are: whoever needs one finds it damaged.
      guard case .full = error else { throw error }
    }
  }

  private init(path: String, files: any Files, vfs: VFS, options: Options) throws(StorageError) {
    self.path = path
    self.files = files
    self.vfs = vfs
    self.options = options
    let connection = try StateFile.connect(
      path, files: files, vfs: vfs, mode: .readWrite, cacheBytes: options.cacheBytes)
    let writer = try StateWriter(connection)
    lastHeader = writer.header
    heldMark = HeldMarkFile(ofStateAt: path, files: files)
    open = writer
    handle = StateWriter.Handle(writer)
  }

  deinit { close() }

  public func close() {
    abandonSnapshot()
    guard let writer = open else { return }
    heldMark.close()
    writer.close()
    if !ownsPathsAtClose() { writer.connection.leaveWALOnClose() }
    lastHeader = writer.header
    open = nil
    handle = nil
    writer.connection.close()
  }

  private var tables: StateWriter {
    guard let open else { preconditionFailure("a state store is used after it was closed") }
    return open
  }

  private func guarded<Result>(
    _ what: StaticText, _ body: (StateWriter) throws(SQLiteError) -> Result
  ) throws(StorageError) -> Result { try tables.guarded(what, body) }

  // MARK: transactions

  public func begin() throws(StorageError) { try tables.begin() }

  public func apply(_ effects: [StateEffect], revision: Revision) throws(StorageError) {
    try tables.apply(effects, revision: revision)
  }

  public func commit(_ header: StateHeader) throws(StorageError) { try tables.commit(header) }

  public func hold(_ header: StateHeader) throws(StorageError) {
    do throws(StorageError) { try heldMark.write(HeldMark(index: LogIndex(header.applied), hash: header.entryHash)) } catch {
      guard !error.isFatal else { throw error }
      // The mark needs a directory and an inode. A committed batch needs no mark.
      return try tables.commit(header)
    }
    tables.hold(header)
  }

  public var lastHeld: HeldMark? { heldMark.read() }
  public func commitHeld() throws(StorageError) { try tables.commitHeld() }
  public func rollback() { open?.rollback() }

  // MARK: the write-ahead log

  public private(set) var durableApplied = LogIndex.zero

  public var wantsCheckpoint: Bool {
    tables.alone { $0.frames.pending >= options.checkpointFrames || $0.frames.frames >= options.walFramesMax }
  }

  public func checkpoint() throws(StorageError) -> LogIndex {
    try checkpoint(.passive)
    return durableApplied
  }

  /// Returns false if another connection stood in the way of `mode`. It never waits for one.
  @discardableResult
  private func checkpoint(_ mode: Connection.CheckpointMode) throws(StorageError) -> Bool {
    try commitHeld()
    if unsettledBytes > 0 {
      try SettledWAL.rewrite(of: path, through: unsettledBytes, files)
      unsettledBytes = 0
    }
    if tables.frames.frames >= options.walFramesMax { readers.fire() }
    let found = try guarded("a checkpoint") { (tables) throws(SQLiteError) in
      tables.connection.setBusyTimeout(milliseconds: 0)
      defer { tables.connection.setBusyTimeout() }
      return try tables.connection.checkpoint(mode)
    }
    // Busy: another connection is at it, or recovers; nothing is known, and nothing is lost by waiting.
    if let log = found.logFrames, let backfilled = found.backfilledFrames, !found.wasBusy {
      tables.frames.checkpointed(log: log, backfilled: backfilled)
      durableApplied = tables.frames.durable
    }
    return !found.wasBusy
  }

  // MARK: compaction

  /// Rows that one slice looks at.
  private static let sweptRowsPerSlice = 500
  private static let vacuumedPagesPerSlice = 64
  /// Free pages that are kept for what comes next, besides an eighth of the file.
  private static let freePagesKept: Int64 = 1_024

  public func deleteCompacted() throws(StorageError) -> Bool { try deleteCompacted(through: header.compacted) }

  public func deleteCompacted(through limit: Revision) throws(StorageError) -> Bool {
    let end = min(header.compacted, limit)
    // It is asked after every batch of every keyspace, and to look into the file would end the held transaction.
    let mayNeedVacuum = tables.alone { !$0.isHolding && $0.commitCount != commitsVacuumed }
    guard end > sweptThrough || releasesAllPages || awaitsTruncation || mayNeedVacuum else { return false }
    try commitHeld()
    // On a low disk the WAL stays short, because a later checkpoint might find no room for it.
    if releasesAllPages, tables.frames.pending * Int(StateFile.pageBytes) >= SweepBudget.sliceBytes { try checkpoint(.passive) }
    let bound = RowID(lastOf: end)
    let isMore = try guarded("deleting compacted rows") { (tables) throws(SQLiteError) in
      guard end > .zero, try tables.meta.swept() < bound else {
        // Old frames may hold an erased record. This also covers a sweep that ended just before a crash.
        if end > sweptThrough { awaitsTruncation = true }
        sweptThrough = max(sweptThrough, end)
        return try vacuum(tables)
      }
      try tables.connection.transaction { () throws(SQLiteError) in try Self.sweep(tables, through: bound) }
      commitsVacuumed = -1
      return true
    }
    if isMore {
      tables.frames.committed(LogIndex(header.applied), frame: tables.connection.walFrames)
    } else if awaitsTruncation {
      // SQLite shortens a file only at a complete checkpoint, and no write may come that leads to one.
      let isTruncated = try checkpoint(.truncate)
      awaitsTruncation = !isTruncated
    }
    return isMore
  }

  public func releaseFreePages() { releasesAllPages = true }

  /// Each row through `bound` supersedes what its key had before, and a deletion then has nothing left to hide. Rows
  /// are looked at in the order of their changes, once in their life, so the work follows what was written, not what is
  /// kept.
  private static func sweep(_ tables: StateWriter, through bound: RowID) throws(SQLiteError) {
    let start: RowID = try tables.meta.swept()
    let found = try tables.rows.changes(after: start, through: bound, limit: sweptRowsPerSlice)
    var deleted: [CompactedRow] = []
    defer { tables.scans.announce(deleted, after: start) }
    var budget: SweepBudget = SweepBudget(rows: sweptRowsPerSlice)
    for (id, key) in found {
      budget.spend(rowOf: try tables.rows.sweep(key, id, into: &deleted))
      if budget.isSpent { return try tables.meta.setSwept(id) }
    }
    try tables.meta.setSwept(bound)
  }

  private func vacuum(_ tables: StateWriter) throws(SQLiteError) -> Bool {
    // A snapshot in the making would have to begin again.
    guard snapshot == nil else { return false }
    let free = try tables.connection.pragma("freelist_count")
    let pages = try tables.connection.pragma("page_count")
    let kept = releasesAllPages ? Int64(Self.vacuumedPagesPerSlice) : Self.freePagesKept + pages / 8
    guard free > kept else {
      releasesAllPages = false
      commitsVacuumed = tables.commitCount
      return false
    }
    try tables.connection.execute("PRAGMA incremental_vacuum(\(Self.vacuumedPagesPerSlice))")
    awaitsTruncation = true
    return true
  }

  // MARK: conversion

  public var wantsConversion: Bool { header.featureLevel >= 2 && tables.rows.index.form != .live }

  public func convert() throws(StorageError) {
    precondition(wantsConversion, "a conversion at the wrong time")
    try commitHeld()
    try guarded("converting the index of keys") { (tables) throws(SQLiteError) in
      try IndexConversion.advance(tables.rows, tables.meta, entries: options.convertedPerSlice)
    }
    commitsVacuumed = -1
    tables.frames.committed(LogIndex(header.applied), frame: tables.connection.walFrames)
  }

  // MARK: snapshots and readers

  public func snapshotStep(to name: String) throws(StorageError) -> StateSnapshot? {
    do throws(StorageError) {
      try commitHeld()
      if let failure = tables.failure { throw failure }
      if snapshot?.name != name {
        abandonSnapshot()
        snapshot = try StateSnapshotCopy(
          from: tables.connection, name: name, path: parentDirectory(of: path) + "/" + name, files: files, vfs: vfs)
        snapshotGauge?.begin(name)
      }
      guard let finished = try snapshot?.step(current: header) else {
        snapshotGauge?.update(name, done: snapshot?.fractionDone ?? 0)
        return nil
      }
      snapshot = nil
      return finished
    } catch {
      // The copy is nobody's yet: the state itself is as whole as before.
      abandonSnapshot()
      throw error
    }
  }

  public func abandonSnapshot() {
    // The copy belongs to the writer's connection, which a reader may have.
    open?.alone { _ in snapshot?.abandon() }
    snapshot = nil
  }

  public func makeReader() throws(StorageError) -> any StateReader {
    try SQLiteStateReader(
      path: path, files: files, vfs: vfs, cacheBytes: options.readerCacheBytes, interrupts: readers, writer: handle)
  }

  // MARK: StateView

  public func head(_ key: Key) throws(StorageError) -> RowHead? {
    if let known = tables.heads.head(key) { return known }
    let head = try guarded("a row's head") { (tables) throws(SQLiteError) in try tables.rows.head(key) }
    tables.heads.set(key, head)
    return head
  }

  public func row(_ key: Key) throws(StorageError) -> KeyValue? {
    try guarded("a row") { (tables) throws(SQLiteError) in
      guard let id = try tables.rows.index.alive(key, at: .last) else { return nil }
      return try tables.rows.item(key, id, keysOnly: false)
    }
  }

  public func rows(
    _ range: KeyRange, asOf revision: Revision?, limit: Int, keysOnly: Bool, reverse: Bool
  ) throws(StorageError) -> [KeyValue] {
    guard limit > 0 else { return [] }
    return try guarded("rows of a range") { (tables) throws(SQLiteError) in
      var scan = try LiveScan(tables.rows.index, range, upTo: RowID(asOf: revision), reverse: reverse)
      defer { scan.finish() }
      var items: [KeyValue] = []
      while items.count < limit, let (key, id) = try scan.next() {
        items.append(try tables.rows.item(key, id, keysOnly: keysOnly))
      }
      return items
    }
  }

  public func heads(_ range: KeyRange, limit: Int) throws(StorageError) -> [(key: Key, head: RowHead)] {
    try guarded("heads of a range") { (tables) throws(SQLiteError) in
      var scan = try LiveScan(tables.rows.index, range, upTo: .last, reverse: false)
      defer { scan.finish() }
      var heads: [(key: Key, head: RowHead)] = []
      while heads.count < limit, let (key, id) = try scan.next() { heads.append((key, try tables.rows.head(id))) }
      return heads
    }
  }

  public func count(_ range: KeyRange, asOf revision: Revision?) throws(StorageError) -> Int {
    try count(range, upTo: RowID(asOf: revision), atMost: .max)
  }

  public func count(_ range: KeyRange, atMost limit: Int) throws(StorageError) -> Int {
    try count(range, upTo: .last, atMost: limit)
  }

  private func count(_ range: KeyRange, upTo bound: RowID, atMost limit: Int) throws(StorageError) -> Int {
    try guarded("keys of a range") { (tables) throws(SQLiteError) in
      if bound == .last, let counted = try tables.rows.index.countLive(range, limit: limit) { return min(counted.count, limit) }
      var scan = try LiveScan(tables.rows.index, range, upTo: bound, reverse: false)
      // Also after an error: SQLite keeps one of a full disk until the last statement has ended.
      defer { scan.finish() }
      var count = 0
      while count < limit, try scan.next() != nil { count += 1 }
      return count
    }
  }

  public func session(_ id: UInt64) throws(StorageError) -> SessionHead? { tables.sessions.head(id) }

  public func sessionResult(_ id: UInt64, sequence: UInt64) throws(StorageError) -> Remembered? {
    try guarded("a session's result") { (tables) throws(SQLiteError) in
      try tables.sessions.result(id, sequence: sequence)
    }
  }

  public func remembered(_ request: Identifier) throws(StorageError) -> Remembered? {
    try guarded("reading an idempotency key") { (tables) throws(SQLiteError) in try tables.requests.get(request) }
  }

  public func expiredRequests(before time: LogTime, limit: Int) throws(StorageError) -> [Identifier] {
    try guarded("reading expired idempotency keys") { (tables) throws(SQLiteError) in
      try tables.requests.expired(before: time, limit: limit)
    }
  }

  public func expiredSessions(before time: LogTime, limit: Int) throws(StorageError) -> [UInt64] {
    tables.sessions.expired(before: time, limit: limit)
  }

  public func leases() -> [(id: LeaseID, head: SessionHead)] { tables.sessions.leases }

  public func sessionHeads() -> [UInt64: SessionHead] { tables.sessions.heads }
}

extension RowID {
  /// The last row that a read as of `revision` (nil: now) sees.
  init(asOf revision: Revision?) { self = revision.map { RowID(lastOf: $0) } ?? .last }

  /// The same for a reader, which knows that the state's own revision is now.
  init(asOf revision: Revision, in header: StateHeader) { self.init(asOf: revision < header.revision ? revision : nil) }
}
