internal import QuartetBase
internal import QuartetSQLite
internal import Synchronization

/// A check of a received snapshot, which another thread can break off. It reads the whole file, for minutes if that is large.
final class SnapshotCheck: Sendable {
  private struct State: Sendable {
    var isOver = false
    var running: Interrupt?
  }
  private let state = Mutex(State())

  func breakOff() {
    state.withLock {
      $0.isOver = true
      $0.running?.fire()
    }
  }

  func runs(on interrupt: Interrupt?) { state.withLock { $0.running = interrupt } }

  /// - Throws: `.locked` when the check was broken off: nothing is known of the file.
  func goOn() throws(StorageError) {
    if state.withLock({ $0.isOver }) { throw .locked(holder: nil) }
  }
}
