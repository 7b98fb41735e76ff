import QuartetClient
import QuartetModel

extension EncounterStore {
  /// Returns the tasks that are waiting for a unit: most urgent first, then longest waiting. Tasks of unknown urgency
  /// come last.
  public func dispatchQueue(
    of service: Service, limit: Int = .max, timeout: Interval = .seconds(5)
  ) async throws(EncounterError) -> [QueueItem] {
    try await queue(Keys.dispatch(service.nation, service.code), of: service.nation, limit, timeout)
  }

  /// Returns the waiting tasks that will miss their response time target before `instant`, soonest first.
  public func breaching(
    before instant: Instant, of service: Service, limit: Int = .max, timeout: Interval = .seconds(5)
  ) async throws(EncounterError) -> [QueueItem] {
    try await queue(
      Keys.breaches(service.nation, service.code, before: instant), of: service.nation, limit, timeout)
  }

  /// The task that a unit is on; nil when it is free.
  public func task(of unit: Unit, timeout: Interval = .seconds(5)) async throws(EncounterError) -> ResourceID? {
    let keys = unit.spellings.map { Keys.task(ofUnit: $0, service: unit.service.code) }
    let reply = try await reading { () async throws(QuartetError) in
      try await store(of: unit.service.nation).get(keys, options: ReadOptions(timeout: timeout))
    }
    guard let row = reply.value.compactMap(\.self).first else { return nil }
    let task = row.holder(R4.Task.type, at: unit.service.nation)
    if task == nil { reportDamage(row.key, of: unit.service.nation) }
    return task
  }
}
