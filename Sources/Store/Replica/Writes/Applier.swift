import QuartetBase
import QuartetModel
import QuartetRaft

/// Runs committed entries through the model into a state store: one batch, all or nothing.
public enum Applier {
  /// Applies all of `batch`, or its first entries if it may end early. After an error nothing of it holds.
  public static func apply(_ batch: ApplyBatch, to store: some StateStore) throws(ApplyError) -> ApplyReport {
    try apply(batch, to: store, digestInterval: Limits.digestInterval)
  }

  static func apply(
    _ batch: ApplyBatch, to store: some StateStore, digestInterval: UInt64
  ) throws(ApplyError) -> ApplyReport {
    do throws(StorageError) {
      // Readers wait for a batch only while others are held.
      if !batch.isHeld { try store.commitHeld() }
      try store.begin()
    } catch { throw .storage(error) }
    do throws(ApplyError) {
      var report = ApplyReport(group: batch.group, header: store.header, results: [], digests: [])
      if batch.wantsKeys { report.changedKeys = [] }
      var run = Run(header: store.header, report: report, digestInterval: digestInterval, countedKeysMax: batch.countedKeysMax)
      let isHeld = try run.apply(batch, to: store)
      // Once the batch is held, a reader may use the store's tables.
      if run.looksAtLeases { run.report.firstLeaseEnd = .some(store.leases().map(\.head.expires).min()) }
      do throws(StorageError) { try isHeld ? store.hold(run.header) : store.commit(run.header) } catch {
        throw .storage(error)
      }
      run.report.header = run.header
      run.report.changedKeys?.sort()
      return run.report
    } catch {
      store.rollback()
      throw error
    }
  }

  private struct Run {
    var header: StateHeader
    var report: ApplyReport
    let digestInterval: UInt64
    let countedKeysMax: Int
    /// A leader begins with an entry that is no command. After that only a grant or an expiry tells it something new.
    var looksAtLeases = false
    var cost = 0

    /// Returns whether the batch is still to be held.
    mutating func apply(_ batch: ApplyBatch, to store: some StateStore) throws(ApplyError) -> Bool {
      var isHeld = batch.isHeld
      for entry in batch.entries {
        let logged = try command(in: entry)
        // Reads wait for a held batch, so a transaction that may be costly never runs in one.
        let mustCommit = batch.mayEndEarly && isHeld && logged?.transaction?.isWide == true
        if batch.mayEndEarly, entry.index != batch.entries[0].index, mustCommit || cost >= countedKeysMax {
          report.hasEndedEarly = true
          break
        }
        if mustCommit {
          do throws(StorageError) {
            try store.commit(header)
            try store.begin()
          } catch { throw .storage(error) }
          isHeld = false
        }
        try apply(entry, logged, to: store, wantsResult: batch.resultsFrom.map { entry.index >= $0 } ?? false)
      }
      return isHeld
    }

    /// Checks that the entry is the next and can be applied. Returns nil if it is no command.
    private func command(in entry: Entry) throws(ApplyError) -> LoggedCommand? {
      guard entry.index.rawValue == header.applied + 1, entry.header.previousHash == header.entryHash else {
        throw .brokenChain(entry.index)
      }
      guard entry.header.featureLevel <= Versions.featureLevel, entry.header.evaluationVersion <= Versions.evaluation
      else { throw .unknownCommand(entry.index) }
      guard entry.kind == .command else { return nil }
      do { return try LoggedCommand(entry.payload) } catch { throw .unknownCommand(entry.index) }
    }

    private mutating func apply(
      _ entry: Entry, _ logged: LoggedCommand?, to store: some StateStore, wantsResult: Bool
    ) throws(ApplyError) {
      let revision = Revision(entry.index.rawValue + header.base)
      header.applied = entry.index.rawValue
      header.appliedTerm = entry.term.rawValue
      header.logTime = max(header.logTime, entry.header.logTime)
      header.entryHash = entry.hash
      header.featureLevel = max(header.featureLevel, entry.header.featureLevel)
      let evaluation = try evaluated(entry, logged, revision: revision, store)
      if let evaluation {
        do throws(StorageError) { try store.apply(evaluation.effects, revision: revision) } catch { throw .storage(error) }
        header.absorb(evaluation.effects, revision: revision)
        report.changedKeys?.append(
          contentsOf: evaluation.effects.compactMap { effect in
            switch effect {
            case .put(_, let key, _, _, _, _, _), .delete(_, let key, _): key
            default: nil
            }
          })
      }
      if let logged, let evaluation { noteCost(of: entry, logged, evaluation, wantsResult: wantsResult) }
      header.chainHead = Chain.next(head: header.chainHead, entryHash: entry.hash, evaluation: evaluation)
      if wantsResult {
        // Also of entries that are no commands: whoever proposed something else for this index learns that it is gone.
        report.results.append(
          ApplyReport.Applied(
            id: entry.id, revision: evaluation?.revision ?? revision, logTime: evaluation?.logTime ?? header.logTime,
            result: evaluation?.result ?? .compacted))
      }
      if entry.index.rawValue % digestInterval == 0 {
        report.digests.append(
          ApplyReport.DigestAt(index: entry.index, chainHead: header.chainHead, setHash: header.setHash))
      }
    }

    private mutating func noteCost(of entry: Entry, _ logged: LoggedCommand, _ evaluation: Evaluation, wantsResult: Bool) {
      cost += evaluation.cost.total
      if evaluation.cost.total >= SlowRequest.costOfEntry {
        report.costly.append(
          ApplyReport.CostlyEntry(
            id: entry.id, writer: logged.writer.name, isWide: logged.transaction.map(WriteWindows.isWide) == true,
            keysVisited: evaluation.cost.keys))
      }
      guard wantsResult, case .appliedBefore(let revision, let succeeded) = evaluation.result,
        let plan = logged.transaction.flatMap({ AnswerCompletion(of: $0, succeeded: succeeded, at: revision) })
      else { return }
      report.open[entry.id] = ApplyReport.OpenAnswer(plan: plan, writer: logged.writer.name)
    }

    private mutating func evaluated(
      _ entry: Entry, _ logged: LoggedCommand?, revision: Revision, _ store: some StateStore
    ) throws(ApplyError) -> Evaluation? {
      switch entry.kind {
      case .noop:
        looksAtLeases = true
        report.holdingChanges.append(.all(store.sessionHeads().compactMapValues(Holdings.Held.init)))
        return nil
      case .configuration:
        header.configuration = entry.payload
        header.configurationIndex = entry.index.rawValue
        return nil
      case .command:
        guard let logged else { throw .unknownCommand(entry.index) }
        if let transaction = logged.transaction, transaction.usesLeases {
          guard header.featureLevel >= 2 else { throw .unknownCommand(entry.index) }
          switch transaction.leaseStep {
          case .grant, .expire: looksAtLeases = true
          default: break
          }
        }
        var context = EvaluationContext(revision: revision, logTime: header.logTime, header: header)
        context.encodedBody = logged.body
        context.countedKeysMax = countedKeysMax
        context.uncountedLeases = UInt64(logged.uncountedLeases)
        if header.featureLevel >= 2 { context.stamp = Stamp(time: entry.header.wallTime, writer: logged.writer) }
        do throws(StorageError) {
          let evaluation = try evaluate(logged.command, in: context, view: store)
          report.noteHoldings(in: evaluation.effects, of: logged.writer.name)
          return evaluation
        } catch { throw .storage(error) }
      }
    }
  }
}

extension LoggedCommand {
  fileprivate var transaction: Transaction? { if case .transaction(let transaction) = command.body { transaction } else { nil } }
}
