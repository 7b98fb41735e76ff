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
    let log = "\(directory)/restore.log"
    let words = [
      try System.ownDirectory + "/quartet", "restore", repository, "--key", "\(directory)/backup.key", "--into",
      "\(directory)/restored", "--json",
    ]
    let (pid, _) = try Children.all.start(words, log: log)
    var kibibytes = 0.0
    // Sample the peak memory while the restore runs, because /proc does not report it once the process has exited.
    while let line = System.text("/proc/\(pid)/status")?.split(separator: "\n").first(where: { $0.hasPrefix("VmHWM") })
    {
      kibibytes = Double(line.filter(\.isNumber)) ?? kibibytes
      usleep(50_000)
    }
    let (status, text) = (Children.all.wait(pid), System.text(log) ?? "")
    guard status == 0, let report = try? JSONValue(parsing: Array(text.drop { $0 != "{" }.utf8)),
      let rows = report["rows"]?.int64, let took = report["took_ms"]?.int64, rows > 0
    else { throw Problem("the restore failed: \(text.suffix(1_000))") }
    return [
      .init(
        "restoring one of \(grouped(Double(rows))) rows", "µs", measured: Double(took) * 1e3 / Double(rows), limit: 33.3
      ),
      .init("memory of the restore", "MB", measured: kibibytes * 1_024 / 1e6, limit: 200),
    ]
  }
}
