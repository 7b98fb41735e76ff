import QuartetBase
import QuartetModel
import QuartetRaft

/// Runs committed entries through the model into a state store: one batch, all or nothing.
public enum Applier {
  /// Applies all of `batch`, or its first entries if it may end early. After an error nothing of it holds.
  public static func apply(_ batch: ApplyBatch, to store: any StateStore) throws(ApplyError) -> ApplyReport {
    try apply(batch, to: store, digestInterval: Limits.digestInterval)
  }

  static func apply(
    _ batch: ApplyBatch, to store: any StateStore, digestInterval: UInt64
  ) throws(ApplyError) -> ApplyReport {
    do throws(StorageError) {
      // Readers wait for a batch only while others are held.
      if !batch.isHeld { try store.commitHeld() }
      try store.begin()
    } catch { throw .storage(error) }
    do throws(ApplyError) {
      var run = Run(batch, on: store, digestInterval: digestInterval)
      let isHeld = try run.apply(batch)
      // Once the batch is held, a reader may use the store's tables.
      if run.looksAtLeases { run.report.firstLeaseEnd = .some(store.leases().map(\.head.expires).min()) }
      do throws(StorageError) { try isHeld ? store.hold(run.context.header) : store.commit(run.context.header) } catch {
        throw .storage(error)
      }
      run.report.header = run.context.header
      run.report.changedKeys?.sort()
      return run.report
    } catch {
      store.rollback()
      throw error
    }
  }

  private struct Run {
    private let store: any StateStore
    private let digestInterval: UInt64
    private let resultsFrom: LogIndex
    /// It is changed in place for each entry, and holds the header as of that entry.
    var context: EvaluationContext
    private var evaluator: Evaluator
    private var lastWriter = ProvenWriter()
    private var cost = 0
    var report: ApplyReport
    /// A leader begins with an entry that is no command. After that only a grant or an expiry tells it something new.
    private(set) var looksAtLeases = false

    init(_ batch: ApplyBatch, on store: any StateStore, digestInterval: UInt64) {
      self.store = store
      self.digestInterval = digestInterval
      resultsFrom = batch.resultsFrom ?? LogIndex(.max)
      context = EvaluationContext(revision: .zero, logTime: .zero, header: store.header)
      context.countedKeysMax = batch.countedKeysMax
      evaluator = Evaluator(view: store)
      report = ApplyReport(group: batch.group, header: store.header, results: [], digests: [])
      if batch.wantsKeys { report.changedKeys = [] }
      if batch.resultsFrom != nil { report.results.reserveCapacity(batch.entries.count) }
    }

    /// Returns whether the batch is still to be held.
    mutating func apply(_ batch: ApplyBatch) throws(ApplyError) -> Bool {
      var isHeld = batch.isHeld
      for (place, entry) in batch.entries.enumerated() {
        try requireApplicable(entry)
        // The first entries are answered only when the batch ends. Plain writes never end one, as they gain from its size.
        let isLong = report.work - place * 2 * UnappliedWork.plainWrite >= Limits.transactionBytesMax
        report.hasEndedEarly = batch.mayEndEarly && place > 0 && (isLong || cost >= context.countedKeysMax)
        if report.hasEndedEarly { break }
        guard entry.kind == .command else {
          applyWithoutCommand(entry)
          continue
        }
        let logged: LoggedCommand
        do { logged = try LoggedCommand(entry.payload, likelyWriter: lastWriter) } catch {
          throw .unknownCommand(entry.index)
        }
        // Reads wait for a held batch, so a transaction that may be costly never runs in one.
        if batch.mayEndEarly, isHeld, case .transaction(let transaction) = logged.command.body, transaction.isWide {
          report.hasEndedEarly = place > 0
          if report.hasEndedEarly { break }
          do throws(StorageError) {
            try store.commit(context.header)
            try store.begin()
          } catch { throw .storage(error) }
          isHeld = false
        }
        try apply(entry, logged)
      }
      return isHeld
    }

    /// Checks that the entry is the next, and that this program knows its rules.
    private mutating func requireApplicable(_ entry: Entry) throws(ApplyError) {
      guard entry.index.rawValue == context.header.applied + 1, entry.header.previousHash == context.header.entryHash
      else { throw .brokenChain(entry.index) }
      guard entry.header.featureLevel <= Versions.featureLevel, entry.header.evaluationVersion <= Versions.evaluation
      else { throw .unknownCommand(entry.index) }
    }

