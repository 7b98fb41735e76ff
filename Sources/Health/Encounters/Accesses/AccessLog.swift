public import QuartetBase
public import QuartetClient
import QuartetJSON
import QuartetModel
import QuartetNetwork
import Synchronization

/// An access that is waiting to be written, with the time at which it happened.
private struct PendingAccess {
  let access: Access
  let at: ContinuousClock.Instant
  /// The journal's copy, which is kept until this entry is stored.
  var ticket: AccessJournal.Ticket?
}

/// The accesses that have not yet been written to one nation's keyspace.
private struct PendingAccessQueue {
  var waiting: ArraySlice<PendingAccess> = []
  var unreportedDrops: Int = 0
  /// The journal's notice of those drops.
  var dropTicket: AccessJournal.Ticket?
  /// The number of accesses that were removed from `waiting` and are being converted to records.
  var takenCount: Int = 0
  /// The records being written. Retries send the same records until a write succeeds, so no access is logged twice.
  var batch: [RequestRecord] = []
  var batchTickets: [AccessJournal.Ticket?] = []
  var writing: Task<EncounterError?, Never>?
  var isFailing: Bool = false

  var count: Int { waiting.count + takenCount + batch.count }
}

private struct AccessLogState {
  var queues: [Nation: PendingAccessQueue] = [:]
  /// Recent accesses with their times, for deduplication. `young` covers the current period, and `old` the previous
  /// one.
  var young: [Access: (at: ContinuousClock.Instant, shown: String)] = [:]
  var old: [Access: (at: ContinuousClock.Instant, shown: String)] = [:]
  var youngSince: ContinuousClock.Instant = .now
  var dropped: Int = 0
}

/// Writes the access log, which records who has read each patient's data.
///
/// Accesses are queued in memory per nation and written in batches, so noting one never waits for the cluster. Each is
/// stored as two rows, like a write request: a request record, and an entry in the patient's audit index.
public final class AccessLog<Store: KeyValueStore>: Sendable {
  private static var repeatPeriod: Duration { .seconds(Access.repeatSeconds) }
  private static var batchMax: Int { Limits.transactionOperationsMax / 2 }

  private let store: StoreContext
  private let waitingMax: Int
  private let state: Mutex<AccessLogState> = Mutex(AccessLogState())
  package let journal: AccessJournal?

  /// - Parameter waitingMax: if more accesses wait for one nation, the oldest are dropped and counted.
  public convenience init(_ store: EncounterStore<Store>, waitingMax: Int = 100_000) {
    self.init(store.context, journal: nil, waitingMax: waitingMax)
  }

  /// - Parameter journal: keeps the waiting accesses on disk. Those that earlier processes left in it are queued.
  package init(_ store: StoreContext, journal: AccessJournal?, waitingMax: Int = 100_000) {
    self.store = store
    self.journal = journal
    self.waitingMax = waitingMax
    guard let recovery = journal?.recover() else { return }
    let (now, wall) = (ContinuousClock.now, Clock.wall())
    state.withLock { state in
      for (access, time, ticket) in recovery.entries.sorted(by: { $0.at.milliseconds < $1.at.milliseconds }) {
        let at = now - .milliseconds(max(0, wall.milliseconds - time.milliseconds))
        state.queues[access.subject.nation, default: PendingAccessQueue()].waiting.append(
          PendingAccess(access: access, at: at, ticket: ticket))
      }
    }
    guard !recovery.gaps.isEmpty else { return }
    let text = "a server's machine stopped, or its files were damaged, so its last accesses may be missing"
    for nation in Nation.allCases { note(.gap(in: nation, text)) }
    journal?.release(recovery.gaps)
  }

  /// The accesses that are not stored yet.
  public var waitingCount: Int { state.withLock { $0.queues.values.reduce(0) { $0 + $1.count } } }
  /// Whether the last write to some nation has failed.
  public var isFailing: Bool { state.withLock { $0.queues.values.contains(where: \.isFailing) } }
  public var droppedCount: Int { state.withLock { $0.dropped } }

