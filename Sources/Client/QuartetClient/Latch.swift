import Synchronization

/// Lets tasks wait for something that happens once. Cancelling a task does not end its wait.
final class Latch: Sendable {
  /// Nil once the latch is open.
  private let waiters: Mutex<[CheckedContinuation<Void, Never>]?> = Mutex([])

  func open() {
    for waiter in waiters.withLock({ $0.take() }) ?? [] { waiter.resume() }
  }

  func wait() async {
    await withCheckedContinuation { (waiter: CheckedContinuation<Void, Never>) in
      if waiters.withLock({ $0?.append(waiter) }) == nil { waiter.resume() }
    }
  }
}
