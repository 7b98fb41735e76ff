package import QuartetBase
package import QuartetClient
package import QuartetModel

/// Puts back what some transactions of one keyspace have changed, by ordinary transactions, while services go on.
package struct Revert {
  package enum Treatment {
    case plain
    /// It is put back, but never in parts.
    case whole
    /// It stays, and is listed under this name.
    case listed(String)
  }

  /// Which transactions are put back. All conditions must hold.
  package struct Selection {
    package var after: Revision?
    package var through: Revision?
    package var stamps: Audit?
    /// One of the transaction's keys must lie in it.
    package var range = KeyRange.all
    /// Each key is put back by itself, also if others have changed the rest of its transaction.
    package var isKeyByKey = false
    /// Decides on the rows of a revision. The flag says that the chosen writer has only passed them on for another.
    package var treatment: ([StateRow], _ isPassedOn: Bool) -> Treatment = { _, _ in .plain }

    package init() {}
  }

  package var keyspace: String { feed.keyspace }
  package private(set) var plan: RevertLedger.Plan
  /// The revisions that hold all chosen transactions. It is nil if there is none.
  package let span: (after: Revision, through: Revision)?
  /// What could not be looked at.
  package private(set) var gaps = Audit.Gaps()
  /// How many keys have been written.
  package private(set) var written = 0
  private var ledger = RevertLedger()
  private var feed: ChangeFeed

  /// Changes nothing.
  package init(_ selection: Selection, of keyspace: String, _ client: QuartetClient, progress: (String) -> Void)
    async throws
  {
    let bounds = try await ChangeFeed.bounds(of: keyspace, client)
    let end = selection.through ?? bounds.newest
    var (gaps, ledger) = (Audit.Gaps(), RevertLedger())
    var span: (after: Revision, through: Revision)?
    var start = selection.after ?? .zero
    if selection.after == nil {
      start = try await selection.stamps?.start(keyspace, through: min(end, bounds.newest), client, &gaps) ?? .zero
      if start < bounds.compacted { (start, gaps.compacted) = (bounds.compacted, bounds.compacted) }
    }
    try OperatingError.check(after: start, through: end, of: keyspace, bounds)
    feed = ChangeFeed(client: client, keyspace: keyspace, position: start)
    try await feed.read(through: bounds.newest) { rows in
      let (revision, stamp) = (rows[0].revision, rows[0].stamp)
      if revision.rawValue % 1_024 == 0 { progress("\(keyspace): revision \(revision) of \(bounds.newest)") }
      guard revision <= end else { return ledger.pass(rows) }
      var (parts, operation, isPassedOn): ([[StateRow]], String?, Bool) = ([rows], nil, false)
      if let audit = selection.stamps {
        if audit.cannotTell(stamp) { gaps.unstamped = revision }
        guard let stamp, audit.wants(stamp) else { return ledger.pass(rows) }
        isPassedOn = !audit.isWanted(stamp.writer.name)
      }
      switch selection.treatment(rows, isPassedOn) {
      case .plain: parts = RevertLedger.parts(of: rows, keyByKey: selection.isKeyByKey)
      case .whole: break
      case .listed(let name): operation = name
      }
      for part in parts {
        if part.contains(where: { selection.range.contains($0.key) }) {
          ledger.select(part, operation: operation)
          span = (span?.after ?? Revision(revision.rawValue - 1), revision)
        } else {
          ledger.pass(part)
        }
      }
    }
    let unread = Array(ledger.unread)
    progress("\(keyspace): reading the earlier values")
    let digests = try await feed.values(of: unread.map { ($1, Revision($0.rawValue - 1)) }) {
      $0?.lease == nil ? $0?.value?.digest : nil
    }
    for (list, digests) in zip(unread, digests) { ledger.learn(digests, before: list.key) }
    (self.ledger, self.gaps, self.span, plan) = (ledger, gaps, span, ledger.plan())
  }

  /// Afterwards ``plan`` says what was left. What others write meanwhile can only make the plan smaller.
  package mutating func run(progress: (String) -> Void) async throws {
    while try await !carryOutPlan(progress: progress) { plan = ledger.plan() }
  }

  /// Returns false if somebody has changed a key that was still to be written. Its family waits for the next plan.
  private mutating func carryOutPlan(progress: (String) -> Void) async throws -> Bool {
    var waiting = Dictionary(
      uniqueKeysWithValues: plan.steps.flatMap { step in step.keys.map { ($0.key, step.family) } })
    var (rest, disturbed) = (plan.steps[...], Set<Int>())
    while !rest.isEmpty {
      var count = 0
      let steps = rest.prefix { step in
        count += step.keys.count
        return count <= Limits.transactionOperationsMax || count == step.keys.count
      }
      rest = rest.dropFirst(steps.count)
      let lists = steps.map { ($0.keys.filter(\.existed).map(\.key), Revision($0.revision.rawValue - 1)) }
      let values = try await feed.values(of: lists) { $0?.value }
      // A compare cannot tell that an absent key was put and deleted again, but the changes do.
      disturbed.formUnion(try await catchUp(waiting))
      let wanted = zip(steps, values).filter { !disturbed.contains($0.0.family) }
      for transaction in try Self.transactions(wanted) {
        guard try await feed.client.keyspace(keyspace).transaction(transaction).value.succeeded else {
          guard case let families = try await catchUp(waiting), !families.isEmpty else {
            throw OperatingError(.partly, "conflict", "a compare failed although no key has changed")
          }
          disturbed.formUnion(families.union(steps.map(\.family)))
          break
        }
        for compare in transaction.compares { waiting[compare.key] = nil }
        written += transaction.success.count
        progress("\(keyspace): \(written) of \(written + waiting.count) keys are back")
      }
    }
    guard !disturbed.isEmpty else { return true }
    // The next plan must know the last of this one's writes.
    _ = try await catchUp(waiting)
    return false
  }

  /// Returns the families of the waiting keys that have changed.
  private mutating func catchUp(_ waiting: [Key: Int]) async throws -> Set<Int> {
    var (feed, families) = (feed, Set<Int>())
    try await feed.read { rows in
      ledger.pass(rows)
      families.formUnion(rows.compactMap { waiting[$0.key] })
    }
    self.feed = feed
    return families
  }

  /// A step is divided only if its old values exceed one transaction.
  private static func transactions(_ steps: [(RevertLedger.Step, [Value?])]) throws -> [Transaction] {
    let room = Limits.transactionBytesMax - 2 * Limits.transactionOperationsMax * (Limits.keyBytesMax + 128)
    var (made, bytes) = ([Transaction(success: [])], 0)
    for (step, values) in steps {
      var values = values[...]
      var ahead = values.reduce(0) { $0 + ($1?.bytes.count ?? 0) }
      for (key, expected, existed) in step.keys {
        let value = existed ? values.popFirst() ?? nil : nil
        guard existed == (value != nil) else {
          throw OperatingError(.partly, "valueGone", "an earlier value of revision \(step.revision) cannot be read")
        }
        let size = value?.bytes.count ?? 0
        if bytes > 0, bytes + max(ahead, size) > room { (made, bytes) = (made + [Transaction(success: [])], 0) }
        (bytes, ahead) = (bytes + size, 0)
        made[made.count - 1].compares.append(Compare(key: key, relation: .equal, target: .modRevision(expected)))
        made[made.count - 1].success.append(
          value.map { .put(key: key, value: $0, wantsPrevious: false) }
            ?? .delete(KeyRange(only: key), wantsPrevious: false))
      }
    }
    return made.filter { !$0.success.isEmpty }
  }
}
