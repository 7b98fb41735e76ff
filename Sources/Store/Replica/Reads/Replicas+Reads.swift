import QuartetBase
import QuartetModel
import QuartetRaft
import QuartetRights
import QuartetWire

extension Replicas {
  mutating func read(
    _ token: ClientToken, _ keyspace: String, _ request: ReadRequest, by caller: Caller?, changes: ChangeQuery? = nil,
    at now: Moment, into effects: inout [ReplicaEffect]
  ) {
    guard let slot = serving(token, keyspace, into: &effects) else { return }
    guard groups[slot].reads.count < configuration.readsWaiting else {
      reply(slot, token, failure(slot, .overloaded), into: &effects)
      return
    }
    if let refusal = inadmissible(request) {
      reply(slot, token, refusal, into: &effects)
      return
    }
    var pending = ReadTable.Pending(client: token, request: request, arrived: now)
    (pending.caller, pending.changes) = (caller, changes)
    if isSettled(slot, pending, at: now) { return run(slot, pending, at: now, into: &effects) }
    if case .stale(let maxAge, let notBefore) = request.consistency, let (basis, witness) = knownAge(slot, request, at: now),
      now - basis <= maxAge, groups[slot].revision >= notBefore
    {
      (pending.basis, pending.witness) = (basis, witness)
      run(slot, pending, at: now, into: &effects)
      return
    }
    if !expectsLeader(slot, at: now), let dated = unconfirmed(slot, pending, at: now) {
      return run(slot, dated, at: now, into: &effects)
    }
    groups[slot].reads.queued.append(pending)
  }

  /// What an applied revision holds never changes, so a read of it needs no round of its own. But a replica that is out
  /// of touch may hold a rival history. So only a leader answers at once, and only if a majority has just confirmed it.
  private func isSettled(_ slot: Int, _ read: ReadTable.Pending, at now: Moment) -> Bool {
    guard read.isPinned, !read.mayBeStale, read.changes == nil, read.request.query.revision <= groups[slot].revision,
      groups[slot].raft.role == .leader, let age = groups[slot].raft.quorumAge(at: now)
    else { return false }
    return age <= configuration.timing.heartbeat * 2
  }

  private func inadmissible(_ request: ReadRequest) -> Failure? {
    switch request.query {
    case .range(let query): return inadmissible(query.range, limit: query.limit)
    case .history(let key, _, let limit): return inadmissible(KeyRange(only: key), limit: limit)
    case .rows(let keys, _):
      guard keys.count <= Limits.readKeysMax else {
        return Failure(
          code: .tooLarge, outcome: .notApplied, message: "a read must request at most \(Limits.readKeysMax) keys")
      }
      for key in keys { if let refusal = inadmissible(KeyRange(only: key), limit: 0) { return refusal } }
      return nil
    case .outcome, .sessionOutcome: return nil
    }
  }

  func inadmissible(_ range: KeyRange, limit: Int) -> Failure? {
    guard limit >= 0 else {
      return Failure(code: .invalidArgument, outcome: .notApplied, message: "a limit cannot be negative")
    }
    // The first key after the longest has a byte more.
    guard range.start.bytes.count <= Limits.keyBytesMax + 1, (range.end?.bytes.count ?? 0) <= Limits.keyBytesMax + 1 else {
      return Failure(
        code: .tooLarge, outcome: .notApplied, message: "a key must be at most \(Limits.keyBytesMax) bytes")
    }
    return nil
  }

  /// Returns the state's age by what was heard before a stale read came, or nil if the leader must be asked.
  ///
  /// The clock of a machine that was paused understates that age. So it counts only if it is trusted, if there is no
  /// leader to ask, or if the clock of a client on another machine bounds the age too.
  private func knownAge(_ slot: Int, _ request: ReadRequest, at now: Moment) -> (Moment, ReadTable.Witness)? {
    if configuration.timing.trustsClock || groups[slot].raft.leader == nil {
      return basis(slot, at: now).map { ($0, .runningClock) }
    }
    guard request.confirmedRevision > .zero, !configuration.machine.mayPause(with: request.machine),
      groups[slot].revision >= max(request.confirmedRevision, request.query.revision)
    else { return nil }
    // A busy leader has not applied all that it has committed, but has noted the age of an earlier state.
    return (basis(slot, at: now) ?? groups[slot].reads.freshness.basis(applied: groups[slot].applied)).map { ($0, .client) }
  }

  /// After a start, a leader that is about to be heard gives a better answer than the date of the state.
  private func expectsLeader(_ slot: Int, at now: Moment) -> Bool {
    groups[slot].raft.leader != nil || now - groups[slot].reads.agesKeptSince <= configuration.readWaitMax
  }

  /// The moment as of which this replica's applied state was the newest; nil when nothing vouches for it.
  func basis(_ slot: Int, at now: Moment) -> Moment? {
    if groups[slot].raft.role == .leader {
      guard groups[slot].applied >= groups[slot].raft.commit else { return nil }
      if groups[slot].raft.leaseValid(at: now) { return now }
      guard let age = groups[slot].raft.quorumAge(at: now) else { return nil }
      return now - age
    }
    return groups[slot].reads.freshness.basis(applied: groups[slot].applied)
  }

