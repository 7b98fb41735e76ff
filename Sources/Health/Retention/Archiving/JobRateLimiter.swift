/// Limits the rate and concurrency of a job's work, so that the nodes keep capacity for live requests.
struct JobRateLimiter {
  private let interval: Duration
  private var next: ContinuousClock.Instant = .now

  init(perSecond: Int) { interval = .seconds(1) / perSecond }

  mutating func wait(for count: Int = 1) async throws {
    if next > .now { try await Task.sleep(until: next) }
    // After a delay, do not catch up in a burst.
    next = max(next, .now - interval) + interval * count
  }

  /// Runs `work` on each item, rate-limited and at most `concurrency` at a time. Passes each result to `take`, in any
  /// order.
  mutating func run<Item: Sendable, Result: Sendable>(
    _ items: [Item], concurrency: Int, _ work: @escaping @Sendable (Item) async throws -> Result,
    take: (Item, Result) async throws -> Void
  ) async throws {
    try await withThrowingTaskGroup(of: CompletedItem<Item, Result>.self) { group in
      for (count, item) in items.enumerated() {
        if count >= concurrency, let done = try await group.next() { try await take(done.item, done.result) }
        try await wait()
        group.addTask { CompletedItem(item: item, result: try await work(item)) }
      }
      for try await done in group { try await take(done.item, done.result) }
    }
  }
}

private struct CompletedItem<Item: Sendable, Result: Sendable>: Sendable {
  let item: Item
  let result: Result
}
