import QuartetBase
import QuartetBenchmarking
import QuartetClient
import QuartetModel
import QuartetNetwork

/// The load of the benchmark scenario `strain watchers`.
enum Watchers {
  static let count = 1_000

  /// Watches each key until the task is cancelled.
  static func watch(_ keys: [Key], in keyspace: Keyspace) -> Task<Void, any Error> {
    Task.detached {
      try await withThrowingTaskGroup(of: Void.self) { group in
        for key in keys { group.addTask { for try await _ in try await keyspace.startWatch(key) {} } }
        try await group.waitForAll()
      }
    }
  }

  /// Measures the delay from sending each put until each watcher receives it.
  /// - Parameter before: runs before each put. Its duration is included in the delay.
  static func delays(
    of watchers: Int, in keyspace: Keyspace, writer: Keyspace, puts: Int, every pause: Interval,
    before: @escaping @Sendable () async throws -> Void = {}
  ) async throws -> Histogram {
    let (key, start) = (Key("bench/queue"), try await writer.get("bench/queue").revision)
    return try await withThrowingTaskGroup(of: [Int64].self) { group in
      for _ in 0..<watchers {
        group.addTask {
          var delays: [Int64] = []
          for try await update in keyspace.watch(key, after: start) {
            let now = Clock.now().nanoseconds
            delays += update.changes.map {
              now - (Int64(String(decoding: $0.item.value?.bytes ?? [], as: UTF8.self)) ?? 0)
            }
            if delays.count >= puts { break }
          }
          return delays
        }
      }
      for _ in 0..<puts {
        try await Run.sleep(until: Clock.now() + pause)
        let sent = Clock.now()
        try await before()
        try await writer.put(key, Array("\(sent.nanoseconds)".utf8))
      }
      return try await group.reduce(into: Histogram()) { for delay in $1 { $0.record(delay) } }
    }
  }
}
