import QuartetBenchmarking
import Synchronization

/// A workload that stores synthetic patients and ambulance calls.
protocol ClinicalWorkload: QuartetLoad {
  var ledger: AcknowledgedCalls { get }
  /// Completes and closes the calls that are still open.
  func closeCalls() async throws
  /// Returns how many of these encounters the cluster holds.
  func count(_ ids: [String]) async throws -> Int
}

/// Remembers which calls the cluster has acknowledged, so that they can be read back at the end.
final class AcknowledgedCalls: Sendable {
  private let state: Mutex<(ids: [String], counts: Leftovers.Calls)> = Mutex(([], Leftovers.Calls()))

  var ids: [String] { state.withLock { $0.ids } }
  var counts: Leftovers.Calls { state.withLock { $0.counts } }

  /// Records an attempt to open a call. Its outcome counts as unknown until ``noteOpened(_:)`` or ``noteRefused()``.
  func noteAttempt() { state.withLock { $0.counts.unknown += 1 } }
  func noteRefused() { state.withLock { $0.counts.unknown -= 1 } }
  func noteClosed(_ id: String) { state.withLock { _ = $0.counts.open.remove(id) } }

  func noteOpened(_ id: String) {
    state.withLock { state in
      state.ids.append(id)
      state.counts.open.insert(id)
      state.counts.unknown -= 1
      state.counts.acknowledged += 1
    }
  }
}
