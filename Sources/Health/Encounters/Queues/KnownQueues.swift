import QuartetBase
import QuartetClient
import QuartetModel
import Synchronization

/// A cache of the services that are known to have kept a task. This fact never changes, so entries do not expire.
final class KnownQueues: Sendable {
  private let services = Mutex<Set<Service>>([])

  func contains(_ service: Service) -> Bool { services.withLock { $0.contains(service) } }
  func insert(_ service: Service) { services.withLock { _ = $0.insert(service) } }
}

extension StoreContext {
  /// Returns true if the cache or a marker row shows that the service has had a task. Imports and older releases do not
  /// write the marker row.
  package func hasHadTask(_ service: Service) async throws -> Bool {
    if knownQueues.contains(service) { return true }
    let options = clock.reading
    return try await store(of: service.nation).get(Keys.knownQueue(service.code), options: options).value != nil
  }

  fileprivate func hasKeptTask(_ service: Service, first: ResourceID?) async throws -> Bool {
    let keyspace = store(of: service.nation)
    if let first, let json = try await keyspace.get(Keys.body(R4.Task.type, first), options: clock.reading).value?.json,
      let task = R4.Task(json: json), task.service == service.code,
      task.successor == nil
    {
      return true
    }
    // Imports and older releases never write the marker, so also count the service's queued tasks and busy units. The
    // task that was just queued counts as one.
    var tasks = 0
    for range in [
      Keys.dispatch(service.nation, service.code), Keys.callbacks(service.nation, service.code),
      Keys.units(of: service.code),
    ] {
      tasks += try await keyspace.range(RangeQuery(range: range, limit: 2), options: clock.reading).value.items.count
    }
    return tasks > 1
  }
}

extension CheckReader {
  /// Warns if the service has kept no task before the one that was just queued. Its code may then be mistyped, and no
  /// dispatcher would be watching that queue.
  ///
  /// The marker row first names the task that was warned of, because staff may move that task and mistype again.
  /// It becomes empty once the service is known to be real.
  func warnOfFirstTask<Result>(_ task: ResourceID, of service: Service, _ performed: inout Performed<Result>) async {
    let key: Key = Keys.knownQueue(service.code)
    // The value is nil if the service is marked as real already.
    let result: CheckResult<Bool?> = await read(.unknownService) { store in
      guard !store.knownQueues.contains(service) else { return nil }
      let marker: [UInt8]? = try await store.store(of: service.nation).get(key, options: clock.reading).value?.value?
        .bytes
      guard marker != [] else {
        store.knownQueues.insert(service)
        return nil
      }
      let first: ResourceID? = marker.flatMap { ResourceID(String(decoding: $0, as: UTF8.self)) }
      return try await store.hasKeptTask(service, first: first == task ? nil : first)
    }
    guard case .found(let isKnown?) = result else { return }
    if !isKnown {
      let text = "this seems to be the first task for \(service): check that a dispatcher is watching its queue"
      performed.warnings.append(EncounterWarning(.firstTask, text))
    }
    // A retry must not change any row.
    if performed.isRepeat { return }
    await write { store in
      do {
        let options: WriteOptions = WriteOptions(timeout: min(clock.rest, .seconds(1)))
        try await store.store(of: service.nation).put(key, isKnown ? [] : Array(task.text.utf8), options: options)
        if isKnown { store.knownQueues.insert(service) }
      } catch {
        // Without the marker, the check runs again for the service's next task.
      }
    }
  }

  /// Warns if a call was transferred to a service that has had no task and has no other open call. Its code may then be
  /// mistyped, and the call has left the sender's lists.
  func warningsOfUnknown(_ service: Service, given call: ResourceID) async -> [EncounterWarning] {
    let isKnown: CheckResult<Bool> = await read(.unknownService) { store in
      if try await store.hasHadTask(service) { return true }
      let query = RangeQuery(range: Keys.openEncounters(service.code), limit: 2)
      let rows: [KeyValue] = try await store.store(of: service.nation).range(query, options: clock.reading).value.items
      return rows.contains { $0.key.lastPart != call.text }
    }
    guard isKnown.value == false else { return [] }
    let text: String =
      "this seems to be the first work for \(service): check the code, and that somebody there is watching its calls"
    return [EncounterWarning(.firstTask, text, about: ["\(R4.Encounter.type)/\(call)"])]
  }
}

extension DecisionView {
  /// Handles a request for `service` that joins an open task of another service. The task moves if that service's code
  /// was evidently mistyped: nobody has claimed the task, it was its queue's first, and `service` is known to be real.
  mutating func redirect(_ task: inout Loaded<R4.Task>, to service: Service) throws(DecisionStop) {
    guard let holder = task.resource.service, holder != service.code || home != service.nation else { return }
    if home == service.nation, task.resource.status == .requested, task.resource.lease == nil, keyPart(holder) != nil {
      try need([holder, service.code].map(Keys.knownQueue))
      if try row(Keys.knownQueue(holder)) == Array(task.id.text.utf8), try row(Keys.knownQueue(service.code)) == [] {
        _ = try advance((task, .requested)) { $0.setService(service.code) }
        task = try require(R4.Task.self, task.id)
        return
      }
    }
    warnings.append(
      EncounterWarning(
        .inAnotherQueue,
        "\(home)/\(holder) already has an open task for this call. The task was not moved to \(service)",
        about: [task.reference]))
  }
}

extension Check {
  static let unknownService: Check = Check(
    subject: "a mistyped service code", advice: "make sure that the service sees the work", isBrief: true)
}
