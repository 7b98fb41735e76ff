import QuartetBase
import QuartetModel
import QuartetWire

/// Completes the answers that replicas leave open, and those of their retries.
extension Replicas {
  /// - Parameter header: that of a state whose history no deletion of compacted rows has touched yet.
  mutating func complete(
    _ slot: Int, _ plan: AnswerCompletion, for client: ClientToken, of requester: Requester, logTime: LogTime,
    knownBy header: StateHeader, at now: Moment, into effects: inout [ReplicaEffect]
  ) {
    if groups[slot].completions.join(client, at: plan.revision) { return }
    guard header.replacement(for: plan.oldestRevision) == nil else {
      return tell(slot, client, plan.withoutResult, revision: plan.revision, logTime: logTime, into: &effects)
    }
    let job = ReadJob(id: nextJob, group: groups[slot].group, work: .completion(plan))
    nextJob += 1
    groups[slot].completions.add(
      CompletionTable.Pending(job: job.id, requester: requester, plan: plan, logTime: logTime, clients: [client]))
    schedule(slot, job, for: requester, at: now, into: &effects)
  }

  mutating func completed(
    _ slot: Int, _ completion: CompletionTable.Pending, _ done: ReadDone, at now: Moment,
    into effects: inout [ReplicaEffect]
  ) {
    let isOfStateInForce: Bool = done.id >= groups[slot].firstJob
    if isOfStateInForce, case .failed(.storage(.corrupt(let what))) = done.result {
      foundDamage(slot, "\(what)", at: now, into: &effects)
    }
    let result: CommandResult? =
      switch done.result {
      case _ where !isOfStateInForce || !availability(slot).allows(.serve): nil
      case .completed(let result): result
      case .failed(.compacted): completion.plan.withoutResult
      default: nil
      }
    // The outcome `unknown` makes a client retry, and another node may be able to complete the answer.
    let failure = Failure(
      code: .unavailable, outcome: .unknown,
      message:
        "node \(configuration.node) could not read the transaction's result; send it again, or ask for its outcome")
    for client in completion.clients {
      if let result {
        tell(slot, client, result, revision: completion.plan.revision, logTime: completion.logTime, into: &effects)
      } else {
        reply(slot, client, failure, into: &effects)
      }
    }
    groups[slot].admission.noteRoom()
  }

  /// Tells the state thread how far it may delete compacted rows.
  ///
  /// The limit never passes the last compaction that this side has heard of. A later one may follow a transaction
  /// closely, and must not remove its history before the completion has even begun.
  mutating func keepHistory(_ slot: Int, into effects: inout [ReplicaEffect]) {
    let limit: Revision = min(groups[slot].header.compacted, groups[slot].completions.oldestRevision ?? Revision(.max))
    guard limit != groups[slot].completions.historyKeptAfter else { return }
    groups[slot].completions.historyKeptAfter = limit
    effects.append(.state(.keepHistory(groups[slot].group, after: limit)))
  }
}
