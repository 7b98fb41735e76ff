import Glibc
import QuartetBase
import QuartetBenchmarking
import QuartetNetwork
import QuartetSystem
import Synchronization

/// Handles Ctrl-C, SIGTERM and a lost terminal.
///
/// Within ``deferring(_:)``, the first signal only sets ``isRequested``, so that the run can stop measuring and clean
/// up. A second signal, or one at any other time, prints the results so far, stops the child processes and exits.
enum Interruption {
  /// How long operations in flight may take after a signal. Then they are cancelled, and count as failed.
  private static let grace: Interval = .seconds(2)
  private static let requested: Atomic<Bool> = Atomic(false)
  private static let isDeferred: Atomic<Bool> = Atomic(false)

  static var isRequested: Bool { requested.load(ordering: .acquiring) }

  /// Call this before any other thread exists, because each thread inherits the blocked signals.
  static func listen() throws {
    // Restore the default for SIGINT. A shell starts background jobs with it ignored, yet scripts use it to stop them.
    signal(SIGINT, SIG_DFL)
    var signals: Signals = Signals.heard(among: [SIGINT, SIGTERM, SIGHUP])
    signals.block()
    Signals.ignore(SIGPIPE)
    _ = try WorkerThread(name: "signals") { [signals] in
      _ = signals.wait()
      requested.store(true, ordering: .releasing)
      System.say("\ninterrupted")
      if isDeferred.load(ordering: .acquiring) {
        System.say("ending the run; press Ctrl-C again to skip the clean-up")
        // Wait for a second signal, but ignore any within 200 ms: timeout(1) and sudo may deliver the first one twice.
        let first: Moment = Clock.now()
        repeat { _ = signals.wait() } while Clock.now() - first < .milliseconds(200)
      }
      Reporter.printFiguresSoFar()
      Children.all.stopAll()
      _exit(Verdict.interrupted.rawValue)
    }
  }

  static func deferring<Value>(_ body: () async throws -> Value) async rethrows -> Value {
    isDeferred.store(true, ordering: .releasing)
    defer { isDeferred.store(false, ordering: .releasing) }
    return try await body()
  }

  /// Runs `body`, and cancels it shortly after a signal.
  static func cancelling<Value: Sendable>(_ body: @escaping @Sendable () async throws -> Value) async throws -> Value {
    let work: Task<Value, any Error> = Task.detached(operation: body)
    let watcher: Task<Void, any Error> = Task.detached {
      try await Polling.wait(until: .never, every: .milliseconds(100)) { isRequested }
      try await Run.sleep(until: Clock.now() + grace)
      work.cancel()
    }
    defer { watcher.cancel() }
    return try await work.value
  }

  /// Sleeps until `moment`, or until the program is interrupted.
  static func sleep(until moment: Moment) async throws {
    while !isRequested, Clock.now() < moment {
      try await Run.sleep(until: min(moment, Clock.now() + .milliseconds(100)))
    }
  }
}