    private mutating func advance(to entry: Entry) {
      context.header.applied = entry.index.rawValue
      context.header.appliedTerm = entry.term.rawValue
      context.header.logTime = max(context.header.logTime, entry.header.logTime)
      context.header.entryHash = entry.hash
      context.header.featureLevel = max(context.header.featureLevel, entry.header.featureLevel)
      context.revision = Revision(entry.index.rawValue + context.header.base)
      context.logTime = context.header.logTime
    }

    private mutating func applyWithoutCommand(_ entry: Entry) {
      advance(to: entry)
      if entry.kind == .configuration {
        context.header.configuration = entry.payload
        context.header.configurationIndex = entry.index.rawValue
      } else {
        looksAtLeases = true
        report.holdingChanges.append(.all(store.sessionHeads().compactMapValues(Holdings.Held.init)))
      }
      // This entry needs a result too, so that a client whose command it replaced is told that it was not applied.
      if entry.index >= resultsFrom {
        report.results.append(
          ApplyReport.Applied(id: entry.id, revision: context.revision, logTime: context.logTime, result: .compacted))
      }
      finish(entry, chainHead: Chain.next(head: context.header.chainHead, entryHash: entry.hash, evaluation: nil))
    }

    private mutating func apply(_ entry: Entry, _ logged: LoggedCommand) throws(ApplyError) {
      advance(to: entry)
      if case .transaction(let transaction) = logged.command.body, transaction.usesLeases {
        guard context.header.featureLevel >= 2 else { throw .unknownCommand(entry.index) }
        switch transaction.leaseStep {
        case .grant, .expire: looksAtLeases = true
        default: break
        }
      }
      lastWriter = logged.writer
      context.encodedBody = logged.body
      context.uncountedLeases = UInt64(logged.uncountedLeases)
      if context.header.featureLevel >= 2 { context.stamp = Stamp(time: entry.header.wallTime, writer: logged.writer) }
      do throws(StorageError) {
        try evaluator.evaluate(logged.command, in: context)
        try store.apply(evaluator.evaluation.effects, revision: context.revision)
      } catch { throw .storage(error) }
      context.header.absorb(evaluator.evaluation.effects, revision: context.revision)
      // Fetching 256 bytes counts as much as visiting a key.
      cost += evaluator.evaluation.cost.keys + evaluator.evaluation.cost.bytes / 256
      report.work += entry.payload.count + evaluator.evaluation.cost.work
      report.note(evaluator.evaluation, of: logged, as: entry.id, wantsResult: entry.index >= resultsFrom)
      finish(entry, chainHead: evaluator.chainHead(after: context.header.chainHead, entryHash: entry.hash))
    }

    private mutating func finish(_ entry: Entry, chainHead: Digest) {
      context.header.chainHead = chainHead
      guard entry.index.rawValue % digestInterval == 0 else { return }
      report.digests.append(ApplyReport.DigestAt(index: entry.index, chainHead: chainHead, setHash: context.header.setHash))
    }
  }
}

extension ApplyReport {
  /// Adds what the reactor must know of one command.
  fileprivate mutating func note(_ evaluation: Evaluation, of logged: LoggedCommand, as id: EntryID, wantsResult: Bool) {
    noteHoldings(in: evaluation.effects, of: logged.writer.name)
    if changedKeys != nil {
      for effect in evaluation.effects {
        switch effect {
        case .put(_, let key, _, _, _, _, _), .delete(_, let key, _): changedKeys?.append(key)
        default: break
        }
      }
    }
    guard wantsResult else { return }
    var applied = Applied(id: id, revision: evaluation.revision, logTime: evaluation.logTime, result: evaluation.result)
    applied.cost = evaluation.cost
    results.append(applied)
    guard case .appliedBefore(let revision, let succeeded) = evaluation.result,
      let plan = logged.transaction.flatMap({ AnswerCompletion(of: $0, succeeded: succeeded, at: revision) })
    else { return }
    open[id] = OpenAnswer(plan: plan, writer: logged.writer.name)
  }
}

extension LoggedCommand {
  fileprivate var transaction: Transaction? { if case .transaction(let transaction) = command.body { transaction } else { nil } }
}
