import QuartetBase
import QuartetNetwork
import Synchronization

/// Collects polls for a moment and starts them together, because waking threads and confirming a read cost more than
/// the answers do.
final class PollBatcher: Sendable {
  typealias Job = @Sendable () -> Void

  private static let periodMilliseconds: Int64 = 32
  /// A full batch starts at once, so that waiting does not limit the throughput of a few connections.
  private static let batchMax: Int = 8

  private let cache: QueueCache
  private let state: Mutex<(jobs: [Job], hasTimer: Bool)> = Mutex(([], false))

  init(_ cache: QueueCache) { self.cache = cache }

  func add(_ job: @escaping Job) {
    let (full, hadTimer): ([Job], Bool) = state.withLock { state in
      state.jobs.append(job)
      let full: [Job] = state.jobs.count < Self.batchMax ? [] : exchange(&state.jobs, with: [])
      return (full, exchange(&state.hasTimer, with: true))
    }
    start(full)
    if !hadTimer { Task(priority: Urgency.urgentRead.priority) { await keepStarting() } }
  }

  private func keepStarting() async {
    while true {
      // All servers start by the wall clock, so that the leader can confirm their reads in one round.
      let wait: Int64 = Self.periodMilliseconds - Clock.wall().milliseconds % Self.periodMilliseconds
      try? await Task.sleep(for: .milliseconds(wait))
      let jobs: [Job] = state.withLock { state in
        state.hasTimer = !state.jobs.isEmpty
        return exchange(&state.jobs, with: [])
      }
      guard !jobs.isEmpty else { return }
      start(jobs)
    }
  }

  private func start(_ jobs: [Job]) {
    guard !jobs.isEmpty else { return }
    cache.sharingChecks {
      for job in jobs { job() }
    }
  }
}
