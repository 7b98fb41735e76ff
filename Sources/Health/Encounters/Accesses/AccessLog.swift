public import QuartetBase
public import QuartetClient
import QuartetJSON
import QuartetModel
import Synchronization

private struct Waiting {
  let access: Access
  let at: ContinuousClock.Instant
}

/// What one nation has not stored yet.
private struct Queue {
  var waiting: ArraySlice<Waiting> = []
  var unreportedDrops: Int = 0
  /// So many accesses have left `waiting`, and their records are being made.
  var takenCount: Int = 0
  /// The same rows are sent until they are known to be stored, so that nothing is listed twice.
  var batch: [RequestRecord] = []
  var writing: Task<EncounterError?, Never>?
  var isFailing: Bool = false

  var count: Int { waiting.count + takenCount + batch.count }
}

private struct State {
  var queues: [Nation: Queue] = [:]
  /// The accesses of this and of the last period, with their times.
  var young: [Access: ContinuousClock.Instant] = [:]
  var old: [Access: ContinuousClock.Instant] = [:]
  var youngSince: ContinuousClock.Instant = .now
  var dropped: Int = 0
}

/// Writes the record of reads. To note an access never waits for the cluster.
///
/// Each access leaves the two rows of a request: its record, and a line in its patient's audit trail.
public final class AccessLog<Store: KeyValueStore>: Sendable {
  private static var repeatPeriod: Duration { .seconds(Access.repeatSeconds) }
  private static var batchMax: Int { Limits.transactionOperationsMax / 2 }

  private let store: EncounterStore<Store>
  private let waitingMax: Int
  private let state: Mutex<State> = Mutex(State())

  /// - Parameter waitingMax: if more accesses wait for one nation, the oldest are dropped and counted.
  public init(_ store: EncounterStore<Store>, waitingMax: Int = 100_000) {
    self.store = store
    self.waitingMax = waitingMax
  }

  /// The accesses that are not stored yet.
  public var waitingCount: Int { state.withLock { $0.queues.values.reduce(0) { $0 + $1.count } } }
  /// Whether the last write to some nation has failed.
  public var isFailing: Bool { state.withLock { $0.queues.values.contains(where: \.isFailing) } }
  public var droppedCount: Int { state.withLock { $0.dropped } }

  /// The same reader, patient and purpose count once in ten minutes. A broken glass goes before all that wait.
  ///
  /// - Returns: false if it was noted before.
  @discardableResult
  public func note(_ given: Access) -> Bool {
    var access = given
    access.shown = given.shown.shortened(to: TextLimit.name)
    access.purpose = given.purpose.shortened(to: TextLimit.name)
    access.breakGlass = given.breakGlass?.shortened(to: TextLimit.name)
    let isUrgent = access.breakGlass != nil
    var name = access
    if case .everybody = access.subject {} else { name.shown = "" }
    let now = ContinuousClock.now
    return state.withLock { state in
      if let last = state.young[name] ?? state.old[name], now - last < Self.repeatPeriod { return false }
      if now - state.youngSince > Self.repeatPeriod || state.young.count >= waitingMax {
        state.old = exchange(&state.young, with: [:])
        state.youngSince = now
      }
      state.young[name] = now
      var queue = state.queues.removeValue(forKey: access.subject.nation) ?? Queue()
      if queue.waiting.count >= waitingMax {
        // A flood of plain reads must not push out a broken glass.
        if let plain = queue.waiting.firstIndex(where: { $0.access.breakGlass == nil }) {
          queue.waiting.swapAt(queue.waiting.startIndex, plain)
        }
        queue.waiting.removeFirst()
        queue.unreportedDrops += 1
        state.dropped += 1
      }
      queue.waiting.insert(
        Waiting(access: access, at: now), at: isUrgent ? queue.waiting.startIndex : queue.waiting.endIndex)
      state.queues[access.subject.nation] = queue
      return true
    }
  }

