import Synchronization

/// Counts work that a shutdown waits for.
package final class RunningWork: Sendable {
  private let state: Mutex<(count: Int, waiters: [Latch])> = Mutex((0, []))

  package func begin() { state.withLock { $0.count += 1 } }

  package func end() {
    let waiters: [Latch] = state.withLock { state in
      state.count -= 1
      return state.count == 0 ? exchange(&state.waiters, with: []) : []
    }
    for waiter in waiters { waiter.open() }
  }

  /// Returns when no work is running, or after `timeout`. Cancelling the task does not end the wait.
  func wait(atMost timeout: Duration) async {
    let latch = Latch()
    begin()
    state.withLock { $0.waiters.append(latch) }
    end()
    let timer = Task {
      try? await Task.sleep(for: timeout)
      latch.open()
    }
    await latch.wait()
    timer.cancel()
  }
}
