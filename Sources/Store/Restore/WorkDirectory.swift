import Glibc
import QuartetBackup
import QuartetBase
import QuartetStorage
import QuartetSystem

/// A temporary directory for a restore's output. ``publish(_:)`` moves the results to the target after a success, and
/// all other files are removed with the directory.
package final class WorkDirectory {
  private static let name = ".unfinished"
  private static let lockFileName = "lock"

  package let path: String
  /// The path to remove if the restore fails or is interrupted.
  package let leftovers: String
  private let target: String
  private let files = PosixFiles()
  private var lock: (any DirectoryLock)?

  /// - Parameter target: the directory for the results. It must be missing or empty. System files such as `.snapshot`
  ///   do not count: see ``SystemFileFilter``.
  package init(for target: String) throws {
    self.target = try LocalFiles.absolute(target)
    path = "\(self.target)/\(Self.name)"
    leftovers = LocalFiles.exists(self.target) ? path : self.target

    do throws(StorageError) {
      let isEmpty = try files.names(in: self.target).allSatisfy(SystemFileFilter.includes)
      guard isEmpty else { throw .io(code: ENOTEMPTY, what: "") }
      try files.createDirectory(path)
      lock = try files.lockDirectory(path)
    } catch {
      throw ArchiveError(
        .refused, "cannot restore into '\(target)': \(error.systemText). Name a new directory")
    }

    // A restore that was killed may have left files here.
    for name in try LocalFiles.names(in: path) where name != Self.lockFileName {
      try LocalFiles.remove("\(path)/\(name)")
    }
  }

  deinit {
    guard let lock else { return }
    try? LocalFiles.remove(leftovers)
    lock.release()
  }

  /// Moves the named files to the target, one by one. An interruption is safe, because a cluster cannot be bootstrapped
  /// from an incomplete set.
  package func publish(_ names: [String]) throws {
    for name in names { try files.rename("\(path)/\(name)", to: "\(target)/\(name)") }
    lock?.release()
    lock = nil
    try LocalFiles.remove(path)
    try files.syncDirectory(target)
  }
}