  /// Queues an access for writing. Identical accesses are logged once in ten minutes. Those of one patient that differ
  /// only in `shown` add one more entry, which says so. A break-glass access goes to the front of the queue.
  /// - Returns: false if the access is such a duplicate.
  @discardableResult
  public func note(_ given: Access) -> Bool {
    var access = given
    access.shown = given.shown.shortened(to: TextLimit.name)
    access.purpose = given.purpose.shortened(to: TextLimit.name)
    access.breakGlass = given.breakGlass?.shortened(to: TextLimit.name)
    let isUrgent = access.breakGlass != nil
    var name = access
    if case .everybody = access.subject {} else if access.shown != Access.further { name.shown = "" }
    let now = ContinuousClock.now
    var (isKept, showsMore) = (true, false)
    let isNew = state.withLock { state in
      if let last = state.young[name] ?? state.old[name], now - last.at < Self.repeatPeriod {
        showsMore = last.shown != access.shown
        return false
      }
      if now - state.youngSince > Self.repeatPeriod || state.young.count >= waitingMax {
        state.old = exchange(&state.young, with: [:])
        state.youngSince = now
      }
      state.young[name] = (now, access.shown)
      var queue = state.queues.removeValue(forKey: access.subject.nation) ?? PendingAccessQueue()
      if queue.waiting.count >= waitingMax {
        // The queue is full. Prefer to drop an ordinary read, so that a flood of them cannot evict a break-glass
        // access.
        if let plain = queue.waiting.firstIndex(where: { $0.access.breakGlass == nil }) {
          queue.waiting.swapAt(queue.waiting.startIndex, plain)
        }
        if queue.dropTicket == nil {
          queue.dropTicket = journal?.add(.drops("some", in: access.subject.nation), at: Clock.wall())
        }
        let dropped = queue.waiting.removeFirst()
        journal?.release([dropped.ticket], isStored: false)
        queue.unreportedDrops += 1
        state.dropped += 1
      }
      let pending = PendingAccess(access: access, at: now, ticket: journal?.add(access, at: Clock.wall()))
      isKept = journal == nil || pending.ticket != nil
      queue.waiting.insert(pending, at: isUrgent ? queue.waiting.startIndex : queue.waiting.endIndex)
      state.queues[access.subject.nation] = queue
      return true
    }
    // Like any access, this notice is logged once in ten minutes, which also ends the recursion.
    if !isKept {
      note(.gap(in: access.subject.nation, "a server cannot keep accesses on its disk, so a crash would lose some"))
    }
    if showsMore {
      access.shown = Access.further
      note(access)
    }
    return isNew
  }

  /// Writes the queued accesses about once a second, until the task is cancelled. Each nation has its own loop, so an
  /// unreachable nation does not delay the others.
  /// - Parameter onFailure: called when a nation's writes begin to fail, and whenever the error code changes.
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

  /// Writes the queued accesses of the given nations. Any that are not written within `timeout` stay queued.
  /// - Throws: if a write fails or times out.
  public func flush(_ wanted: [Nation] = Nation.allCases, timeout: Interval) async throws(EncounterError) {
    let nations = state.withLock { state in wanted.filter { state.queues[$0, default: PendingAccessQueue()].count > 0 }
    }
    guard !nations.isEmpty else { return }
    let (ends, sink) = AsyncStream<EncounterError?>.makeStream()
    for nation in nations { Task { sink.yield(await write(nation, timeout: timeout)) } }
    // Enforce the timeout here too, because these writes may wait behind an earlier one that has a longer timeout.
    let timer = Task {
      try? await Task.sleep(for: .nanoseconds(timeout.nanoseconds))
      sink.finish()
    }
    defer { timer.cancel() }
    var errors: [EncounterError?] = []
    for await error in ends.prefix(nations.count) { errors.append(error) }
    if let error = errors.compactMap(\.self).first { throw error }
    if errors.count < nations.count { throw EncounterError(.deadline, "the cluster did not answer in time") }
  }

