package import QuartetBase
import QuartetClient
import QuartetModel
import Synchronization

/// The services that are known to have had a task. That stays true, so a process looks once.
final class KnownQueues: Sendable {
  private let services = Mutex<Set<Service>>([])

  func contains(_ service: Service) -> Bool { services.withLock { $0.contains(service) } }
  func insert(_ service: Service) { services.withLock { _ = $0.insert(service) } }
}

extension EncounterStore {
  /// Whether a task of the service is on record. Imports and older programs leave no such record.
  package func hasHadTask(_ service: Service, timeout: Interval) async throws -> Bool {
    if knownQueues.contains(service) { return true }
    let options = ReadOptions(timeout: timeout)
    return try await store(of: service.nation).get(Keys.knownQueue(service.code), options: options).value != nil
  }

  /// Warns if the task that has just joined a service's queue is its first. No desk watches a mistyped service.
  func warnOfFirstTask<Result>(of service: Service, _ clock: Deadline, _ performed: inout Performed<Result>) async {
    let hasJoined = !performed.warnings.contains { $0.code == .inAnotherQueue }
    guard hasJoined, !knownQueues.contains(service) else { return }
    let (keyspace, key) = (store(of: service.nation), Keys.knownQueue(service.code))
    // The task is safe already, so the caller must not wait long for a warning.
    let clock = Deadline(min(clock.rest, .seconds(1)))
    do throws(QuartetError) {
      if try await keyspace.get(key, options: clock.reading).value == nil {
        // Imports and older programs do not write the row, so other tasks and busy units count too.
        var tasks = 0
        for range in [
          Keys.dispatch(service.nation, service.code), Keys.callbacks(service.nation, service.code),
          Keys.units(of: service.code),
        ] {
          tasks += try await keyspace.range(RangeQuery(range: range, limit: 2), options: clock.reading).value.items
            .count
        }
        if tasks < 2 {
          performed.warnings.append(
            EncounterWarning(.firstTask, "no earlier task of \(service) is known: check that a desk watches this queue")
          )
        }
        // A repeat of a request changes no row.
        if performed.isRepeat { return }
        try await keyspace.put(key, [UInt8](), options: WriteOptions(timeout: clock.rest))
      }
      knownQueues.insert(service)
    } catch {
      // The next task of the service asks again.
    }
  }
}

extension DecisionView {
  /// Warns if a request for `service` was merged into a task that waits with another service.
  mutating func warnUnless(_ task: Loaded<R4.Task>, isWith service: Service) {
    guard let holder = task.resource.service, holder != service.code || home != service.nation else { return }
    warnings.append(
      EncounterWarning(
        .inAnotherQueue, "the open task is with \(home)/\(holder), not with \(service), and it stays there",
        about: [task.reference]))
  }
}