  /// Writes what waits about once a second, until the task is cancelled. A silent nation holds up no other.
  ///
  /// - Parameter onFailure: is told when a nation's writes begin to fail, or fail for another reason.
  public func keepWriting(onFailure: @escaping @Sendable (Nation, EncounterError) -> Void = { _, _ in }) async {
    await withDiscardingTaskGroup { group in
      for nation in Nation.allCases {
        group.addTask {
          var last: EncounterError.Code?
          while (try? await Task.sleep(for: .seconds(1))) != nil {
            let error = await self.write(nation, timeout: .seconds(5))
            if let error, error.code != last { onFailure(nation, error) }
            last = error?.code
          }
        }
      }
    }
  }

  /// Writes what waits. What could not be written in this time goes on waiting.
  ///
  /// - Throws: if that is anything.
  public func flush(_ wanted: [Nation] = Nation.allCases, timeout: Interval) async throws(EncounterError) {
    let nations = state.withLock { state in wanted.filter { state.queues[$0, default: Queue()].count > 0 } }
    guard !nations.isEmpty else { return }
    let (ends, sink) = AsyncStream<EncounterError?>.makeStream()
    for nation in nations { Task { sink.yield(await write(nation, timeout: timeout)) } }
    // A write that began earlier may have a longer time.
    let timer = Task {
      try? await Task.sleep(for: .nanoseconds(timeout.nanoseconds))
      sink.finish()
    }
    defer { timer.cancel() }
    var errors: [EncounterError?] = []
    for await error in ends.prefix(nations.count) { errors.append(error) }
    if let error = errors.compactMap(\.self).first { throw error }
    if errors.count < nations.count { throw EncounterError(.deadline, "the cluster has not answered in time") }
  }

  /// One write of a nation runs at a time.
  private func write(_ nation: Nation, timeout: Interval) async -> EncounterError? {
    let task = state.withLock { state in
      let earlier = state.queues[nation]?.writing
      let task = Task<EncounterError?, Never> { [clock = Deadline(timeout)] in
        _ = await earlier?.value
        var failure: EncounterError?
        do throws(EncounterError) { while try await writeBatch(nation, clock) {} } catch { failure = error }
        self.state.withLock { [failure] in $0.queues[nation]?.isFailing = failure != nil }
        return failure
      }
      state.queues[nation, default: Queue()].writing = task
      return task
    }
    return await task.value
  }

  /// Returns false if nothing waits.
  private func writeBatch(_ nation: Nation, _ clock: Deadline) async throws(EncounterError) -> Bool {
    var (batch, isAnyWaiting) = state.withLock {
      ($0.queues[nation]?.batch ?? [], $0.queues[nation]?.waiting.isEmpty == false)
    }
    guard !batch.isEmpty || isAnyWaiting else { return false }
    guard clock.left != nil else { throw EncounterError(.deadline, "the cluster has not answered in time") }
    if batch.isEmpty {
      let now = try await store.clusterTime(of: nation, timeout: clock.rest)
      let taken = take(from: nation)
      do { batch = try await records(of: taken, in: nation, now: now, clock) } catch {
        state.withLock { state in
          let later = state.queues[nation]?.waiting ?? []
          state.queues[nation]?.waiting = (taken + later)[...]
          state.queues[nation]?.takenCount = 0
        }
        throw error
      }
      state.withLock { [batch] state in
        state.queues[nation]?.batch = batch
        state.queues[nation]?.takenCount = 0
      }
    }
    if try await store.commit(accesses: batch, in: nation, clock) { state.withLock { $0.queues[nation]?.batch = [] } }
    return true
  }

  private func take(from nation: Nation) -> [Waiting] {
    state.withLock { state in
      var queue = state.queues.removeValue(forKey: nation) ?? Queue()
      defer { state.queues[nation] = queue }
      var taken: [Waiting] = []
      if queue.unreportedDrops > 0 {
        let writer = Agent(user: "", role: "", organisation: "", software: "quartet \(Versions.program)")
        let text =
          "\(exchange(&queue.unreportedDrops, with: 0)) earlier accesses were dropped, because they could not be stored"
        taken.append(Waiting(access: Access(to: .everybody(nation), by: writer, shown: text), at: .now))
      }
      while taken.count < Self.batchMax, let next = queue.waiting.popFirst() { taken.append(next) }
      if queue.waiting.isEmpty { queue.waiting = [] }
      queue.takenCount = taken.count
      return taken
    }
  }

