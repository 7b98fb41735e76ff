package import QuartetBase
import QuartetClient
import Synchronization

/// Caches the cluster time that each keyspace's nodes last reported, and advances it with the local monotonic clock.
final class ClusterTimes: Sendable {
  enum ClusterTimeLookup {
    case time(Instant)
    /// The keyspace reports no cluster time, as `MemoryKeyspace` does by default.
    case none
  }

  private struct ClusterTimeSample {
    var time: Instant?
    var at: ContinuousClock.Instant
  }

  /// How long a reading is used. Two monotonic clocks drift apart by a few milliseconds in that time.
  private static let validity = Duration.seconds(60)
  private let readings = Mutex<[Nation: ClusterTimeSample]>([:])

  func learn(_ origin: Origin, of nation: Nation) {
    let time = origin.clusterTime.flatMap { Instant(milliseconds: $0.milliseconds) }
    readings.withLock { $0[nation] = ClusterTimeSample(time: time, at: .now) }
  }

  /// Returns the estimated cluster time, which lags the true one by the network delay. Nil if there is no recent
  /// reading.
  func now(of nation: Nation) -> ClusterTimeLookup? {
    guard let reading = readings.withLock({ $0[nation] }) else { return nil }
    let passed = ContinuousClock.now - reading.at
    guard passed < Self.validity else { return nil }
    guard let time = reading.time else { return ClusterTimeLookup.none }
    let (seconds, attoseconds) = passed.components
    return .time(time.adding(milliseconds: seconds * 1_000 + attoseconds / 1_000_000_000_000_000))
  }
}

extension StoreContext {
  package func clusterTime(of nation: Nation) async throws(EncounterError) -> Instant? {
    if times.now(of: nation) == nil {
      let reply = try await reading { () async throws(QuartetError) in
        try await store(of: nation).get(Keys.indexKeys, options: clock.reading)
      }
      // Operations share the cache, so it takes no time from a stale or omitted nation.
      guard isStrict(in: nation) else {
        return reply.origin.clusterTime.flatMap { Instant(milliseconds: $0.milliseconds) }
      }
      times.learn(reply.origin, of: nation)
    }
    if case .time(let time)? = times.now(of: nation) { return time }
    return nil
  }

  /// Returns the cluster time, or `stated` if the keyspace reports none.
  ///
  /// Returns nil if no node answers. Falling back to a local clock that runs fast would make other clients' requests
  /// look abandoned.
  func now(orElse stated: Instant, of nation: Nation?) async -> Instant? {
    guard let nation else { return stated }
    do throws(EncounterError) {
      return try await within(clock.rest / 3).clusterTime(of: nation) ?? stated
    } catch {
      return nil
    }
  }
}
