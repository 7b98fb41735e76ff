import Glibc
import QuartetBase
import QuartetBenchmarking
import QuartetNetwork
import QuartetSystem

/// The tester's shell command. Its output goes to standard error, so that a JSON report stays whole.
///
/// It runs in a session of its own and is never killed, because its last part may be what starts the nodes again. That
/// session has no terminal, so ssh fails instead of waiting for a password.
struct FaultCommand {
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

  /// With `-e`, a stop that fails is not hidden by a later command that succeeds.
  private func start(_ flags: [String]) throws -> Int32 {
    try ChildProcess.spawn(
      "bash", flags + ["-e", "-c", text], output: .descriptor(STDERR_FILENO), errors: .descriptor(STDERR_FILENO),
      isDetached: true)
  }
}
