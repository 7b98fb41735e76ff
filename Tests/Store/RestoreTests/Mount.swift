import QuartetBase
import QuartetRig
import Synchronization

/// Storage as a writer sees it: the disk behind it can be swapped, and it can fail as file servers do.
final class Mount: Files {
  struct State {
    var disk = MemoryFiles()
    /// Listing a folder fails if its path has one of these suffixes.
    var unreadable: [String] = []
    /// Files whose paths have one of these suffixes are listed, but cannot be read.
    var failingFiles: [String] = []
    var writeFault: WriteFault?
    var opened = 0
  }

  enum WriteFault: CaseIterable {
    /// Writes and syncs succeed but store nothing, and closing reports it.
    case reportedAtClose
    /// Writes and syncs succeed but store nothing, and no error is reported.
    case silent
  }

  let state = Mutex(State())
  var disk: MemoryFiles { state.withLock { $0.disk } }

  func open(_ path: String, _ mode: FileMode, use: FileUse) throws(StorageError) -> any File {
    let fails = mode == .readOnly && state.withLock { $0.failingFiles.contains(where: path.hasSuffix) }
    if fails { throw .io(code: 5, what: "open") }
    let file = try disk.open(path, mode, use: use)
    state.withLock { $0.opened += 1 }
    guard mode == .create, let fault = state.withLock({ $0.writeFault }) else { return file }
    file.close()
    return ForgetfulFile(fault: fault)
  }

  func list(_ directory: String) throws(StorageError) -> [String] {
    let isUnreadable = state.withLock { $0.unreadable.contains(where: directory.hasSuffix) }
    if isUnreadable { throw .io(code: 13, what: "list a directory") }
    return try disk.list(directory)
  }

  func delete(_ path: String) throws(StorageError) { try disk.delete(path) }
  func rename(_ path: String, to newPath: String) throws(StorageError) { try disk.rename(path, to: newPath) }
  func exists(_ path: String) throws(StorageError) -> Bool { try disk.exists(path) }
  func createDirectory(_ path: String) throws(StorageError) { try disk.createDirectory(path) }
  func syncDirectory(_ path: String) throws(StorageError) { try disk.syncDirectory(path) }
  func freeSpace(_ path: String) throws(StorageError) -> Int64 { try disk.freeSpace(path) }
  func lockDirectory(_ path: String) throws(StorageError) -> any DirectoryLock { try disk.lockDirectory(path) }
}

private final class ForgetfulFile: File {
  let fault: Mount.WriteFault

  init(fault: Mount.WriteFault) { self.fault = fault }

  func read(at offset: Int64, into buffer: UnsafeMutableRawBufferPointer) throws(StorageError) -> Int { 0 }
  func write(_ bytes: UnsafeRawBufferPointer, at offset: Int64) throws(StorageError) {}
  func truncate(to size: Int64) throws(StorageError) {}
  func sync() throws(StorageError) {}
  func size() throws(StorageError) -> Int64 { 0 }
  func close() {}

  func closeAndCheck() throws(StorageError) {
    if fault == .reportedAtClose { throw .io(code: 28, what: "close") }
  }
}

/// The files of a repository, by their paths below it.
typealias Snapshot = [String: [UInt8]]

extension Bench {
  var snapshot: Snapshot {
    let paths = disk.paths.filter { $0.hasPrefix(Self.repository + "/") }
    return Dictionary(
      uniqueKeysWithValues: paths.map { (String($0.dropFirst(Self.repository.count)), disk.contents($0)!) })
  }

  /// Replaces the storage with an empty one, and returns the old contents.
  @discardableResult
  func replaceStorage() throws -> Snapshot {
    let old = snapshot
    disk = MemoryFiles()
    try disk.createDirectory(Self.repository)
    return old
  }

  /// Files of the same name are overwritten.
  func copy(_ files: Snapshot, to repository: String = Bench.repository) throws {
    try disk.createDirectory(repository)
    for (path, bytes) in files {
      try disk.createDirectory(parentDirectory(of: repository + path))
      let file = try disk.open(repository + path, .create)
      try file.truncate(to: 0)
      try file.write(bytes, at: 0)
      file.close()
    }
  }
}
