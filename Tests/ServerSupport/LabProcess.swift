import QuartetBase
import Glibc
import QuartetNetwork
import QuartetSystem
import QuartetTestSupport
import Synchronization

/// What kept a test from doing what it wanted to do.
struct LabFailure: Error, CustomStringConvertible {
  let description: String
  init(_ description: String) { self.description = description }
}

/// A child process, in a process group of its own so that signals of the terminal do not reach it.
final class LabProcess: Sendable {
  let pid: Int32
  private let status = Mutex<Int32?>(nil)

  /// Starts `words[0]` with the rest as arguments; output is appended to the two files.
  init(_ words: [String], output: String, errors: String, environment: [String: String] = [:]) throws {
    var settings: [String] = []
    for name in ["PATH", "HOME", "TMPDIR", "LD_LIBRARY_PATH", "LANG"] {
      if let value = Lab.environment(name) { settings.append("\(name)=\(value)") }
    }
    settings += environment.map { "\($0.key)=\($0.value)" }
    pid = try ChildProcess.spawn(
      words[0], Array(words.dropFirst()), output: .file(output), errors: .file(errors), environment: settings)
  }

  /// Sends a signal unless the process has ended.
  func signal(_ number: Int32) {
    status.withLock { status in
      if status == nil { kill(pid, number) }
    }
  }

  /// The exit code, or 128 and the signal that killed it; nil while it runs.
  var exitCode: Int32? {
    status.withLock { status in
      if let status { return status }
      status = ChildProcess.reap(pid)?.shellCode
      return status
    }
  }

  /// Waits for the end.
  func end() async throws -> Int32 {
    try await eventually("the end of process \(pid)", every: .milliseconds(2)) { self.exitCode }
  }

  /// Kills it and waits for it; it cannot refuse.
  func destroy() {
    signal(SIGKILL)
    _ = wait()
  }

  /// Waits for the end, for as long as it takes; the exit code, or 128 and the signal that killed it.
  func wait() -> Int32 {
    status.withLock { status in
      if let status { return status }
      let code = ChildProcess.wait(pid).shellCode
      status = code
      return code
    }
  }
}

/// Asks `probe` again and again until it has an answer. Long runs load far more data, so they wait longer.
func eventually<Value>(
  _ what: String, every pause: Interval = .milliseconds(20), _ probe: () async throws -> Value?
) async throws -> Value {
  let limit = Interval.hangLimit * (LongRun.isOn ? 4 : 1)
  guard let value = try await Polling.first(until: Clock.now() + limit, every: pause, probe) else {
    throw LabFailure("\(what): not within \(limit.seconds) s")
  }
  return value
}

/// Lets time pass where time itself is what the scenario needs: a node paused for so long. None, if it has passed already.
func pass(_ interval: Interval) async throws {
  try await Task.sleep(nanoseconds: UInt64(max(interval, .zero).nanoseconds))
}
