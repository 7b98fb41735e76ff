import QuartetBase
import Synchronization

/// Detects that an open database or its WAL has been deleted, moved or replaced.
///
/// The node could go on writing to such a file, but no restart would find what it has acknowledged. A database is
/// registered only while it is open, so the node's own file switches never count, and its inode cannot be reused.
final class FilesInForce: Sendable {
  private struct Watched: Sendable {
    let identity: FileIdentity
    var isMissing: Bool = false
  }

  private let directory: String
  private let files: any Files
  private let watched: Mutex<[String: Watched]> = Mutex([:])

  init(in directory: String, _ files: any Files) {
    self.directory = directory
    self.files = files
  }

  private static func names(of database: String) -> [String] { [database, database + "-wal"] }

  /// Call it once the database is open.
  func add(_ database: String) throws(StorageError) {
    for name in Self.names(of: database) {
      guard let identity = try files.identity(of: "\(directory)/\(name)") else { continue }
      watched.withLock { $0[name] = Watched(identity: identity) }
    }
  }

  /// Call it before the database is closed. Returns false if its paths may lead to other files now.
  func remove(_ database: String) -> Bool {
    let removed: [(name: String, file: Watched)] = watched.withLock { watched in
      Self.names(of: database).compactMap { name in watched.removeValue(forKey: name).map { (name, $0) } }
    }
    return removed.allSatisfy { name, file in (try? isMissing(name, file.identity)) == false }
  }

  func check() -> (missing: [String], failure: StorageError?) {
    var failure: StorageError?
    // No lock is held during a call to the disk, which may hang.
    for (name, file) in watched.withLock({ $0 }).sorted(by: { $0.key < $1.key }) {
      do throws(StorageError) {
        let isMissing: Bool = try isMissing(name, file.identity)
        watched.withLock { if $0[name]?.identity == file.identity { $0[name]?.isMissing = isMissing } }
      } catch { failure = error }
    }
    return (watched.withLock { $0.filter(\.value.isMissing).keys.sorted() }, failure)
  }

  private func isMissing(_ name: String, _ identity: FileIdentity) throws(StorageError) -> Bool {
    do throws(StorageError) { return try files.identity(of: "\(directory)/\(name)") != identity } catch {
      guard error.isMissing else { throw error }
      return true
    }
  }
}