  /// Drains a nation's queue, and returns the error if that fails. Calls for the same nation run one after another.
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
      state.queues[nation, default: PendingAccessQueue()].writing = task
      return task
    }
    return await task.value
  }

  /// Sends one batch of a nation's accesses. Returns false if there was nothing to send.
  private func writeBatch(_ nation: Nation, _ clock: Deadline) async throws(EncounterError) -> Bool {
    var (batch, isAnyWaiting) = state.withLock {
      ($0.queues[nation]?.batch ?? [], $0.queues[nation]?.waiting.isEmpty == false)
    }
    guard !batch.isEmpty || isAnyWaiting else { return false }
    guard clock.left != nil else { throw EncounterError(.deadline, "the cluster did not answer in time") }
    if batch.isEmpty {
      let now = try await store.within(clock).clusterTime(of: nation)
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
        state.queues[nation]?.batchTickets = taken.map(\.ticket)
        state.queues[nation]?.takenCount = 0
      }
    }
    guard try await store.within(clock).commit(accesses: batch, in: nation) else { return true }
    let tickets = state.withLock { state in
      state.queues[nation]?.batch = []
      return exchange(&state.queues[nation, default: PendingAccessQueue()].batchTickets, with: [])
    }
    journal?.release(tickets)
    return true
  }

  private func take(from nation: Nation) -> [PendingAccess] {
    state.withLock { state in
      var queue = state.queues.removeValue(forKey: nation) ?? PendingAccessQueue()
      defer { state.queues[nation] = queue }
      var taken: [PendingAccess] = []
      if queue.unreportedDrops > 0 {
        let notice: Access = .drops("\(exchange(&queue.unreportedDrops, with: 0))", in: nation)
        taken.append(PendingAccess(access: notice, at: .now, ticket: queue.dropTicket.take()))
      }
      while taken.count < Self.batchMax, let next = queue.waiting.popFirst() { taken.append(next) }
      if queue.waiting.isEmpty { queue.waiting = [] }
      queue.takenCount = taken.count
      return taken
    }
  }

  private func records(of taken: [PendingAccess], in nation: Nation, now: Instant?, _ clock: Deadline)
    async throws(EncounterError) -> [RequestRecord]
  {
    let moment = ContinuousClock.now
    let encounters = taken.compactMap { if case .encounter(let id, _) = $0.access.subject { id } else { nil } }
    let bodies = try await store.within(clock).bodies(R4.Encounter.type, encounters, near: nation)
    // Give all ids of the batch a common prefix, so that their rows share a page of the database index.
    let beginning = Identifier.random().high
    var seen: Set<Access> = []
    func isOfCall(_ waiting: PendingAccess) -> Bool {
      if case .encounter = waiting.access.subject { true } else { false }
    }
    return (taken.filter(isOfCall) + taken.filter { !isOfCall($0) }).compactMap { waiting in
      let at = (now ?? store.localTime()).adding(milliseconds: -Int64((moment - waiting.at) / .milliseconds(1)))
      var record = RequestRecord(waiting.access, id: Identifier(high: beginning, low: .random(in: 0 ... .max)), at: at)
      if now != nil { record.clusterTime = at }
      switch waiting.access.subject {
      case .patient(let id, _): record.patient = id
      case .encounter(let id, _):
        record.encounter = id
        record.patient = bodies[id].flatMap { R4.Encounter(json: $0)?.patient } ?? record.patient
      case .everybody: return record
      }
      // One read can be queued twice: first under the call, then under the call's patient. Keep only the first entry.
      // It names the call, so it can still be found if the call is later linked to another patient.
      var name = waiting.access
      if let patient = record.patient { name.subject = .patient(patient, near: nation) }
      name.shown += " \(at.milliseconds / 1_000 / Access.repeatSeconds)"
      return seen.insert(name).inserted ? record : nil
    }
  }
}

extension Access {
  fileprivate static let further: String = "more of the same types"

  /// An entry that says that the log may lack others.
  fileprivate static func gap(in nation: Nation, _ text: String) -> Access {
    let writer = Agent(user: "", role: "", organisation: "", software: "quartet \(Versions.program)")
    return Access(to: .everybody(nation), by: writer, shown: text)
  }

  fileprivate static func drops(_ count: String, in nation: Nation) -> Access {
    gap(in: nation, "\(count) earlier accesses were dropped, because they could not be stored")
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

extension StoreContext {
  /// Stores the records in one transaction. Returns false if the keyspace's encryption key has changed in the meantime,
  /// in which case the caller sends the same records again.
  fileprivate func commit(accesses records: [RequestRecord], in nation: Nation)
    async throws(EncounterError) -> Bool
  {
    guard let first = records.first.map({ Keys.request($0.request) }) else { return true }
    var puts: [Operation] = []
    for record in records {
      guard let patient = record.patient else { continue }
      puts.append(.put(key: Keys.request(record.request), value: Value(record.bytes), wantsPrevious: false))
      puts.append(.put(key: Keys.audit(patient, record.at, record.request), value: Value([]), wantsPrevious: false))
    }
    // Make the transaction conditional on none of the request records existing yet. Without that guard against
    // overwriting, a node does not let a client with the `write` permission store a request record.
    let absent = records.map { Compare(key: Keys.request($0.request), relation: .equal, target: .modRevision(.zero)) }
    let transaction = Transaction(
      compares: absent + [Compare(key: Keys.indexKeys, relation: .equal, target: .value(Digest(of: secrets.seal)))],
      success: puts, failure: [first, Keys.indexKeys].map { .range(RangeQuery(range: KeyRange(only: $0))) })
    let keyspace = store(of: nation)
    let result = try await reading { () async throws(QuartetError) in
      try await keyspace.transaction(transaction, options: WriteOptions(timeout: clock.rest)).value
    }
    let rows = result.responses.flatMap { if case .range(let found) = $0 { found.items } else { [KeyValue]() } }
    // The batch is done if this or an earlier attempt stored it. It is also done if the keyspace has no key
    // fingerprint: such a keyspace holds no patients, so there is nothing to log.
    guard !result.succeeded, !rows.contains(where: { $0.key == first }), let seal = rows.last?.value?.bytes else {
      return true
    }
    guard seal == secrets.seal else { throw .otherSeal(seal, in: nation) }
    return false
  }
}
