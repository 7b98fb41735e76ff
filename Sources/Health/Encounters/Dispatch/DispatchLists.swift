import QuartetClient
import QuartetModel

extension StoreContext {
  package func dispatchQueue(of service: Service, limit: Int = .max) async throws(EncounterError) -> [QueueItem] {
    try await queue(Keys.dispatch(service.nation, service.code), of: service.nation, limit)
  }

  package func breaching(
    before instant: Instant, of service: Service, limit: Int = .max
  ) async throws(EncounterError) -> [QueueItem] {
    try await queue(
      Keys.breaches(service.nation, service.code, before: instant), of: service.nation, limit)
  }

  package func task(of unit: Unit) async throws(EncounterError) -> ResourceID? {
    let keys = unit.spellings.map { Keys.task(ofUnit: $0, service: unit.service.code) }
    let reply = try await reading { () async throws(QuartetError) in
      try await store(of: unit.service.nation).get(keys, options: clock.reading)
    }
    guard let row = reply.value.compactMap(\.self).first else { return nil }
    let task = row.holder(R4.Task.type, at: unit.service.nation)
    if task == nil { reportDamage(row.key, of: unit.service.nation) }
    return task
  }
}
