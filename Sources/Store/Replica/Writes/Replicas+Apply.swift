import QuartetBase
import QuartetModel
import QuartetRaft
import QuartetWire

extension Replicas {
  /// Gives the state thread everything that gathered while it was busy, or while nobody waited for it.
  mutating func applyMore(_ slot: Int, at now: Moment, into effects: inout [ReplicaEffect]) {
    // A revocation, or a grant that is taken back, must count at once.
    let (rest, countMax) = (slot == control.slot ? .zero : configuration.followerRest, configuration.followerRestEntries)
    let mayApply = availability(slot).allows(.apply)
    switch groups[slot].takeApplicable(if: mayApply, restingFor: rest, countMax: countMax, at: now) {
    case .nothing: break
    case .load(let load): effects.append(.load(groups[slot].group, load))
    case .apply(let entries): apply(slot, entries, at: now, into: &effects)
    }
  }

  private mutating func apply(_ slot: Int, _ entries: [Entry], at now: Moment, into effects: inout [ReplicaEffect]) {
    groups[slot].isApplying = true
    groups[slot].applyBegan = now
    // A write is charged its real work even if its caller has gone.
    let (awaited, charged) = (groups[slot].proposals.first, groups[slot].admission.firstIndex)
    var batch = ApplyBatch(group: groups[slot].group, entries: entries, resultsFrom: awaited.map { min($0, charged ?? $0) } ?? charged)
    batch.wantsKeys = groups[slot].watches.isInUse
    batch.isHeld = groups[slot].commits.holds(entries, at: now)
    batch.mayEndEarly = true
    batch.countedKeysMax = configuration.countedKeysMax
    effects.append(.state(.apply(batch)))
  }

  mutating func loaded(
    _ group: GroupID, _ load: LogLoad, _ entries: [Entry]?, at now: Moment, into effects: inout [ReplicaEffect]
  ) {
    guard let slot = slot(group) else { return }
    guard load == groups[slot].loadingToApply else {
      step(slot, entries.map { .loaded(load, $0) } ?? .loadCompacted(load), at: now, into: &effects)
      return
    }
    groups[slot].loadingToApply = nil
    // While the disk was read the replica may have left service, or adopted a snapshot.
    guard availability(slot).allows(.apply), groups[slot].applied + 1 == load.from, !groups[slot].isApplying
    else { return }
    guard let entries, entries.first?.index == load.from else {
      leaveService(
        slot, "entry \(load.from), which is committed, is not in its log", condemning: false, at: now, into: &effects)
      return
    }
    apply(slot, entries, at: now, into: &effects)
  }

  /// Entries of this node's log are not what was written. They are committed, or they would be in memory; a snapshot that
  /// holds them takes their place. Until then the replica makes no promise for them.
  mutating func logDamaged(
    _ group: GroupID, _ load: LogLoad, at now: Moment, into effects: inout [ReplicaEffect]
  ) {
    guard let slot = slot(group) else { return }
    if load == groups[slot].loadingToApply { groups[slot].loadingToApply = nil }
    // A snapshot may have replaced them meanwhile.
    guard load.through >= groups[slot].raft.firstIndex else { return }
    leaveService(
      slot, "its log is corrupt between entries \(load.from) and \(load.through)", .snapshot(floor: load.through),
      condemning: false, at: now, into: &effects)
  }

  mutating func stateDone(_ done: StateDone, at now: Moment, into effects: inout [ReplicaEffect]) {
    switch done {
    case .applied(let report): applied(report, at: now, into: &effects)
    case .durable(let group, let index):
      guard let slot = slot(group) else { return }
      groups[slot].isCheckpointing = false
      groups[slot].stateDurable = max(groups[slot].stateDurable, index)
    case .failed(let group, let error): stateFailed(group, error, at: now, into: &effects)
    case .adoptionFailed(let group, let error):
      // Another file must follow it. What fails of the old one meanwhile says nothing of this one: to forget it then would
      // leave the old log in memory and the new one on disk.
      if let slot = slot(group), groups[slot].receiving?.phase == .adopting {
        groups[slot].receiving = nil
        groups[slot].rebuilds.spoilt(at: now)
      }
      stateFailed(group, error, at: now, into: &effects)
    case .exported(let group, let snapshot): exported(group, snapshot, at: now, into: &effects)
    case .exportFailed(let group, let error): exportFailed(group, error, at: now, into: &effects)
    case .chunkRead(let group, let transfer, let offset, let bytes):
      chunkRead(group, transfer, offset, bytes, into: &effects)
    case .chunkWritten(let group, let transfer, let end):
      chunkWritten(group, transfer, end, at: now, into: &effects)
    case .verified(let group, let transfer, let failure):
      verified(group, transfer, failure: failure, at: now, into: &effects)
    case .adopted(let group, let header): adopted(group, header, at: now, into: &effects)
    case .aside(let done): asideDone(done, at: now, into: &effects)
    case .upkeepFailed(let task, let error):
      // Missing files have their own report, which says what to do.
      if !error.isMissing { effects.append(.note(.upkeepFailed(task: task, cause: "\(error)"))) }
    }
  }

