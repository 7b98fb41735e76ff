public import QuartetBase
internal import QuartetModel
public import QuartetReplica
public import QuartetSQLite
internal import Synchronization
public import QuartetWire

/// A node's data directory: `raft.db`, a state file for each group, snapshots under way, the reserve.
///
/// The log belongs to one thread, states and snapshot files to another; the reserve and disk usage to any one of them. A
/// received snapshot may be verified on a third.
public final class SQLiteNodeStore: NodeStore {
  /// How a node spends its disk.
  public struct Options: Sendable {
    /// Bytes kept for a full disk; 0 keeps none.
    public var reserveBytes: Int
    /// Pages in the WAL of `raft.db` that make a checkpoint worth it.
    public var checkpointPages: Int
    /// Bytes at which a state file's WAL makes readers give way.
    public var walCapBytes: Int
    /// What SQLite knows of time; a simulation gives its own.
    public var clock: VFS.Clock
    /// The cap on ``TruncatedFiles``.
    package var truncatedBytesMax = TruncatedFiles.bytesMax
    /// Takes lines for the node's log.
    package var warn: @Sendable (String) -> Void = { _ in }

    public init(
      reserveBytes: Int = 64 << 20, checkpointPages: Int = 1_000, walCapBytes: Int = 64 << 20,
      clock: VFS.Clock = .system
    ) {
      self.reserveBytes = reserveBytes
      self.checkpointPages = checkpointPages
      self.walCapBytes = walCapBytes
      self.clock = clock
    }
  }

  private static let logName = "raft.db"

  private let directory: String
  private var removed = RemovedSnapshots()
  private let files: any Files
  private let vfs: VFS
  private let options: Options
  private let lock: any DirectoryLock
  private let reserve: SpaceReserve
  private let raftLog: SQLiteLogStore
  /// The snapshot file whose chunks were read or written last, kept open.
  private let chunks: ChunkFile
  private let verifying = SnapshotCheck()
  private let snapshotGauge: SnapshotGauge = SnapshotGauge()
  private let aside: AsideDirectory
  private let inForce: FilesInForce

  public var log: any LogStore { raftLog }

  /// Takes the directory for this process alone, makes what is not there yet, and opens `raft.db`. Files of states and
  /// snapshots that are not in force are removed. Open each group's state file next (``openState(_:file:)``).
  /// - Parameter random: draws the store's id at the very first start, and the nonce of this one.
  /// - Throws: `.locked` when another process has the directory; `.corrupt`, `.unknownFormat` when what is there must
  ///   not be used: the text says what to do.
  public static func open<Random: RandomNumberGenerator>(
    directory: String, files: any Files, random: inout Random, options: Options = Options()
  ) throws(StorageError) -> (NodeRecord, SQLiteNodeStore) {
    try files.createDirectory(directory)
    let lock = try files.lockDirectory(directory)
    do throws(StorageError) {
      let vfs = try VFS.sealing(files, clock: options.clock)
      let (found, log) = try openLog(directory, files, vfs, &random, options)
      var record = found
      let store = SQLiteNodeStore(directory, files, vfs, options, lock, log)
      try store.inForce.add(Self.logName)
      // Before anything is removed: the log may have given a state up whose file has not been renamed yet.
      let kept = try store.finishSettingAside()
      for slot in record.groups.indices {
        record.groups[slot].setAside = kept.filter { $0.group == record.groups[slot].group }
        record.groups[slot].dispute = try DisputeFile(of: record.groups[slot].stateFile, in: directory, files: files).read()
        record.groups[slot].confirmation = ConfirmationFile(of: record.groups[slot].stateFile, in: directory, files: files).read()
      }
      // After damage the log may name an older file than it did: what looks unnamed may be the better one.
      if record.damage.isEmpty { try store.removeAllBut(record.groups.map(\.stateFile)) }
      if record.genesis == nil { record.restored = try RestoredStateFile.all(in: directory, files: files, vfs: vfs) }
      if !record.restored.isEmpty {
        record.restoredSuppliers = try RestoredStateFile.supplierRows(in: directory, files: files, vfs: vfs)
        record.restoredHasHadTLS = try RestoredStateFile.hasHadTLS(
          record.restored.map(\.keyspace), in: directory, files: files)
      }
      _ = try store.reserve.take()
      return (record, store)
    } catch {
      lock.release()
      throw error
    }
  }

