import QuartetBase
import QuartetModel
import QuartetRaft
import QuartetRights
import QuartetWire

/// Paces each caller's costly transactions, and reports the slow ones.
extension Replicas {
  /// Returns nil if no window limits the command.
  func windowOwner(_ slot: Int, of command: Command, from client: ClientToken, by caller: Caller?) -> WriteWindows
    .Owner?
  {
    guard case .transaction(let transaction) = command.body else { return nil }
    let isWide: Bool = WriteWindows.isWide(transaction)
    guard isWide || !groups[slot].windows.isEmpty && transaction.returnsRows else { return nil }
    // Entries name their writer only from feature level 2 on.
    let name: String? = groups[slot].raft.featureLevel >= 2 ? caller?.writer.name : nil
    let owner = WriteWindows.Owner(requester: Requester(name: name, client), isWide: isWide)
    return groups[slot].windows.limits(owner) ? owner : nil
  }

  /// Makes the write wait if its window is full. Returns false if it may be proposed now.
  mutating func hold(
    _ slot: Int, _ write: WriteWindows.Write, of owner: WriteWindows.Owner, into effects: inout [ReplicaEffect]
  ) -> Bool {
    if groups[slot].windows.hasRoom(for: owner), groups[slot].completions.hasRoom(for: owner) { return false }
    if !groups[slot].windows.hold(write, of: owner) {
      reply(slot, write.client, failure(slot, .overloaded), into: &effects)
    }
    return true
  }

  /// Proposes the waiting writes that have room now, and refuses those that have waited too long or in vain.
  mutating func releaseWrites(_ slot: Int, at now: Moment, into effects: inout [ReplicaEffect]) {
    guard !groups[slot].windows.isEmpty else { return }
    groups[slot].windows.settle(applied: groups[slot].applied, next: nextIndex(slot), at: now)
    let leads: Bool = groups[slot].raft.role == .leader
    let refusal: Refusal = leads ? .overloaded : .notLeader(hint: groups[slot].raft.leader)
    for write in groups[slot].windows.takeWaiting(where: { !leads || now - $0.arrived > WriteWindows.patience }) {
      reply(slot, write.client, failure(slot, refusal), into: &effects)
    }
    let completions: CompletionTable = groups[slot].completions
    while let write = groups[slot].windows.takeNext(where: completions.hasRoom) {
      propose(
        write.client, groups[slot].keyspace, write.command, write.caller, hasWaited: true, at: now, into: &effects)
    }
  }

  /// Call it before the report's proposals are settled, which name the callers that have no certificate.
  mutating func noteCostlyEntries(
    _ slot: Int, _ report: ApplyReport, at now: Moment, into effects: inout [ReplicaEffect]
  ) {
    for entry in report.costly where groups[slot].raft.role == .leader {
      let client: ClientToken? = groups[slot].proposals.pending.first { $0.id == entry.id }?.client
      guard
        let requester = entry.writer.isEmpty ? client.map({ Requester.connection($0.connection) }) : .name(entry.writer)
      else { continue }
      let duration: Interval = now - groups[slot].applyBegan
      let isSlow: Bool = duration >= SlowRequest.durationOfEntry
      // The rest leaves half of the state thread's time to other callers, and lets slower followers keep up.
      let owner = WriteWindows.Owner(requester: requester, isWide: entry.isWide)
      groups[slot].windows.noteCostly(owner, rest: isSlow ? duration : nil, at: now)
      guard isSlow else { continue }
      let request = SlowRequest(
        requester: requester, group: report.group, kind: .transaction, keysVisited: entry.keysVisited,
        duration: duration,
        isFirstReport: true)
      effects.append(.note(.slowRequest(request)))
    }
  }
}
