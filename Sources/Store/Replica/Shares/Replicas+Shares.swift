import QuartetBase
import QuartetModel
import QuartetRaft
import QuartetRights
import QuartetWire

/// Quota enforcement. The leader checks a caller's quota before it appends a write to the Raft log. Applying an entry
/// never depends on a quota.
extension Replicas {
  /// The last 1 % of a keyspace's capacity for sessions and idempotency keys is reserved for administrators.
  private static let sessionsOfOthersMax: Int = Limits.sessionsMax / 100 * 99
  private static let rememberedOfOthersMax: UInt64 = UInt64(Limits.rememberedRequestsMax / 100 * 99)
  /// Once a keyspace holds this many idempotency keys, each caller gets only 1 % of its usual quota for them. A node
  /// does not know who owns the keys stored before it started, so it undercounts each caller's usage, and the usual
  /// quotas might let the keyspace fill up.
  private static let crowdedMemory: UInt64 = UInt64(Limits.rememberedRequestsMax / 5 * 4)

  /// Checks a write against the caller's quota. If this returns false, the write must not be proposed, and a reply has
  /// been sent or scheduled.
  mutating func admitByShare(
    _ slot: Int, _ token: ClientToken, _ command: Command, bytes: Int, by caller: Caller, at now: Moment,
    into effects: inout [ReplicaEffect]
  ) -> Bool {
    let share = control.access.share(of: caller)
    let (cost, rate) = (Spending.cost(of: command, bytes: bytes), share.amounts[.bytes])
    let isUsedUp = share.isBounded && groups[slot].spending[share.name]?.isUsedUp(at: now) == true
    if isUsedUp, control.access.hasOwnConnection(caller) {
      effects.append(.slowDown(connection: token.connection, by: Spending.time(for: cost, atRate: rate)))
    }

    let shortage: QuotaRefusal?
    if isUsedUp, !bypassesRateLimit(slot, command, by: caller, share, at: now) {
      shortage = .share(.bytes, rate)
    } else {
      // Charge the quota before the checks below, so that refused requests are rate-limited too.
      groups[slot].spending[share.name, default: Spending()].spend(cost, atRate: rate, at: now)
      shortage =
        idempotencyKeyShortage(slot, command, share) ?? reserveSessionOrLease(slot, for: command, share, at: now)
    }
    guard let shortage else {
      let index = nextIndex(slot)
      groups[slot].spending[share.name, default: Spending()].noteProposal(costing: cost, atRate: rate, as: index)
      return true
    }

    let check = RepeatChecks.PendingRetryCheck(
      client: token, name: share.name, resource: shortage.exceededResource, bodyChecksum: command.bodyChecksum,
      wideTransaction: command.wideTransaction, refusal: shortage.failure(of: share.name, in: groups[slot].keyspace))
    if let names = idsOfEarlierAttempt(slot, command.envelope, by: caller), groups[slot].repeats.add(check, as: nextJob)
    {
      effects.append(.read(ReadJob(id: nextJob, group: groups[slot].group, work: .remembered(names))))
      nextJob += 1
    } else {
      refuse(slot, check, at: now, into: &effects)
    }
    return false
  }

  /// Whether the command may bypass the rate limit. It must renew or end the caller's own session or lease, and must
  /// not repeat a command that has just bypassed it.
  private mutating func bypassesRateLimit(
    _ slot: Int, _ command: Command, by caller: Caller, _ share: Share, at now: Moment
  ) -> Bool {
    guard let upkeep = command.upkeep, let held = groups[slot].holdings.held[upkeep.id],
      held.owner == (held.resource == .leases ? caller.writer.name : caller.writer.sender)
    else { return false }
    return groups[slot].spending[share.name, default: Spending()].allowBypass(upkeep, at: now)
  }

  private func idempotencyKeyShortage(_ slot: Int, _ command: Command, _ share: Share) -> QuotaRefusal? {
    guard share.isBounded, command.envelope.keepFor > Holdings.briefMemory else { return nil }
    let all = groups[slot].header.remembered
    guard all < Self.rememberedOfOthersMax else { return .keyspace(.remembered) }
    let allowed = all < Self.crowdedMemory ? share.amounts[.remembered] : max(share.amounts[.remembered] / 100, 1)
    let held = groups[slot].holdings.count(of: .remembered, heldBy: share.name)
    return held < allowed ? nil : .share(.remembered, allowed)
  }

  /// Reserves quota for the session or lease that the command opens, if any. Returns the limit that prevents this, or
  /// nil.
  private mutating func reserveSessionOrLease(_ slot: Int, for command: Command, _ share: Share, at now: Moment)
    -> QuotaRefusal?
  {
    guard let resource = command.body.openedResource else { return nil }
    let isAtShare = groups[slot].holdings.count(of: resource, heldBy: share.name) >= share.amounts[resource]
    if isAtShare {
      // Evict the caller's least recently used idle session, so that sessions left by crashed clients do not lock out
      // running ones.
      guard resource == .sessions, let idle = groups[slot].holdings.longestIdleSession(of: share.name, at: now) else {
        return .share(resource, share.amounts[resource])
      }
      endSession(slot, idle)
    } else if resource == .sessions, !makeRoomForSession(slot, share, at: now) {
      return .keyspace(.sessions)
    }
    groups[slot].holdings.noteOpening(of: resource, by: share.name, at: nextIndex(slot))
    return nil
  }

