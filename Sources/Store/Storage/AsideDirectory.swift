public import QuartetBase
public import QuartetModel
public import QuartetReplica
internal import QuartetSQLite

/// Manages the files of divergent histories that a node has set aside in its data directory. Their names begin with
/// `aside-KEYSPACE-INDEX`:
///
/// | file | holds |
/// |---|---|
/// | `.db` | the state |
/// | `.record` | ``QuartetReplica/SetAside``; written last, so without it the state file may still have its old name |
/// | `.exported` | a note for operators: the time and destination of the last export |
/// | `.discarded` | a note for operators: who deleted the state and the record, when and why |
///
/// A node and `quartet aside` may use these files concurrently, because the node never writes to a state once its
/// record exists.
public struct AsideDirectory: Sendable {
  enum Suffix {
    static let record = ".record"
    static let exported = ".exported"
    static let discarded = ".discarded"
  }
  private static let recordBytesMax = 16 << 10
  /// The files of a state, in the order in which they are moved. The WAL goes first, because a state file must never be
  /// opened without it. The markers of a wrong or disputed state move too.
  private static let stateSuffixes = ["-wal", StateFileName.condemnedSuffix, StateFileName.disputedSuffix, ""]

  let directory: String
  let files: any Files

  package init(_ directory: String, _ files: any Files) {
    self.directory = directory
    self.files = files
  }

  /// Opens the directory for a command that runs alongside the node. SQLite's locks are bypassed, because the node may
  /// still have a set-aside state open.
  public init(readingBesideNode directory: String) {
    self.init(directory, NonLockingFileOpener(PosixFiles()))
  }

  private func path(_ aside: SetAside, _ suffix: String) -> String { path(aside.id, suffix) }
  func path(_ id: String, _ suffix: String) -> String { "\(directory)/\(SetAside.prefix)\(id)\(suffix)" }

  // MARK: Used by the node

  /// Renames the state file and writes its record. This is idempotent, so calling it again completes an attempt that a
  /// power loss interrupted.
  func keep(_ aside: SetAside) throws(StorageError) {
    guard try !isSettled(aside) else { return }
    for suffix in Self.stateSuffixes {
      let old = "\(directory)/\(aside.stateFile)\(suffix)"
      if try files.exists(old) { try files.rename(old, to: "\(directory)/\(aside.file)\(suffix)") }
    }
    try files.syncDirectory(directory)
    try write(aside.row, to: path(aside, Suffix.record))
  }

  private func isSettled(_ aside: SetAside) throws(StorageError) -> Bool {
    if try files.exists(path(aside, Suffix.record)) { return true }
    return try isDiscarded(aside)
  }

  func isDiscarded(_ aside: SetAside) throws(StorageError) -> Bool {
    try files.exists(path(aside, Suffix.discarded))
  }

  func write(_ bytes: [UInt8], to path: String, by unfinished: String? = nil) throws(StorageError) {
    let unfinished = unfinished ?? path + ".unfinished"
    let file = try files.open(unfinished, .create)
    defer { file.close() }
    try file.truncate(to: 0)
    try file.write(bytes, at: 0)
    try file.sync()
    try files.rename(unfinished, to: path)
    try files.syncDirectory(directory)
  }

  // MARK: Used by the node and by commands

  /// Returns the set-aside histories, sorted by name.
  public func list() throws(StorageError) -> [SetAside] {
    var found: [SetAside] = []
    for name in try files.list(directory) where name.hasPrefix(SetAside.prefix) && name.hasSuffix(Suffix.record) {
      let aside = try SetAside(row: try files.contents(of: "\(directory)/\(name)", limit: Self.recordBytesMax))
      // Finish any discard that was interrupted.
      if try isDiscarded(aside) { try removeState(aside) } else { found.append(aside) }
    }
    return found
  }

  func reader(of aside: SetAside, vfs: VFS) throws(StorageError) -> any StateReader {
    guard try !files.exists("\(directory)/\(aside.file)\(StateFileName.condemnedSuffix)") else {
      throw .corrupt(what: "the divergent history's state file, which was marked unusable before it was set aside")
    }
    return try SQLiteStateReader(
      path: "\(directory)/\(aside.file)", files: files, vfs: vfs, cacheBytes: 8 << 20, interrupts: ReaderInterrupts())
  }

  // MARK: Used by operators' commands

  /// Hands every change that the leader's history lacks to `body`, in order.
  /// - Throws: ``QuartetBase/StorageError`` where the state cannot be read; else what `body` throws.
  public func changes(of aside: SetAside, _ body: (StateRow) throws -> Void) throws {
    let reader = try reader(of: aside, vfs: try VFS.sealing(files))
    var position = Revision(aside.from.rawValue - 1 + aside.base)
    while case let page = try Self.page(reader, after: position), let last = page.last {
      for row in page { try body(row) }
      position = last.revision
    }
  }

  private static func page(_ reader: any StateReader, after revision: Revision) throws(StorageError) -> [StateRow] {
    do throws(ReadError) { return try reader.changes(after: revision, limit: 1_000) } catch {
      if case .storage(let error) = error { throw error }
      throw .corrupt(what: "the divergent history's state file")
    }
  }

  /// Records that the whole history has been exported.
  public func noteExport(of aside: SetAside, _ text: String) throws(StorageError) {
    try write(Array(text.utf8), to: path(aside, Suffix.exported))
  }

  /// Returns the note of the last export, or nil if there was none.
  public func export(of aside: SetAside) throws(StorageError) -> String? { try export(of: aside.id) }

  func export(of id: String) throws(StorageError) -> String? {
    let path = path(id, Suffix.exported)
    guard try files.exists(path) else { return nil }
    return String(decoding: try files.contents(of: path, limit: Self.recordBytesMax), as: UTF8.self)
  }

  /// Deletes the state, and permanently keeps `text`, which says who discarded it and why. The node deletes the
  /// history's entries from `raft.db` at its next start.
  public func discard(_ aside: SetAside, _ text: String) throws(StorageError) {
    try write(Array(text.utf8), to: path(aside, Suffix.discarded))
    try removeState(aside)
  }

  private func removeState(_ aside: SetAside) throws(StorageError) {
    for name in Self.stateSuffixes.map({ aside.file + $0 }) + [aside.name + Suffix.record] {
      do throws(StorageError) { try files.delete("\(directory)/\(name)") } catch {
        guard error.isMissing else { throw error }
      }
    }
    try files.syncDirectory(directory)
  }
}

/// Opens files without the locks that keep two processes out of one database. Use it only for a database that will
/// never be written again.
private final class NonLockingFileOpener: Files {
  private let files: any Files

  init(_ files: any Files) { self.files = files }

  func open(_ path: String, _ mode: FileMode, use: FileUse) throws(StorageError) -> any File {
    try files.open(path, mode, use: .plain)
  }
  func delete(_ path: String) throws(StorageError) { try files.delete(path) }
  func rename(_ path: String, to newPath: String) throws(StorageError) { try files.rename(path, to: newPath) }
  func exists(_ path: String) throws(StorageError) -> Bool { try files.exists(path) }
  func list(_ directory: String) throws(StorageError) -> [String] { try files.list(directory) }
  func createDirectory(_ path: String) throws(StorageError) { try files.createDirectory(path) }
  func syncDirectory(_ path: String) throws(StorageError) { try files.syncDirectory(path) }
  func freeSpace(_ path: String) throws(StorageError) -> Int64 { try files.freeSpace(path) }
  func lockDirectory(_ path: String) throws(StorageError) -> any DirectoryLock { try files.lockDirectory(path) }
}
