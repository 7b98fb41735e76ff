import QuartetBase
import Synchronization

/// Detects that an open database or its WAL has been deleted, moved, replaced or overwritten.
///
/// The node could go on writing to such a file, but no restart would find what it has acknowledged. A database is
/// registered only while it is open, so the node's own file switches never count, and its inode cannot be reused.
final class FilesInForce: Sendable {
  private struct Watched: Sendable {
    let identity: FileIdentity
    var isMissing: Bool = false
    /// False until a check has found the right header. After a power loss, a torn header stays until SQLite rewrites it.
    var hadHeader: Bool = false
    /// This is never reset, because the node's next checkpoint restores the header, but not the rest of the file.
    var isOverwritten: Bool = false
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

  /// Call it before the database is closed. Returns false if its paths may lead to other files or contents now.
  func remove(_ database: String) -> Bool {
    let removed: [(name: String, file: Watched)] = watched.withLock { watched in
      Self.names(of: database).compactMap { name in watched.removeValue(forKey: name).map { (name, $0) } }
    }
    return removed.allSatisfy { name, file in !file.isOverwritten && (try? isMissing(name, file.identity)) == false }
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

  /// Returns the files whose header another program has overwritten, as ransomware does when it encrypts in place.
  func checkHeaders() -> (overwritten: [String], failure: StorageError?) {
    var failure: StorageError?
    for (name, file) in watched.withLock({ $0 }) where !file.isMissing && !file.isOverwritten {
      do throws(StorageError) {
        // The verdict lasts, so a second read must confirm it.
        let isIntact: Bool = if try hasHeader(name) { true } else { try hasHeader(name) }
        if !isIntact {
          guard file.hadHeader, try !isMissing(name, file.identity) else { continue }
        }
        watched.withLock { watched in
          guard watched[name]?.identity == file.identity else { return }
          watched[name]?.hadHeader = true
          watched[name]?.isOverwritten = !isIntact
        }
      } catch {
        if !error.isMissing { failure = error }
      }
    }
    return (watched.withLock { $0.filter(\.value.isOverwritten).keys.sorted() }, failure)
  }

  /// Compares only the bytes that SQLite never changes (sqlite.org/fileformat.html), so the node's own writes cannot
  /// cause a false alarm. Closing this handle releases no lock: see ``DatabaseGuard``.
  private func hasHeader(_ name: String) throws(StorageError) -> Bool {
    let file: any File = try files.open("\(directory)/\(name)", .readOnly)
    defer { file.close() }
    guard name.hasSuffix("-wal") else {
      return try file.bytes(at: 0, count: Self.databaseHeader.count) == Self.databaseHeader
    }
    // A WAL is empty before its first write, and after a checkpoint has truncated it.
    let start: [UInt8] = try file.bytes(at: 0, count: 8)
    return Self.walHeaders.contains { $0.starts(with: start) }
  }

  private static let databaseHeader: [UInt8] = Array("SQLite format 3\0".utf8)
  /// The magic number for either byte order, and the format's version.
  private static let walHeaders: [[UInt8]] = [0x82, 0x83].map { [0x37, 0x7F, 0x06, $0, 0x00, 0x2D, 0xE2, 0x18] }

  private func isMissing(_ name: String, _ identity: FileIdentity) throws(StorageError) -> Bool {
    do throws(StorageError) { return try files.identity(of: "\(directory)/\(name)") != identity } catch {
      guard error.isMissing else { throw error }
      return true
    }
  }
}
