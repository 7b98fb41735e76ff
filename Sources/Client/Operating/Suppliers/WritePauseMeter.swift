import QuartetBase
import QuartetClient
import QuartetModel
import QuartetNetwork
import Synchronization

/// Measures how long writes pause, as a service would see it. Its writes go through the log and change no row.
final class WritePauseMeter: Sendable {
  private struct WriteTimings {
    var answered: Moment
    /// When the last write that succeeded was sent.
    var sent = Moment.zero
    var longest = Interval.zero
  }

  private let readings: Mutex<[String: WriteTimings]>

  private init(_ keyspaces: [String]) {
    readings = Mutex(Dictionary(uniqueKeysWithValues: keyspaces.map { ($0, WriteTimings(answered: Clock.now())) }))
  }

  /// Writes to every keyspace for as long as `body` runs.
  static func during<Result>(
    _ client: QuartetClient, _ keyspaces: [String], _ body: (WritePauseMeter) async throws -> Result
  ) async throws -> Result {
    let meter = WritePauseMeter(keyspaces)
    let writers = keyspaces.map { name in Task { await meter.write(to: client.keyspace(name)) } }
    defer { for writer in writers { writer.cancel() } }
    return try await body(meter)
  }

  private func write(to keyspace: Keyspace) async {
    while !Task.isCancelled {
      let sent = Clock.now()
      if (try? await keyspace.transaction(Transaction(success: []))) != nil {
        let now = Clock.now()
        readings.withLock { readings in
          guard let last = readings[keyspace.name] else { return }
          readings[keyspace.name] = WriteTimings(
            answered: now, sent: sent, longest: max(last.longest, now - last.answered))
        }
      }
      try? await Task.sleep(nanoseconds: 20_000_000)
    }
  }

  /// The longest pause in any keyspace. A pause that has not ended counts too.
  var longest: Interval {
    readings.withLock { $0.values.map { max($0.longest, Clock.now() - $0.answered) }.max() ?? .zero }
  }

  func reset() { readings.withLock { $0 = $0.mapValues { _ in WriteTimings(answered: Clock.now()) } } }

  /// Waits until every keyspace has accepted a write sent after this call began. Returns the keyspaces that have not
  /// done so within `limit`.
  func keyspacesWithoutWrites(within limit: Interval) async throws -> [String] {
    let begun = Clock.now()
    while true {
      let stuck = readings.withLock { $0.filter { $0.value.sent < begun }.keys.sorted() }
      if stuck.isEmpty || Clock.now() - begun >= limit { return stuck }
      try await Task.sleep(nanoseconds: 10_000_000)
    }
  }
}
