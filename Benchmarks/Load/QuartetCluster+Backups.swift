import Glibc
import QuartetBase
import QuartetBenchmarking
import QuartetJSON
import QuartetNetwork

/// Backup and restore steps for `strain backup`. The cluster must have been started with backups. These functions
/// block.
extension QuartetCluster {
  private var repository: String { "\(directory)/backups" }

  /// Pauses backups by renaming their repository, or resumes them by renaming it back. When resuming, it waits for the
  /// backups to catch up.
  func setBackups(running: Bool) throws {
    let (from, to) = running ? (repository + ".away", repository) : (repository, repository + ".away")
    guard rename(from, to) == 0 else { throw Problem("\(from) cannot be renamed: errno \(errno)") }
    guard running else { return }
    let words = [try System.ownDirectory + "/quartet", "backup", "create", "--cluster", "\(directory)/cluster.json"]
    _ = try Children.all.output(words, log: "\(directory)/backup.log")
  }

  func measureRestore() throws -> [StrainReport.Limit] {
    let words = [
      try System.ownDirectory + "/quartet", "restore", repository, "--key", "\(directory)/backup.key", "--into",
      "\(directory)/restored",
    ]
    let restore = try MeasuredCommand(words, log: "\(directory)/restore.log")
    guard let rows = restore.report["rows"]?.int64, let took = restore.report["took_ms"]?.int64, rows > 0 else {
      throw Problem("the restore reports no restored rows")
    }
    return [
      .init(
        "restoring one of \(grouped(Double(rows))) rows", "µs", measured: Double(took) * 1e3 / Double(rows), limit: 33.3
      ),
      .init("memory of the restore", "MB", measured: Double(restore.peakMemory) / 1e6, limit: 200),
    ]
  }
}