  private mutating func makeRoomForSession(_ slot: Int, _ share: Share, at now: Moment) -> Bool {
    let counted =
      Int(groups[slot].header.sessions) + groups[slot].holdings.proposedGrowth - groups[slot].uncountedLeases
    guard !control.access.lacksGrants, counted >= (share.isBounded ? Self.sessionsOfOthersMax : Limits.sessionsMax)
    else {
      return true
    }
    let idlest =
      share.isBounded
      ? groups[slot].holdings.longestIdleSession(of: nil, at: now)
      : groups[slot].holdings.openSessions { _ in true }.first
    guard let idlest else { return false }
    endSession(slot, idlest)
    return true
  }

  // MARK: Retries

  /// Returns the request id and session sequence number under which an earlier attempt may have been applied, or nil if
  /// the write cannot be a retry.
  private func idsOfEarlierAttempt(_ slot: Int, _ envelope: Envelope, by caller: Caller) -> Envelope? {
    var names = Envelope(request: envelope.request)
    if let session = groups[slot].holdings.held[envelope.session], session.owner == caller.writer.sender,
      envelope.sequence <= session.highestSequence
    {
      (names.session, names.sequence) = (envelope.session, envelope.sequence)
    }
    return names.session == 0 && names.request.isZero ? nil : names
  }

  mutating func repeatChecked(
    _ slot: Int, _ check: RepeatChecks.PendingRetryCheck, _ done: ReadDone, at now: Moment,
    into effects: inout [ReplicaEffect]
  ) {
    // Do not trust the stored result if the state file has since been replaced, or the replica has stopped serving.
    guard done.id >= groups[slot].firstJob, availability(slot).allows(.serve),
      case .remembered(let earlier?) = done.result,
      earlier.body == check.bodyChecksum, let result = try? earlier.answer()
    else { return refuse(slot, check, at: now, into: &effects) }
    if case .appliedBefore(let revision, let succeeded) = result,
      let plan = check.wideTransaction.flatMap({ AnswerCompletion(of: $0, succeeded: succeeded, at: revision) })
    {
      let requester = Requester.name(check.name)
      guard groups[slot].completions.hasRoom(for: requester) else {
        return refuse(slot, check, at: now, into: &effects)
      }
      return complete(
        slot, plan, for: check.client, of: requester, logTime: earlier.logTime, knownBy: groups[slot].header, at: now,
        into: &effects)
    }
    tell(slot, check.client, result, revision: earlier.revision, logTime: earlier.logTime, into: &effects)
  }

  private mutating func refuse(
    _ slot: Int, _ check: RepeatChecks.PendingRetryCheck, at now: Moment, into effects: inout [ReplicaEffect]
  ) {
    groups[slot].spending[check.name, default: Spending()].noteRefusal(for: check.resource, at: now)
    reply(slot, check.client, check.refusal, into: &effects)
  }

  // MARK: Watchers

  mutating func refusalOfWatcher(_ slot: Int, by caller: Caller?, at now: Moment) -> Failure? {
    guard let caller else { return nil }
    let share = control.access.share(of: caller)
    guard groups[slot].watches.counts[share.name, default: 0] >= share.amounts[.watchers] else { return nil }
    groups[slot].spending[share.name, default: Spending()].noteRefusal(for: .watchers, at: now)
    return QuotaRefusal.share(.watchers, share.amounts[.watchers]).failure(of: share.name, in: groups[slot].keyspace)
  }
}

/// The limit that causes a request to be refused.
private enum QuotaRefusal {
  /// The caller has used up its quota, whose size is given.
  case share(SharedResource, Int)
  /// The keyspace is full, apart from the reserve for administrators.
  case keyspace(SharedResource)

  var exceededResource: SharedResource? {
    if case .share(let resource, _) = self { resource } else { nil }
  }

  func failure(of name: String, in keyspace: String) -> Failure {
    let reason =
      switch self {
      case .share(let resource, let amount):
        "\(name) exceeded its quota of \(resource.title) in '\(keyspace)' (\(resource.text(of: amount)))"
      case .keyspace(let resource): "'\(keyspace)' has no room for more \(resource.title)"
      }
    return Failure(
      code: exceededResource == .bytes ? .overRate : .overloaded, outcome: .notApplied,
      message: "\(reason): try again later. 'quartet cluster callers' shows each caller's usage")
  }
}

extension CommandBody {
  var openedResource: SharedResource? {
    if case .openSession = self { return .sessions }
    guard case .transaction(let transaction) = self, case .grant? = transaction.leaseStep else { return nil }
    return .leases
  }
}

extension Command {
  fileprivate var wideTransaction: Transaction? {
    if case .transaction(let transaction) = body, transaction.isWide { transaction.withoutValues } else { nil }
  }

  fileprivate var upkeep: Spending.RenewalOrClose? {
    if case .closeSession = body { return Spending.RenewalOrClose(id: envelope.session, ends: true) }
    guard case .transaction(let transaction) = body else { return nil }
    switch transaction.leaseStep {
    case .renew(let id): return Spending.RenewalOrClose(id: id.rawValue, ends: false)
    case .revoke(let id): return Spending.RenewalOrClose(id: id.rawValue, ends: true)
    case .grant, .inspect, .list, .expire, nil: return nil
    }
  }
}
