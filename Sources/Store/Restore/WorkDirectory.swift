import Glibc
import QuartetArchive
import QuartetBase
import QuartetStorage
import QuartetSystem

/// Where a restore works until all of it has succeeded. Whatever is left in it is removed.
package final class WorkDirectory {
  private static let name = ".unfinished"

  package let path: String
  /// What has to go if the restore fails or is interrupted.
  package let leftovers: String
  private let target: String
  private let files = PosixFiles()
  private var lock: (any DirectoryLock)?

  /// - Parameter target: a directory that is empty or missing. It gets the results.
  package init(for target: String) throws {
    self.target = try LocalFiles.absolute(target)
    path = "\(self.target)/\(Self.name)"
    leftovers = LocalFiles.exists(self.target) ? path : self.target
    do throws(StorageError) {
      guard try files.names(in: self.target).allSatisfy({ $0 == Self.name }) else {
        throw .io(code: ENOTEMPTY, what: "")
      }
      try files.createDirectory(path)
      lock = try files.lockDirectory(path)
    } catch {
      throw ArchiveError(.refused, "cannot restore into '\(target)': \(error.systemText). Name a new directory")
    }
    // A restore that was killed has left these.
    for name in try LocalFiles.names(in: path) where name != "lock" { try LocalFiles.remove("\(path)/\(name)") }
  }

  deinit {
    guard let lock else { return }
    try? LocalFiles.remove(leftovers)
    lock.release()
  }

  /// Moves the named files to the target. No cluster is founded on a part of them.
  package func publish(_ names: [String]) throws {
    for name in names { try files.rename("\(path)/\(name)", to: "\(target)/\(name)") }
    lock?.release()
    lock = nil
    try LocalFiles.remove(path)
    try files.syncDirectory(target)
  }
}
