import Glibc
import QuartetBenchmarking
import QuartetJSON
import QuartetSystem

/// The result of a `quartet` command whose memory was measured while it ran.
struct MeasuredCommand {
  /// What the command printed with `--json`.
  let report: JSONValue
  let peakMemory: Int64

  /// Runs the command with `--json`, and blocks until it ends. Its progress and errors go to `log`, so that they do not
  /// mix with the report.
  init(_ words: [String], log: String) throws {
    var peak: Int64 = 0
    // Sample the peak memory while the command runs, because /proc does not report it once the process has exited.
    let output: String = try Children.all.output(words + ["--json"], log: log) { pid, output in
      var waiting: pollfd = pollfd(fd: output, events: Int16(POLLIN), revents: 0)
      repeat { peak = max(peak, ProcessTree.peakMemory(of: pid)) } while poll(&waiting, 1, 50) <= 0
    }
    report = try JSONValue(parsing: Array(output.utf8))
    peakMemory = peak
  }
}