  private func records(of taken: [Waiting], in nation: Nation, now: Instant?, _ clock: Deadline)
    async throws(EncounterError) -> [RequestRecord]
  {
    let moment = ContinuousClock.now
    let encounters = taken.compactMap { if case .encounter(let id, _) = $0.access.subject { id } else { nil } }
    let bodies = try await store.bodies(R4.Encounter.type, encounters, near: nation, clock)
    // The ids of a batch begin alike, so that its rows share a page of the index.
    let beginning = Identifier.random().high
    var seen: Set<Access> = []
    func isOfCall(_ waiting: Waiting) -> Bool { if case .encounter = waiting.access.subject { true } else { false } }
    return (taken.filter(isOfCall) + taken.filter { !isOfCall($0) }).compactMap { waiting in
      let at = (now ?? store.clock()).adding(milliseconds: -Int64((moment - waiting.at) / .milliseconds(1)))
      var record = RequestRecord(waiting.access, id: Identifier(high: beginning, low: .random(in: 0 ... .max)), at: at)
      if now != nil { record.clusterTime = at }
      switch waiting.access.subject {
      case .patient(let id, _): record.patient = id
      case .encounter(let id, _):
        record.encounter = id
        record.patient = bodies[id].flatMap { R4.Encounter(json: $0)?.patient } ?? record.patient
      case .everybody: return record
      }
      // A read may have been noted both for a call and for its patient. The call's entry follows a later link.
      var name = waiting.access
      if let patient = record.patient { name.subject = .patient(patient, near: nation) }
      name.shown += " \(at.milliseconds / 1_000 / Access.repeatSeconds)"
      return seen.insert(name).inserted ? record : nil
    }
  }
}

extension RequestRecord {
  fileprivate init(_ access: Access, id: Identifier, at: Instant) {
    func text(_ text: String?) -> JSONValue? { text.flatMap { $0.isEmpty ? nil : JSONValue.string($0) } }
    let result = JSONValue.object(present: [
      "shown": text(access.shown), "purpose": text(access.purpose), "break-glass": text(access.breakGlass),
      "unchecked": access.isUnchecked ? true : nil, "refused": access.isRefused ? true : nil,
      "certificate": text(access.certificate),
    ])
    self.init(
      request: id, operation: Access.operation, arguments: .zero, result: result, writes: [],
      agent: access.agent,
      correlation: .zero, at: at, patient: ResourceID(Access.everybody), encounter: nil)
  }
}

extension EncounterStore {
  /// Returns false if the keyspace has changed its key meanwhile. The same records are then sent again.
  fileprivate func commit(accesses records: [RequestRecord], in nation: Nation, _ clock: Deadline)
    async throws(EncounterError) -> Bool
  {
    guard let first = records.first.map({ Keys.request($0.request) }) else { return true }
    var puts: [Operation] = []
    for record in records {
      guard let patient = record.patient else { continue }
      puts.append(.put(key: Keys.request(record.request), value: Value(record.bytes), wantsPrevious: false))
      puts.append(.put(key: Keys.audit(patient, record.at, record.request), value: Value([]), wantsPrevious: false))
    }
    // The right `write` lets a caller put only those records that the transaction requires to be absent.
    let absent = records.map { Compare(key: Keys.request($0.request), relation: .equal, target: .modRevision(.zero)) }
    let transaction = Transaction(
      compares: absent + [Compare(key: Keys.indexKeys, relation: .equal, target: .value(Digest(of: secrets.seal)))],
      success: puts, failure: [first, Keys.indexKeys].map { .range(RangeQuery(range: KeyRange(only: $0))) })
    let keyspace = store(of: nation)
    let result = try await reading { () async throws(QuartetError) in
      try await keyspace.transaction(transaction, options: WriteOptions(timeout: clock.rest)).value
    }
    let rows = result.responses.flatMap { if case .range(let found) = $0 { found.items } else { [KeyValue]() } }
    // A keyspace without a seal has no patients, so nothing was seen there.
    guard !result.succeeded, !rows.contains(where: { $0.key == first }), let seal = rows.last?.value?.bytes else {
      return true
    }
    guard seal == secrets.seal else { throw .otherSeal(seal, in: nation) }
    return false
  }
}
