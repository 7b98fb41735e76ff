import QuartetBase

@testable import QuartetServerSupport

/// Load that runs beside a scenario. Each step grants it a number of operations, so a slow machine gets no more of them.
struct BackgroundLoad: Sendable {
  private let grants: AsyncStream<Void>.Continuation
  private let task: Task<Void, any Error>

  /// - Parameters:
  ///   - pause: spreads the operations over a step.
  ///   - operation: gets its serial number. An error ends the load.
  init(pause: Interval = .zero, _ operation: @escaping @Sendable (Int) async throws -> Void) {
    let (stream, grants) = AsyncStream<Void>.makeStream()
    self.grants = grants
    task = Task {
      var number = 0
      for await _ in stream {
        try Task.checkCancellation()
        try await operation(number)
        number += 1
        try await pass(pause)
      }
    }
  }

  func grant(_ count: Int) {
    for _ in 0..<count { grants.yield() }
  }

  func cancel() { task.cancel() }

  /// Cancels the load, and waits for the operation that is under way.
  func stop() async {
    cancel()
    _ = await task.result
  }
}
