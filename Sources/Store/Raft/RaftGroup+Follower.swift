import QuartetBase

/// A follower's half of replication (TH 3.5).
extension RaftGroup {
  mutating func receive(heartbeat beat: Heartbeat, from sender: ReplicaID, into effects: inout Effects) {
    guard role != .leader, !isRejoining else { return }
    heardLeader(sender, round: beat.round, into: &effects)
    leaderQuorumAge = min(max(beat.quorumAge, .zero), Self.ageUnknown)
    isSuccessor = beat.isSuccessor
    // The leader tells no more than this replica acknowledged in this term, so it is here and verified (trap 13). When
    // it is not here, this store lost it, and what is here proves nothing until the next append.
    if beat.commit <= log.lastIndex { commit = max(commit, beat.commit) }
    answer(heartbeat: beat, from: sender, into: &effects)
  }

  /// Never waits for the disk: it says that the sender is heard, and promises nothing.
  func answer(heartbeat beat: Heartbeat, from sender: ReplicaID, into effects: inout Effects) {
    let reply = HeartbeatReply(
      round: beat.round, fsyncAge: fsyncAge, isSuspended: isSuspended, unapplied: commit - min(log.applied, commit))
    effects.sends.append(message(to: sender, .heartbeatReply(reply)))
  }

  mutating func receive(append request: AppendRequest, from sender: ReplicaID, into effects: inout Effects) {
    guard role != .leader, !isRejoining else { return }
    heardLeader(sender, round: request.round, into: &effects)
    let result = take(request, into: &effects)
    if case .hashDiffers(let index) = result { effects.notes.append(.hashDiffers(sender, at: index)) }
    reply(result, round: request.round, to: sender, into: &effects)
  }

  mutating func reply(
    _ result: AppendReply.Result, round: Round, to peer: ReplicaID, into effects: inout Effects
  ) {
    let reply = AppendReply(round: round, result: result, fsyncAge: fsyncAge)
    effects.sendsAfterPersist.append(message(to: peer, .appendReply(reply)))
  }

  private mutating func take(_ request: AppendRequest, into effects: inout Effects) -> AppendReply.Result {
    if let refusal = refusal(ofUncompared: request) { return refusal }
    let previous = request.previous
    // Below the commit index the logs agree by Leader Completeness (TH 3.6.3), and what is there may be compacted.
    if previous.index >= commit {
      guard log.term(at: previous.index) == previous.term else { return rejection(of: request).result }
      if let hash = log.hash(at: previous.index), hash != request.previousHash {
        return .hashDiffers(at: previous.index)
      }
    }
    for place in request.entries.indices {
      let entry = request.entries[place]
      if entry.index <= log.lastIndex {
        // Unknown here means below the log's start: committed, applied and cut.
        guard let term = log.term(at: entry.index) else { continue }
        if term == entry.term {
          if log.hash(at: entry.index) ?? entry.hash == entry.hash { continue }
          // Within one history that is damage. But old disk copies use the same terms as the cluster once did.
          if hasCommittedInEra { return .hashDiffers(at: entry.index) }
        }
        // Committed entries never conflict with a leader's (TH 3.6.3), so one of the two logs is damaged.
        if entry.index <= commit { return .hashDiffers(at: entry.index) }
      }
      if let hash = log.hash(at: entry.index - 1), hash != entry.header.previousHash {
        return .hashDiffers(at: entry.index - 1)
      }
      // Only on a conflict, never because a request ends early: it may be an old one (trap 14).
      if entry.index <= log.lastIndex {
        truncateLog(from: entry.index, previousHash: entry.header.previousHash, into: &effects)
      }
      for new in request.entries[place...] { appendToLog(new, into: &effects) }
      break
    }
    let verified = previous.index + UInt64(request.entries.count)
    commit = max(commit, min(request.commit, verified))
    return .matched(max(verified, commit))
  }

  /// Refuses `request` and says where the logs may agree, skipping whole terms (TH 3.5; trap 26).
  func rejection(of request: AppendRequest) -> AppendReply {
    let found = log.lastIndex(atMost: request.previous.term, upTo: request.previous.index)
    let index = max(found, min(commit, request.previous.index))
    let hint = EntryID(index: index, term: log.term(at: index) ?? .zero)
    return AppendReply(
      round: request.round, result: .rejected(previous: request.previous.index, hint: hint, last: log.lastIndex),
      fsyncAge: fsyncAge)
  }
}
