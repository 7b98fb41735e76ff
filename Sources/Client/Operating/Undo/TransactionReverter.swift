package import QuartetBase
package import QuartetClient
package import QuartetModel

/// Reverts selected transactions of one keyspace, by writing back the values that their keys had before.
///
/// It uses ordinary transactions, so services keep running. Each write requires that its key is unchanged since the
/// plan was made. If another client changes such a key, the revert plans again.
package struct TransactionReverter {
  /// A range of revisions, as `--after` and `--through` give it.
  package struct Span {
    package let after: Revision
    package let through: Revision
  }

  /// The state of one attempt to carry out the plan.
  private struct Attempt {
    /// The keys that are still to be written, each with its family: the id of a group of transactions that share keys.
    var waiting: [Key: Int]
    /// The ids of the families (groups of transactions that share keys) in which another client changed a key during
    /// this attempt. They are postponed to the next plan.
    var disturbedFamilies: Set<Int> = []
  }

  private static let revisionsPerProgressLine: UInt64 = 1_024

  package var keyspace: String { feed.keyspace }
  package private(set) var plan: RevertPlanner.Plan
  /// The range of revisions that contains all selected transactions, or nil if none was selected.
  package private(set) var span: Span?
  /// The parts of the history that could not be examined.
  package private(set) var gaps = AuditSearch.HistoryGaps()
  /// How many keys have been written.
  package private(set) var written = 0
  private var ledger = RevertPlanner()
  private var feed: ChangeFeed

  // MARK: Planning

  /// Reads the history and makes the plan. It changes nothing in the keyspace.
  package init(
    _ selection: Selection, of keyspace: String, _ client: QuartetClient,
    progress: (String) -> Void
  ) async throws {
    plan = RevertPlanner.Plan()
    feed = ChangeFeed(client: client, keyspace: keyspace, position: .zero)

    let bounds = try await ChangeFeed.bounds(of: keyspace, client)
    let end = selection.through ?? bounds.newest
    let start = try await findStart(of: selection, through: end, within: bounds)
    try bounds.check(after: start, through: end, of: keyspace)

    feed.position = start
    try await readHistory(selection, through: end, newest: bounds.newest, progress: progress)

    progress("\(keyspace): reading the earlier values")
    try await readEarlierDigests()
    plan = ledger.plan()
  }

  /// Returns the revision after which to start searching for the selected transactions.
  private mutating func findStart(
    of selection: Selection, through end: Revision, within bounds: ChangeFeed.RetainedRevisions
  ) async throws -> Revision {
    if let after = selection.after { return after }

    var start = Revision.zero
    if let audit = selection.stamps {
      start = try await audit.start(keyspace, through: min(end, bounds.newest), feed.client, &gaps)
    }
    if start >= bounds.compacted { return start }

    gaps.compacted = bounds.compacted
    return bounds.compacted
  }

  /// Feeds every revision through `newest` to the ledger. Revisions after `end` are never reverted, but may conflict
  /// with those that are.
  private mutating func readHistory(
    _ selection: Selection, through end: Revision, newest: Revision, progress: (String) -> Void
  ) async throws {
    // The closure changes `self`, so the feed that calls it must be a copy.
    var feed = self.feed
    try await feed.read(through: newest) { rows in
      let revision = rows[0].revision
      if revision.rawValue.isMultiple(of: Self.revisionsPerProgressLine) {
        progress("\(keyspace): revision \(revision) of \(newest)")
      }
      if revision <= end {
        consider(rows, for: selection)
      } else {
        ledger.pass(rows)
      }
    }
    self.feed = feed
  }

  /// Passes the rows of one revision to the ledger, marking those that match `selection` to be reverted.
  private mutating func consider(_ rows: [StateRow], for selection: Selection) {
    var isPassedOn = false
    if let audit = selection.stamps {
      let stamp = rows[0].stamp
      if audit.isUndecidable(stamp) { gaps.unstamped = rows[0].revision }
      guard let stamp, audit.wants(stamp) else {
        ledger.pass(rows)
        return
      }
      isPassedOn = !audit.isWanted(stamp.writer.name)
    }

    switch selection.treatment(rows, isPassedOn) {
    case .plain:
      for part in RevertPlanner.parts(of: rows, keyByKey: selection.isKeyByKey) {
        select(part, ifIn: selection.range)
      }
    case .whole:
      select(rows, ifIn: selection.range)
    case .listed(let name):
      select(rows, ifIn: selection.range, operation: name)
    }
  }

  private mutating func select(_ rows: [StateRow], ifIn range: KeyRange, operation: String? = nil) {
    let touchesRange = rows.contains { range.contains($0.key) }
    guard touchesRange else {
      ledger.pass(rows)
      return
    }

    ledger.select(rows, operation: operation)
    let revision = rows[0].revision
    span = Span(after: span?.after ?? revision.previous, through: revision)
  }

  /// Fetches the digest that each key had before the first selected transaction changed it, and stores it in the
  /// ledger.
  private mutating func readEarlierDigests() async throws {
    let unread = Array(ledger.unread)
    let lookups = unread.map { revision, keys in
      ChangeFeed.KeysAtRevision(keys: keys, asOf: revision.previous)
    }
    let results = try await feed.values(of: lookups) { row -> Digest? in
      // Treat a leased key as absent, as ``RevertPlanner`` does, so that the revert does not recreate a lock that would
      // never expire.
      guard let row, row.lease == nil else { return nil }
      return row.value?.digest
    }

    for (revision, digests) in zip(unread.map(\.key), results) {
      ledger.learn(digests, before: revision)
    }
  }

  /// Returns the rows of each unit with their values, which the plan does not keep.
  package func rows(of units: [RevertPlanner.ChangeGroup]) async throws -> [[StateRow]] {
    let lookups = units.map { ChangeFeed.KeysAtRevision(keys: $0.keys, asOf: $0.revision) }
    let results = try await feed.values(of: lookups) { $0 }
    return zip(units, results).map { unit, found in
      zip(unit.keys, found).map { key, row in
        StateRow(
          revision: unit.revision, ordinal: 0, key: key, value: row?.value,
          createRevision: row?.createRevision ?? .zero, version: row?.version ?? 0)
      }
    }
  }

  /// Returns, for each unit, the values that its keys had just before it. Only keys that satisfy `isWanted` are read.
  package func earlierValues(of units: [RevertPlanner.ChangeGroup], where isWanted: (Key) -> Bool) async throws
    -> [[Key: Value]]
  {
    let lookups = units.map { ChangeFeed.KeysAtRevision(keys: $0.keys.filter(isWanted), asOf: $0.revision.previous) }
    return try await feed.values(of: lookups) { $0 }.map { rows in
      var values: [Key: Value] = [:]
      for case let row? in rows { values[row.key] = row.value }
      return values
    }
  }

  // MARK: Writing

  /// Carries out the plan, and plans again after concurrent writes, which can only shrink it. Afterwards ``plan`` lists
  /// what was not reverted.
  package mutating func run(progress: (String) -> Void) async throws {
    while true {
      let isComplete = try await carryOutPlan(progress: progress)
      if isComplete { return }
      plan = ledger.plan()
    }
  }

  /// Makes one attempt at the plan. Returns false if another client changed a key that was still to be written. The
  /// steps that are related to that key are then left for the next plan.
  private mutating func carryOutPlan(progress: (String) -> Void) async throws -> Bool {
    let families = plan.steps.flatMap { step in step.keys.map { ($0.key, step.family) } }
    var attempt = Attempt(waiting: Dictionary(uniqueKeysWithValues: families))

    for batch in RevertTransactionBuilder.batches(of: plan.steps) {
      try await carryOut(batch, in: &attempt, progress: progress)
    }
    if attempt.disturbedFamilies.isEmpty { return true }

    // Read this attempt's last writes into the ledger, so that the next plan accounts for them.
    _ = try await catchUp(attempt.waiting)
    return false
  }

  private mutating func carryOut(
    _ batch: [RevertPlanner.Step], in attempt: inout Attempt, progress: (String) -> Void
  ) async throws {
    let loaded = try await loadEarlierValues(of: batch)

    // Look for concurrent writes in the change feed before writing, because the transaction's compares miss one case: a
    // key that was created and deleted again since planning still passes the test "is absent".
    let changedFamilies = try await catchUp(attempt.waiting)
    attempt.disturbedFamilies.formUnion(changedFamilies)
    let undisturbed = loaded.filter { !attempt.disturbedFamilies.contains($0.step.family) }

    for transaction in try RevertTransactionBuilder.transactions(for: undisturbed) {
      let reply = try await feed.client.keyspace(keyspace).transaction(
        transaction, options: WriteOptions(includingReserved: true))
      guard reply.value.succeeded else {
        try await postpone(batch, in: &attempt)
        return
      }

      for compare in transaction.compares { attempt.waiting[compare.key] = nil }
      written += transaction.success.count
      progress("\(keyspace): \(written) of \(written + attempt.waiting.count) keys reverted")
    }
  }

  private func loadEarlierValues(
    of steps: [RevertPlanner.Step]
  ) async throws -> [RevertTransactionBuilder.LoadedStep] {
    let lookups = steps.map { step in
      ChangeFeed.KeysAtRevision(keys: step.keys.filter(\.existed).map(\.key), asOf: step.revision.previous)
    }
    let values = try await feed.values(of: lookups) { $0?.value }
    return zip(steps, values).map { RevertTransactionBuilder.LoadedStep(step: $0, earlierValues: $1) }
  }

  /// Postpones a batch, and the steps that share keys with it, to the next plan after one of its compares has failed.
  private mutating func postpone(_ batch: [RevertPlanner.Step], in attempt: inout Attempt) async throws {
    let changedFamilies = try await catchUp(attempt.waiting)
    guard !changedFamilies.isEmpty else {
      throw OperatingError(
        .partly, "conflict", "the revert stopped: a conditional write failed, although none of its keys has changed")
    }
    attempt.disturbedFamilies.formUnion(changedFamilies)
    attempt.disturbedFamilies.formUnion(batch.map(\.family))
  }

  /// Feeds the newest changes to the ledger. Returns the family ids of the `waiting` keys that have changed.
  private mutating func catchUp(_ waiting: [Key: Int]) async throws -> Set<Int> {
    var changedFamilies: Set<Int> = []
    // The closure changes `self`, so the feed that calls it must be a copy.
    var feed = self.feed
    try await feed.read { rows in
      ledger.pass(rows)
      changedFamilies.formUnion(rows.compactMap { waiting[$0.key] })
    }
    self.feed = feed
    return changedFamilies
  }
}

extension Revision {
  fileprivate var previous: Revision { Revision(rawValue - 1) }
}