  /// A start writes: on a full disk it takes the reserve for that, because a node that cannot start cannot make room. The
  /// reserve may be spent already, or be smaller than the WAL: then the start goes on without a second copy of that.
  private static func openLog<Random: RandomNumberGenerator>(
    _ directory: String, _ files: any Files, _ vfs: VFS, _ random: inout Random, _ options: Options
  ) throws(StorageError) -> (NodeRecord, SQLiteLogStore) {
    var log = SQLiteLogStore.Options(checkpointPages: options.checkpointPages)
    do throws(StorageError) {
      return try SQLiteLogStore.open(directory: directory, files: files, vfs: vfs, random: &random, options: log)
    } catch {
      guard case .full = error else { throw error }
      try SpaceReserve(files: files, directory: directory, bytes: options.reserveBytes).giveBack()
      log.settlesInPlace = true
      return try SQLiteLogStore.open(directory: directory, files: files, vfs: vfs, random: &random, options: log)
    }
  }

  private init(
    _ directory: String, _ files: any Files, _ vfs: VFS, _ options: Options, _ lock: any DirectoryLock,
    _ log: SQLiteLogStore
  ) {
    self.directory = directory
    self.files = files
    self.vfs = vfs
    self.options = options
    self.lock = lock
    raftLog = log
    log.keeper.bytesMax = options.truncatedBytesMax
    log.keeper.warn = options.warn
    reserve = SpaceReserve(files: files, directory: directory, bytes: options.reserveBytes)
    chunks = ChunkFile(files)
    aside = AsideDirectory(directory, files)
    inForce = FilesInForce(in: directory, files)
  }

  deinit { close() }

  /// Closes the log and lets the directory go; states are closed by who opened them, before.
  public func close() {
    chunks.close()
    removed.close()
    // SQLite deletes a WAL by its path, at which somebody may have put a saved copy.
    if !inForce.remove(Self.logName) { raftLog.connection.leaveWALOnClose() }
    raftLog.close()
    lock.release()
  }

  /// Upkeep of the log between two writes, on the log's thread; see ``SQLiteLogStore/maintain()``.
  public func maintainLog() throws(StorageError) { try raftLog.maintain() }

  public func releaseLogSpace() throws(StorageError) -> Bool { try raftLog.releaseSpace() }

  /// The path of a state or snapshot file. A name that is none would be this program's bug: names come from the replica
  /// and from `raft.db`, never from a peer.
  private func path(_ name: String) -> String {
    precondition(StateFileName.isValid(name), "no name of a state or snapshot file")
    return directory + "/" + name
  }

  // MARK: states

  public func openState(_ group: GroupID, file: String) throws(StorageError) -> any StateStore {
    guard try !files.exists(path(file) + StateFileName.condemnedSuffix) else {
      throw .corrupt(what: "a state file that was marked unusable before the node restarted")
    }
    try RestoredStateFile.adopt(as: file, in: directory, files: files)
    let frames = max(options.walCapBytes / StatePages.frameBytes, 16)
    // No entry is applied during a checkpoint, so a leader must not let more than 16 MB gather.
    let stateOptions = SQLiteStateStore.Options(checkpointFrames: min(max(frames / 2, 4), 4_000), walFramesMax: frames)
    let state = try SQLiteStateStore.open(path: path(file), files: files, vfs: vfs, options: stateOptions)
    state.snapshotGauge = snapshotGauge
    state.ownsPathsAtClose = { [inForce] in inForce.remove(file) }
    try inForce.add(file)
    return state
  }

