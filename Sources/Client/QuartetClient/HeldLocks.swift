import QuartetBase
import Synchronization

/// Tracks the locks that one client holds, so that a shutdown can cancel their bodies and free them first.
/// A lock that is not freed blocks the next holder until its lease expires.
final class HeldLocks: Sendable {
  let running: RunningWork = RunningWork()
  /// Nil once a shutdown has begun.
  private let signals: Mutex<[Identifier: AsyncStream<Never>.Continuation]?> = Mutex([:])

  /// Throws `cancelled` when a shutdown begins, and returns if the task is cancelled first.
  func watchForShutdown() async throws(QuartetError) {
    let holder: Identifier = .random()
    let (shutdown, signal) = AsyncStream<Never>.makeStream()
    let isRegistered: Bool = signals.withLock { signals in
      signals?[holder] = signal
      return signals != nil
    }
    if isRegistered { for await _ in shutdown {} }
    signals.withLock { $0?[holder] = nil }
    guard !Task.isCancelled else { return }
    throw QuartetError(code: .cancelled, outcome: .unknown, message: "the client was shut down while it held the lock")
  }

  func freeAll(within timeout: Duration) async {
    for signal in (signals.withLock { $0.take() } ?? [:]).values { signal.finish() }
    await running.wait(atMost: timeout)
  }
}