  private mutating func stateFailed(
    _ group: GroupID, _ error: ApplyError, at now: Moment, into effects: inout [ReplicaEffect]
  ) {
    guard let slot = slot(group) else { return }
    groups[slot].isApplying = false
    switch error {
    case .storage(.corrupt(let what)): foundDamage(slot, "\(what)", at: now, into: &effects)
    case .storage(let error):
      let advice = error.isMissing ? "see 'Data files are missing' in RECOVERY.md before you restart" : "start the node again"
      leaveService(
        slot, "its state file failed: \(error); \(advice)", .none, condemning: false, isLogWhole: true, at: now,
        into: &effects)
    case .unknownCommand(let index):
      leaveService(
        slot, "entry \(index) was written by a newer program; install the newer version on this node", .none,
        condemning: false, isLogWhole: true, at: now, into: &effects)
    case .brokenChain(let index):
      leaveService(
        slot, "entry \(index) does not follow the last applied entry: log and state file differ", at: now, into: &effects)
    }
    updateSuspension(slot, at: now, into: &effects)
  }

  private mutating func applied(_ report: ApplyReport, at now: Moment, into effects: inout [ReplicaEffect]) {
    guard let slot = slot(report.group) else { return }
    groups[slot].isApplying = false
    let before = groups[slot].header
    groups[slot].header = report.header
    // The entries that were left do not wait for more to gather.
    if report.hasEndedEarly { groups[slot].gatheredBytes = HostedGroup.batchBytes }
    // A replica that applies entries needs no snapshot.
    if groups[slot].snapshotFailure?.receivers.isEmpty == true { groups[slot].snapshotFailure = nil }
    settleCharges(slot, report, at: now, into: &effects)
    groups[slot].watches.applied(from: before.revision, through: groups[slot].revision, changing: report.changedKeys)
    groups[slot].leaseTimer.applied(report, at: now)
    groups[slot].holdings.applied(report, at: now)
    if report.firstLeaseEnd != nil { expireLeases(slot, at: now) }
    groups[slot].raft.markApplied(min(groups[slot].applied, groups[slot].applicable))
    let settled = groups[slot].proposals.settle(through: groups[slot].applied, results: report.results)
    for (client, fate) in settled {
      if !report.open.isEmpty, case .applied(let applied) = fate, let open = report.open[applied.id] {
        complete(
          slot, open.plan, for: client, of: Requester(name: open.writer, client), logTime: applied.logTime, knownBy: before,
          at: now, into: &effects)
      } else {
        settle(slot, client, fate, into: &effects)
      }
    }
    runReady(slot, at: now, into: &effects)
    guard !report.digests.isEmpty, nodeAvailability.allows(.communicate), groups[slot].raft.hasCommittedInEra else { return }
    for digest in report.digests {
      groups[slot].digests.record(
        digest.index, from: groups[slot].replica, chain: digest.chainHead, set: digest.setHash)
    }
    let reports = report.digests.map {
      DigestReport(group: report.group, index: $0.index, chainHead: $0.chainHead, setHash: $0.setHash)
    }
    for member in groups[slot].raft.configuration.members where member.replica != groups[slot].replica {
      effects.append(.send(member.node, .digests(reports)))
    }
    judgeDigests(slot, at: now, into: &effects)
  }

