import Glibc
import QuartetSystem

/// Makes a cluster's files behave as if they were far larger than memory, and counts the reads from their disk.
struct ColdStorage: Sendable {
  let directory: String

  /// Drops the files from the page cache four times a second until the task is cancelled. The Raft log and write-ahead
  /// logs stay cached, because their size is bounded.
  func evictContinuously() -> Task<Void, any Error> {
    Task.detached {
      while true {
        try await onItsOwnThread { evict(directory) }
        try await Task.sleep(nanoseconds: 250_000_000)
      }
    }
  }

  private func evict(_ path: String) {
    for name in System.names(in: path) where name != "raft.db" && !name.hasSuffix("-wal") { evict("\(path)/\(name)") }
    let descriptor: Int32 = open(path, O_RDONLY | O_NONBLOCK | O_CLOEXEC)
    guard descriptor >= 0 else { return }
    posix_fadvise(descriptor, 0, 0, POSIX_FADV_DONTNEED)
    close(descriptor)
  }

  /// The reads of all processes from the directory's block device since boot, or nil if it has none.
  var diskReads: (requests: Double, bytes: Double)? {
    var status = stat()
    guard stat(directory, &status) == 0 else { return nil }
    let major: UInt = status.st_dev >> 8 & 0xFFF
    let minor: UInt = status.st_dev & 0xFF | status.st_dev >> 12 & 0xFFF00
    let text: String = System.text("/sys/dev/block/\(major):\(minor)/stat") ?? ""
    let fields: [Double] = text.split(separator: " ").compactMap { Double($0) }
    return fields.count > 2 ? (fields[0], fields[2] * 512) : nil
  }
}
