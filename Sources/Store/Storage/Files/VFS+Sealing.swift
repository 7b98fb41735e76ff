package import QuartetBase
package import QuartetSQLite
import Synchronization

extension VFS {
  private static let count = Atomic(0)

  /// Registers, under a unique name, a SQLite VFS that checksums every page.
  package static func sealing(_ files: any Files, clock: Clock = .system) throws(StorageError) -> VFS {
    let name = "quartet-\(count.add(1, ordering: .relaxed).newValue)"
    return try storing("register a VFS") { () throws(SQLiteError) in
      try register(name: name, files: files, clock: clock, sealsPages: true)
    }
  }
}