  /// A leader notes the age of its state: when it is cut off, there is no leader to ask for it.
  mutating func noteOwnFreshness(_ slot: Int, at now: Moment) {
    guard groups[slot].raft.role == .leader, let basis = basis(slot, at: now) else { return }
    groups[slot].reads.freshness.confirm(groups[slot].raft.commit, asked: basis, applied: groups[slot].applied)
  }

  /// Asks once for all reads of the turn.
  mutating func askForQueuedReads(_ slot: Int, at now: Moment, into effects: inout [ReplicaEffect]) {
    let reads = groups[slot].reads.queued
    groups[slot].reads.queued = []
    ask(slot, reads, at: now, into: &effects)
  }

  mutating func ask(
    _ slot: Int, _ reads: [ReadTable.Pending], at now: Moment, into effects: inout [ReplicaEffect]
  ) {
    let nonce = groups[slot].reads.nextNonce(groups[slot].replica, bootCount)
    groups[slot].reads.asked.append((nonce, now, reads))
    step(slot, .read(nonce), at: now, into: &effects)
  }

  mutating func readAnswered(
    _ slot: Int, _ answer: ReadAnswer, at now: Moment, into effects: inout [ReplicaEffect]
  ) {
    // A nonce that is not asked (any more) is an answer that came too late: a later one has served its reads.
    guard let question = groups[slot].reads.take(answer.nonce, isConfirmed: answer.result != .retry) else { return }
    switch answer.result {
    case .retry:
      groups[slot].reads.retrying += question.reads
    case .index(let index, let byLease):
      let asked = question.at
      groups[slot].reads.freshness.confirm(index, asked: asked, applied: groups[slot].applied)
      for var read in question.reads {
        (read.basis, read.witness) = (asked, .leader)
        read.byLease = byLease
        if groups[slot].applied >= index {
          run(slot, read, at: now, into: &effects)
        } else {
          groups[slot].reads.waiting.append((index, read))
        }
      }
    }
  }

  mutating func runReady(_ slot: Int, at now: Moment, into effects: inout [ReplicaEffect]) {
    for read in groups[slot].reads.takeReady(groups[slot].applied) { run(slot, read, at: now, into: &effects) }
  }

  private mutating func run(_ slot: Int, _ read: ReadTable.Pending, at now: Moment, into effects: inout [ReplicaEffect]) {
    let job = nextJob
    nextJob += 1
    var read = read
    read.atLeast = read.isPinned ? .zero : groups[slot].revision
    groups[slot].reads.running[job] = read
    let work: ReadJob.Work = read.changes.map { .changes($0) } ?? .query(read.request.query)
    let whole = ReadJob(id: job, group: groups[slot].group, work: work)
    guard read.changes != nil || read.request.query.isWide else { return effects.append(.read(whole)) }
    let requester = Requester(read.caller, forwardedFor: read.request.forwardedFor, read.client)
    schedule(slot, whole, for: requester, at: now, into: &effects)
  }

  mutating func readDone(_ slice: ReadDone, at now: Moment, into effects: inout [ReplicaEffect]) {
    guard let done = endSlice(slice, at: now, into: &effects) else { return }
    if case .failed(.storage(let error)) = done.result, error.isUnexplained {
      effects.append(.note(.upkeepFailed(task: "read a state file", cause: "\(error)")))
    }
    if done.id == control.reading?.job { return controlRead(done, at: now, into: &effects) }
    if let position = jobs.firstIndex(where: { $0.id == done.id }) {
      let job = jobs.remove(at: position)
      if let slot = slot(done.group) {
        // Damage of a file that was replaced meanwhile is no damage of the one in force.
        let isPast = done.id < groups[slot].firstJob
        let result = isPast ? .failed(.storage(.locked(holder: nil))) : done.result
        digestDone(slot, job.client, result, at: now, into: &effects)
      }
      return
    }
    if let slot = slot(done.group), groups[slot].scrub.job == done.id {
      return scrubbed(slot, done.result, at: now, into: &effects)
    }
    if let slot = slot(done.group), let reading = groups[slot].watches.finishReading(done.id) {
      return watchRead(slot, reading, done, at: now, into: &effects)
    }
    if let slot = slot(done.group), let check = groups[slot].repeats.take(done.id) {
      return repeatChecked(slot, check, done, at: now, into: &effects)
    }
    if let slot = slot(done.group), let completion = groups[slot].completions.take(done.id) {
      return completed(slot, completion, done, at: now, into: &effects)
    }
    guard let slot = slot(done.group), let read = groups[slot].reads.takeRunning(done.id) else { return }
    // Begun on a state file that was replaced meanwhile, perhaps because it was wrong. What it says counts for nothing, of
    // damage neither.
    guard done.id >= groups[slot].firstJob else {
      groups[slot].reads.retrying.append(read)
      return
    }
    switch done.result {
    case .failed(.storage(.corrupt(let what))):
      foundDamage(slot, "\(what)", at: now, into: &effects)
      refuse(slot, read.client, into: &effects)
    case .failed(let error):
      reply(slot, read.client, failure(error), into: &effects)
    case .value(let value, let revision):
      if case .outcome(let outcome) = value,
        let refusal = refusal(of: .see(outcome), in: groups[slot].keyspace, by: read.caller, into: &effects)
      {
        return reply(slot, read.client, refusal, into: &effects)
      }
      finish(slot, read, revision, at: now, into: &effects) { .read(ReadResult(value: value, staleness: $0)) }
    case .changes(let page, let revision):
      finish(slot, read, revision, at: now, into: &effects) { .changes(page, $0) }
    case .digest, .remembered, .completed, .unfinished:
      preconditionFailure("job \(done.id) was a query")
    }
  }

