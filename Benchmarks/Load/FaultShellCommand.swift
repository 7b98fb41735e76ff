import Glibc
import QuartetBase
import QuartetBenchmarking
import QuartetNetwork
import QuartetSystem

/// Runs the shell command of `--fault-command`. Its output goes to standard error, to keep it out of a JSON report.
///
/// The command runs in its own process session and is never killed, because it may end by restarting the nodes. That
/// session has no terminal, so ssh fails instead of waiting for a password.
struct FaultShellCommand {
  /// How long the report waits for a command that outlasts the run.
  private static let patience: Interval = .seconds(30)

  private let text: String

  init(_ text: String) { self.text = text }

  func checkSyntax() throws {
    guard ChildProcess.wait(try start(["-n"])) == .exited(0) else {
      throw UsageError("--fault-command is not a valid command for bash")
    }
  }

  /// Returns what went wrong, or nil if the command succeeded.
  func run(windowEnd: Moment) async throws -> String? {
    let pid: Int32 = try start([])
    var end: ChildProcess.End?
    try await Polling.wait(until: windowEnd + Self.patience, every: .milliseconds(20)) {
      end = ChildProcess.reap(pid)
      return end != nil || Interruption.isRequested
    }
    guard let end else { return "the fault command is still running, as process \(pid)" }
    return end == .exited(0)
      ? nil : "the fault command ended with exit code \(end.shellCode), so the fault may not have happened"
  }

  /// Starts the command under `bash -e`, so that a later step that succeeds cannot hide one that failed.
  private func start(_ flags: [String]) throws -> Int32 {
    try ChildProcess.spawn(
      "bash", flags + ["-e", "-c", text], output: .descriptor(STDERR_FILENO), errors: .descriptor(STDERR_FILENO),
      isDetached: true)
  }
}
