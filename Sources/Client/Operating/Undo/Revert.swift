package import QuartetBase
package import QuartetClient
package import QuartetModel

/// Puts back what some transactions of one keyspace have changed, by ordinary transactions, while services go on.
package struct Revert {
  /// Which transactions are put back. All conditions must hold.
  package struct Selection {
    package var after: Revision?
    package var through: Revision?
    package var stamps: Audit?
    /// One of the transaction's keys must lie in it.
    package var range = KeyRange.all
    /// Each key is put back by itself, also if others have changed the rest of its transaction.
    package var isKeyByKey = false
    /// Returns a name for the rows of a revision if they are an operation that is to stay.
    package var operation: ([StateRow]) -> String? = { _ in nil }

    package init() {}
  }

  package var keyspace: String { feed.keyspace }
  package private(set) var plan: RevertLedger.Plan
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
      if let audit = selection.stamps {
        if stamp == nil { gaps.unstamped = revision }
        guard stamp.map(audit.wants) == true else { return ledger.pass(rows) }
      }
      let operation = selection.operation(rows)
      for part in operation == nil ? RevertLedger.parts(of: rows, keyByKey: selection.isKeyByKey) : [rows] {
        if part.contains(where: { selection.range.contains($0.key) }) {
          ledger.select(part, operation: operation)
        } else {
          ledger.pass(part)
        }
      }
    }
    let unread = Array(ledger.unread)
    progress("\(keyspace): reading the earlier values")
    let digests = try await feed.values(of: unread.map { ($1, Revision($0.rawValue - 1)) }) { $0?.digest }
    for (list, digests) in zip(unread, digests) { ledger.learn(digests, before: list.key) }
    (self.ledger, self.gaps, plan) = (ledger, gaps, ledger.plan())
  }

  /// Afterwards ``plan`` says what was left. What others write meanwhile can only make the plan smaller.
  package mutating func run(progress: (String) -> Void) async throws {
    while try await !carryOutPlan(progress: progress) { plan = ledger.plan() }
  }

  /// Returns false if somebody has changed a key that was still to be written.
  private mutating func carryOutPlan(progress: (String) -> Void) async throws -> Bool {
    var waiting = Set(plan.steps.flatMap(\.keys).map(\.key))
    var rest = plan.steps[...]
    while !rest.isEmpty {
      var count = 0
      let steps = rest.prefix { step in
        count += step.keys.count
        return count <= Limits.transactionOperationsMax || count == step.keys.count
      }
      rest = rest.dropFirst(steps.count)
      for transaction in try await transactions(Array(steps)) {
        // A compare cannot tell that an absent key was put and deleted again, but the changes do.
        guard try await !catchUp(touches: waiting) else { return false }
        let store = feed.client.keyspace(keyspace)
        guard try await store.transaction(transaction).value.succeeded else {
          guard try await catchUp(touches: waiting) else {
            throw OperatingError(
              .partly, "conflict", "a compare failed although no key has changed: repeat the command")
          }
          return false
        }
        waiting.subtract(transaction.compares.map(\.key))
        written += transaction.success.count
        progress("\(keyspace): \(written) of \(written + waiting.count) keys are back")
      }
    }
    return true
  }

  private mutating func catchUp(touches keys: Set<Key>) async throws -> Bool {
    var (feed, isTouched) = (feed, false)
    try await feed.read { rows in
      ledger.pass(rows)
      isTouched = isTouched || rows.contains { keys.contains($0.key) }
    }
    self.feed = feed
    return isTouched
  }

  /// A step is divided only if its old values exceed one transaction.
  private func transactions(_ steps: [RevertLedger.Step]) async throws -> [Transaction] {
    let lists = steps.map { ($0.keys.filter(\.existed).map(\.key), Revision($0.revision.rawValue - 1)) }
    let room = Limits.transactionBytesMax - 2 * Limits.transactionOperationsMax * (Limits.keyBytesMax + 128)
    var (made, bytes) = ([Transaction(success: [])], 0)
    for (step, values) in zip(steps, try await feed.values(of: lists) { $0 }) {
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
    return made
  }
}