  /// A read transaction on a state file that lasts until the connection is closed, for simulations: no checkpoint gets
  /// past what it sees.
  package func holdReader(of file: String) throws(StorageError) -> Connection {
    try storing("pin a consistent view of a state file") { () throws(SQLiteError) in
      let connection = try Connection(path(file), vfs: vfs, mode: .readOnly)
      connection.leaveWALOnClose()
      do throws(SQLiteError) {
        try connection.begin(.deferred)
        let select = try connection.prepare("SELECT id FROM meta")
        defer { select.reset() }
        _ = try select.step()
        return connection
      } catch {
        connection.close()
        throw error
      }
    }
  }

  public func createState(_ group: GroupID, file: String, genesis: Genesis) throws(StorageError) {
    guard let founded = genesis.groups.first(where: { $0.group == group }) else {
      preconditionFailure("no group \(group) in the genesis record")
    }
    if let restoration = genesis.restoration, let start = restoration[founded.keyspace], file == start.stateFile {
      let record = GroupRecord(founding: founded, of: genesis, on: restoration.holders[0])
      return try RestoredStateFile.bind(start, to: record, in: directory, files: files, vfs: vfs)
    }
    try StateFile.create(
      path: path(file), header: StateHeader(founding: founded, of: genesis), files: files, vfs: vfs)
  }

  public func condemn(_ file: String, reason: String) throws(StorageError) {
    let marker = try files.open(path(file) + StateFileName.condemnedSuffix, .create)
    defer { marker.close() }
    try marker.truncate(to: 0)
    try marker.write(Array((reason + "\n").utf8), at: 0)
    try marker.sync()
    try files.syncDirectory(directory)
  }

  public func confirm(_ confirmation: Confirmation, of file: String) throws(StorageError) {
    try ConfirmationFile(of: file, in: directory, files: files).write(confirmation)
  }

  public func record(_ dispute: Dispute?, of file: String) throws(StorageError) {
    try DisputeFile(of: file, in: directory, files: files).write(dispute)
  }

  private enum StatePages {
    static let frameBytes = 4_096 + 24
  }

  // MARK: snapshot files

  public func readChunk(_ name: String, offset: UInt64, count: Int) throws(StorageError) -> [UInt8] {
    try chunks.read(path(name), offset: offset, count: count)
  }

  public func writeChunk(_ name: String, offset: UInt64, bytes: [UInt8]) throws(StorageError) {
    try chunks.write(path(name), offset: offset, bytes: bytes)
  }

  public func verifySnapshot(_ name: String, _ description: SnapshotDescription) throws(StorageError) {
    chunks.close()
    snapshotGauge.begin(name)
    defer { snapshotGauge.end(name) }
    try StateSnapshotVerifier.verify(path: path(name), description: description, files: files, vfs: vfs, unless: verifying) {
      (done) throws(StorageError) in
      // Stop if the file was removed, or the next snapshot would wait for this check.
      guard snapshotGauge.update(name, done: done) else { throw .missing }
    }
  }

  public var snapshotProgress: [String: Double] { snapshotGauge.readings }

  public func stopVerifying() { verifying.breakOff() }

  public func remove(_ name: String) throws(StorageError) {
    chunks.close()
    snapshotGauge.end(name)
    guard StateFileName.isOutgoingSnapshot(name) else { return try StateFile.remove(path(name), files: files) }
    try removed.remove(path(name), from: files)
  }

  public func freeRemovedSpace() -> Bool { removed.freeSlice() }

  public func removeAllBut(_ names: [String]) throws(StorageError) {
    chunks.close()
    var removed = false
    for name in try files.list(directory) where StateFileName.isOne(name) {
      guard !names.contains(StateFileName.database(of: name)) else { continue }
      try files.delete(directory + "/" + name)
      removed = true
    }
    if removed { try files.syncDirectory(directory) }
  }

  // MARK: histories that were given up