  mutating func settle(
    _ slot: Int, _ client: ClientToken, _ fate: ProposalTable.Fate, into effects: inout [ReplicaEffect]
  ) {
    if groups[slot].raft.role != .leader {
      if case .applied = fate { effects.append(.note(.fateTold(groups[slot].group, wasApplied: true))) }
      if case .replaced = fate { effects.append(.note(.fateTold(groups[slot].group, wasApplied: false))) }
    }
    switch fate {
    case .applied(let applied):
      tell(slot, client, applied.result, revision: applied.revision, logTime: applied.logTime, into: &effects)
    case .replaced:
      reply(
        slot, client,
        Failure(
          code: .unavailable, outcome: .notApplied,
          message: "leadership changed before the write was committed; it was not applied",
          leader: groups[slot].raft.leader.flatMap { node(slot, $0)?.name } ?? ""),
        into: &effects)
    case .unseen:
      reply(
        slot, client,
        Failure(
          code: .unavailable, outcome: .unknown,
          message: "this node caught up by snapshot and cannot tell whether the write was applied; ask for its outcome"),
        into: &effects)
    case .untold:
      reply(
        slot, client,
        Failure(
          code: .unavailable, outcome: .unknown,
          message: "this node was removed from the keyspace before the write was committed; ask another node for its outcome"),
        into: &effects)
    }
  }

  /// Answers a write with the result that it had at `revision`.
  func tell(
    _ slot: Int, _ client: ClientToken, _ result: CommandResult, revision: Revision, logTime: LogTime,
    into effects: inout [ReplicaEffect]
  ) {
    let body: ClientReply.Body =
      switch result {
      case .refused(.requestReused) where revision.rawValue <= groups[slot].header.base: .failed(.undone(at: revision))
      case .refused(let refusal): .failed(failure(refusal))
      default: .applied(result: result.bytes, logTime: logTime)
      }
    answer(slot, client, revision: revision, body, into: &effects)
  }

  /// The log may tell what became of a write long before it is applied: a disk that hangs makes nothing durable and
  /// applies nothing. What was replaced is answered at once. What was committed is not: only its evaluation tells the
  /// result, and a client that is in a session has it from the new leader, under the same name.
  mutating func tellReplaced(_ slot: Int, into effects: inout [ReplicaEffect]) {
    guard groups[slot].proposals.count > 0, groups[slot].raft.role != .leader,
      groups[slot].raft.commit > groups[slot].applied
    else { return }
    let raft = groups[slot].raft
    for client in groups[slot].proposals.takeReplaced(through: raft.commit, term: { raft.term(at: $0) }) {
      settle(slot, client, .replaced, into: &effects)
    }
  }

  private func failure(_ refusal: CommandRefusal) -> Failure {
    let (code, message): (FailureCode, String) =
      switch refusal {
      case .unknownSession:
        (.unknownSession, "the session has expired or was never opened here; open another one")
      case .acknowledgedBefore: (.acknowledgedBefore, "the client has already acknowledged this request, so its outcome is no longer stored")
      case .sessionWindowFull:
        (.memoryFull, "more than \(Limits.sessionWindowMax) requests of the session are unacknowledged")
      case .tooManySessions: (.memoryFull, "the keyspace has too many sessions and leases (new sessions are refused at a total of \(Limits.sessionsMax), new leases at \(Limits.sessionsMax / 2)); 'quartet cluster callers' shows who holds them")
      case .requestReused: (.requestReused, "the request id was used before for a different request")
      case .requestMemoryFull: (.memoryFull, "the keyspace cannot store more request ids; some must expire first")
      case .compacted(let oldest): (.compacted, "that revision is compacted; the oldest that can be read is \(oldest)")
      case .futureRevision(let newest): (.futureRevision, "that revision does not exist yet; the newest is \(newest)")
      case .tooManyKeys:
        (.tooLarge, "too many keys: the limit is \(Limits.rangeDeleteKeysMax) for a range delete and \(LeaseState.keysMax) for a lease")
      case .resultTooLarge: (.tooLarge, "the transaction's result is larger than \(Limits.rangeBytesMax) bytes")
      }
    return Failure(code: code, outcome: refusal.outcome, message: message)
  }
}

extension Failure {
  /// The answer to a request that is remembered from before the restore, as `Remembered.undone`.
  fileprivate static func undone(at revision: Revision) -> Failure {
    Failure(
      code: .undone, outcome: .notApplied,
      message: "the request was applied at revision \(revision), but a restore has undone it. It will not run again: "
        + "check what effects it had before you send it under a new id")
  }
}