  /// The last look before the answer leaves: a process that was paused since the read began must not vouch for it.
  private mutating func finish(
    _ slot: Int, _ read: ReadTable.Pending, _ revision: Revision, at now: Moment, into effects: inout [ReplicaEffect],
    body: (Staleness?) -> ClientReply.Body
  ) {
    guard availability(slot).allows(.serve) else {
      refuse(slot, read.client, into: &effects)
      return
    }
    // The reader may still have had a file that another one, of an earlier state, has replaced.
    guard revision >= read.atLeast else {
      groups[slot].reads.retrying.append(read)
      return
    }
    // Whatever asks again below may do so at once, and again: it must not for ever.
    let isOverdue = now - read.arrived > configuration.readWaitMax
    switch read.request.consistency {
    case .linearizable:
      if read.byLease, !groups[slot].raft.leaseValid(at: now) {
        effects.append(.note(.leaseRanOut(groups[slot].group)))
        askAgain(slot, read, isOverdue, at: now, into: &effects)
        return
      }
      answer(slot, read.client, revision: revision, body(nil), into: &effects)
    case .stale(let maxAge, let notBefore):
      let staleness = staleness(of: read, at: now)
      // An answer as of an earlier revision carries that one; what must not be before is the state that gave it.
      let seen = read.isPinned ? groups[slot].revision : revision
      guard staleness.age <= maxAge, seen >= notBefore else {
        askAgain(slot, read, isOverdue, at: now, into: &effects)
        return
      }
      answer(slot, read.client, revision: revision, body(staleness), into: &effects)
    }
  }

  private mutating func askAgain(
    _ slot: Int, _ read: ReadTable.Pending, _ isOverdue: Bool, at now: Moment, into effects: inout [ReplicaEffect]
  ) {
    guard isOverdue else { return groups[slot].reads.queued.append(read) }
    reply(slot, read.client, overdue(slot, read, at: now), into: &effects)
  }

  func failure(_ error: ReadError) -> Failure {
    switch error {
    // The state's writer needed the room that the read held for long; another node may have more.
    case .storage(.locked):
      Failure(
        code: .unavailable, outcome: .notApplied, message: "node \(configuration.node) had to stop the read; try again")
    case .storage(let error):
      Failure(code: .internal, outcome: .notApplied, message: "node \(configuration.node) cannot read: \(error)")
    case .compacted(let oldest):
      Failure(
        code: .compacted, outcome: .notApplied,
        message: "that revision is compacted; the oldest that can be read is \(oldest)")
    case .futureRevision(let newest):
      Failure(
        code: .futureRevision, outcome: .notApplied, message: "that revision does not exist yet; the newest is \(newest)")
    }
  }

  /// Sends again what was told to ask again, and refuses what has waited too long.
  mutating func retryReads(_ slot: Int, at now: Moment, into effects: inout [ReplicaEffect]) {
    guard !groups[slot].reads.isIdle else { return }
    for read in groups[slot].reads.takeOverdue(at: now, limit: configuration.readWaitMax) {
      // The leader may be gone, whether or not this replica still believes in it.
      if let own = unconfirmed(slot, read, at: now) {
        run(slot, own, at: now, into: &effects)
        continue
      }
      reply(slot, read.client, overdue(slot, read, at: now), into: &effects)
    }
    guard groups[slot].reads.repetitionDue(after: questionPatience) <= now else { return }
    let retrying = groups[slot].reads.retrying
    groups[slot].reads.retrying = []
    ask(slot, retrying, at: now, into: &effects)
  }

  private func overdue(_ slot: Int, _ read: ReadTable.Pending, at now: Moment) -> Failure {
    guard read.mayBeStale else {
      return Failure(
        code: .unavailable, outcome: .notApplied,
        message: "no quorum: no leader confirmed the read within \(configuration.readWaitMax)")
    }
    return Failure(code: .tooStale, outcome: .notApplied, message: whyTooStale(slot, read, at: now))
  }
}

extension StorageError {
  /// Whether nothing else reports a read's error. Corruption takes a replica out of service, and a lock passes.
  fileprivate var isUnexplained: Bool {
    switch self {
    case .corrupt, .locked: false
    case .io, .full, .compacted, .unknownFormat: true
    }
  }
}
