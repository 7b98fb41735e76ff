import QuartetBase
import QuartetModel
import QuartetRaft
import QuartetRights
import QuartetWire

/// Watches are long polls. Only the leader holds them, because a follower applies its entries up to half a second late.
extension Replicas {
  mutating func watch(
    _ token: ClientToken, _ keyspace: String, _ asked: ChangeQuery, by caller: Caller?, at now: Moment,
    into effects: inout [ReplicaEffect]
  ) {
    guard let slot = serving(token, keyspace, into: &effects) else { return }
    if let refusal = inadmissible(asked.range, limit: 0) ?? watchRefusal(slot)
      ?? refusalOfWatcher(slot, by: caller, at: now)
    {
      return reply(slot, token, refusal, into: &effects)
    }
    var query = ChangeQuery(range: asked.range, after: asked.after)
    (query.skip, query.keysOnly, query.wantsPrevious) = (asked.skip, asked.keysOnly, asked.wantsPrevious)
    query.limit = asked.limit
    let poll = WatchTable.PendingLongPoll(
      client: token, caller: caller, arrived: now, due: now + min(asked.wait, WatchTable.waitMax), query: query)
    guard !groups[slot].watches.add(poll, applied: groups[slot].revision) else { return }
    let message =
      "too many watchers: a keyspace allows \(WatchTable.pollsMax) watchers on \(WatchTable.rangesMax) ranges; "
      + "watch one prefix instead of many keys"
    reply(slot, token, Failure(code: .memoryFull, outcome: .notApplied, message: message), into: &effects)
  }

  private func watchRefusal(_ slot: Int) -> Failure? {
    guard groups[slot].raft.role == .leader else { return failure(slot, .notLeader(hint: groups[slot].raft.leader)) }
    return whyNotServing(slot).map { Failure(code: .notServing, outcome: .notApplied, message: $0) }
  }

  /// Returns true if this replica can still serve watches. Otherwise it fails all pending polls and returns false.
  private mutating func checkCanServeWatches(_ slot: Int, into effects: inout [ReplicaEffect]) -> Bool {
    guard let refusal = watchRefusal(slot) else { return true }
    for poll in groups[slot].watches.takeAll() { reply(slot, poll.client, refusal, into: &effects) }
    return false
  }

  private func confirmedBasis(_ slot: Int, at now: Moment) -> Moment? {
    basis(slot, at: now) ?? groups[slot].reads.freshness.basis(applied: groups[slot].applied)
  }

  mutating func tendWatches(_ slot: Int, at now: Moment, into effects: inout [ReplicaEffect]) {
    guard checkCanServeWatches(slot, into: &effects) else { return }
    let basis = confirmedBasis(slot, at: now)
    while let query = groups[slot].watches.beginReading(job: nextJob, basis: basis, at: now) {
      effects.append(.read(ReadJob(id: nextJob, group: groups[slot].group, work: .changes(query))))
      nextJob += 1
    }
  }

  mutating func endWaits(_ slot: Int, at now: Moment, into effects: inout [ReplicaEffect]) {
    guard checkCanServeWatches(slot, into: &effects) else { return }
    let (basis, revision) = (confirmedBasis(slot, at: now), groups[slot].revision)
    for poll in groups[slot].watches.takeDue(at: now) {
      var page = ChangePage(through: poll.query.after, compacted: groups[slot].header.compacted)
      (page.skip, page.more) = (poll.query.skip, poll.query.after < revision)
      answer(slot, poll, page, basis: page.more || page.skip > 0 ? nil : basis, at: now, into: &effects)
    }
  }

  mutating func watchRead(
    _ slot: Int, _ reading: WatchTable.PendingChangeRead, _ done: ReadDone, at now: Moment,
    into effects: inout [ReplicaEffect]
  ) {
    // Discard the result if the state file was replaced after the read began.
    let result = done.id < groups[slot].firstJob ? .failed(.storage(.locked(holder: nil))) : done.result
    if case .failed(.storage(.corrupt(let what))) = result { foundDamage(slot, "\(what)", at: now, into: &effects) }
    let refusal = watchRefusal(slot)
    for poll in reading.polls {
      switch result {
      case .failed(let error): reply(slot, poll.client, refusal ?? failure(error), into: &effects)
      case .changes(let page, _):
        if let refusal {
          reply(slot, poll.client, refusal, into: &effects)
        } else {
          let isComplete = page.skip == 0 && page.through >= reading.revision
          answer(slot, poll, page, basis: isComplete ? reading.basis : nil, at: now, into: &effects)
        }
      case .value, .digest, .remembered, .completed, .unfinished:
        preconditionFailure("watch read job \(done.id) returned an unexpected kind of result")
      }
    }
  }

  private func answer(
    _ slot: Int, _ poll: WatchTable.PendingLongPoll, _ page: ChangePage, basis: Moment?, at now: Moment,
    into effects: inout [ReplicaEffect]
  ) {
    // Check permissions again, because a grant may have been withdrawn while the poll was waiting.
    let read = AccessRules.Act.read(.range(RangeQuery(range: poll.query.range)))
    if let refusal = refusal(of: read, in: groups[slot].keyspace, by: poll.caller, into: &effects) {
      return reply(slot, poll.client, refusal, into: &effects)
    }
    var page = page
    page.held = now - poll.arrived
    let body = ClientReply.Body.changes(page, basis.map { Staleness(age: now - $0) })
    answer(slot, poll.client, revision: groups[slot].revision, body, into: &effects)
  }
}