  private func finishSettingAside() throws(StorageError) -> [SetAside] {
    let history = BuriedHistory(connection: raftLog.connection)
    for known in try history.all() {
      if try aside.isDiscarded(known) {
        try storing("delete a discarded divergent history") { () throws(SQLiteError) in try history.forget(known) }
      } else {
        try aside.keep(known)
      }
    }
    return try aside.list()
  }

  public func keep(_ aside: SetAside) throws(StorageError) {
    chunks.close()
    try self.aside.keep(aside)
  }

  public func setAside() throws(StorageError) -> [SetAside] { try aside.list() }

  public func openAside(_ aside: SetAside) throws(StorageError) -> any StateReader {
    try self.aside.reader(of: aside, vfs: vfs)
  }

  public func checkFiles() -> (missing: [String], failure: StorageError?) { inForce.check() }

  public func checkHeaders() -> (overwritten: [String], failure: StorageError?) { inForce.checkHeaders() }

  // MARK: space

  public func diskUsage() throws(StorageError) -> (free: UInt64, used: UInt64, files: [String: UInt64]) {
    var sizes: [String: UInt64] = [:]
    for name in try files.list(directory) where name != "lock" {
      let size: Int64
      do throws(StorageError) {
        let file = try files.open(directory + "/" + name, .readOnly)
        defer { file.close() }
        size = try file.size()
      } catch {
        // Another thread removes a snapshot meanwhile; and a directory of somebody's is no file.
        continue
      }
      let owner = name.hasSuffix("-wal") ? String(name.dropLast("-wal".count)) : name
      sizes[owner, default: 0] += UInt64(max(0, size))
    }
    return (UInt64(max(0, try files.freeSpace(directory))), sizes.values.reduce(0, +), sizes)
  }

  public func setReserve(_ held: Bool) throws(StorageError) {
    guard held else { return try reserve.giveBack() }
    guard try reserve.take() else { throw .full(what: "the disk space reserve") }
  }
}

/// The one file whose chunks are being moved, kept open from chunk to chunk. Whoever is about to use a file otherwise
/// closes it, from any thread.
private final class ChunkFile: Sendable {
  private struct Open: Sendable {
    let path: String
    let mode: FileMode
    let file: any File
  }

  private static let unsyncedBytesMax: Int64 = 4 << 20

  private let files: any Files
  private let open = Mutex<Open?>(nil)

  init(_ files: any Files) { self.files = files }

  func close() { open.withLock { Self.close(&$0) } }

  private static func close(_ open: inout Open?) {
    open?.file.close()
    open = nil
  }

  private func with<Result: Sendable>(
    _ path: String, _ mode: FileMode, _ body: (any File) throws(StorageError) -> Result
  ) throws(StorageError) -> Result {
    try open.withLock { open throws(StorageError) in
      if let open, open.path == path, open.mode == mode { return try body(open.file) }
      Self.close(&open)
      let file = try files.open(path, mode)
      open = Open(path: path, mode: mode, file: file)
      return try body(file)
    }
  }

  func read(_ path: String, offset: UInt64, count: Int) throws(StorageError) -> [UInt8] {
    guard let offset = Int64(exactly: offset) else { return [] }
    return try with(path, .readOnly) { file throws(StorageError) in try file.bytes(at: offset, count: count) }
  }

  func write(_ path: String, offset: UInt64, bytes: [UInt8]) throws(StorageError) {
    guard let offset = Int64(exactly: offset) else { throw .corrupt(what: "a snapshot chunk's offset is out of range") }
    try with(path, .create) { file throws(StorageError) in
      if offset == 0 { try file.truncate(to: 0) }
      guard try file.size() >= offset else { throw .corrupt(what: "a snapshot chunk starts beyond the end of the file") }
      try file.write(bytes, at: offset)
      // Gigabytes that reach the disk at once stall every log on it. This also holds the sender to the disk's pace.
      if (offset + Int64(bytes.count)) / Self.unsyncedBytesMax > offset / Self.unsyncedBytesMax { try file.sync() }
    }
  }
}
