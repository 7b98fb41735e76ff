import QuartetBase
import QuartetTesting
import Synchronization

@testable import QuartetEncounters

extension Ward {
  /// Runs `work`, and simulates a crash after `commits` transactions by failing all later requests.
  /// - Returns: true if `work` finished successfully.
  func dying(
    after commits: Int, _ work: (EncounterStore<MemoryKeyspace>) async throws -> Void
  ) async throws -> Bool {
    let left = Atomic<Int>(commits)
    for keyspace in keyspaces {
      keyspace.intercept { call in
        guard case .write = call else { return left.load(ordering: .relaxed) > 0 ? .normal : .refused }
        return left.subtract(1, ordering: .relaxed).newValue >= 0 ? .normal : .refused
      }
    }
    defer { for keyspace in keyspaces { keyspace.intercept(nil) } }
    do {
      try await work(store)
      return true
    } catch let error as EncounterError where error.isRetryable {
      return false
    }
  }

  /// Completes or rolls back all overdue unfinished operations, as `encounters check` does.
  func settleAll(at: Instant) async throws {
    for left in try await store.check().unfinished where left.isDue(at: at) {
      try await store.settle(left, by: Self.agent, at: at, timeout: .seconds(600))
    }
  }
}
