import QuartetBase

/// One transaction while it runs. Its effects count only if the result is not a refusal.
///
/// From ``QuartetBase/Versions/levelOfOpenAnswers`` on, it counts a bounded number of keys, and skips ranges of several
/// keys at an earlier revision. Its result is then ``CommandResult/appliedBefore(revision:succeeded:)``, from which the
/// leader completes the answer. Only live keys decide that, so every replica leaves the same answers open.
struct TransactionRun {
  private struct Row {
    var head: RowHead
    var value: Value

    func item(_ key: Key, keysOnly: Bool) -> KeyValue { head.item(key, value: keysOnly ? nil : value) }
  }

  private let revision: Revision
  private let countedKeysMax: Int
  private let view: any StateView
  private var overlay = Overlay<Row>()
  /// Nobody will ask the overlay any more. Most transactions have one operation.
  private var isAtLast = false
  /// It appends what changed, with ordinals 0, 1, 2… in order of change, and nothing after a refusal. The caller may
  /// lend its own array for this and for ``responses``, which must then be empty.
  var effects: [StateEffect] = []
  var responses: [OperationResult] = []
  private(set) var cost = Evaluation.Cost()
  private var ordinal: UInt32 = 0
  private var keysDeleted = 0
  private var keysCountable: Int
  private var isOpen = false

  init(context: EvaluationContext, view: any StateView) {
    revision = context.revision
    countedKeysMax = context.countedKeysMax
    self.view = view
    keysCountable = context.mayLeaveOpen ? context.countedKeysMax : .max - 1
  }

  /// Runs `transaction`; to be called once.
  mutating func run(_ transaction: Transaction, in context: EvaluationContext) throws(StorageError) -> CommandResult {
    let earlierEffects = effects.count
    var succeeded = true
    for compare in transaction.compares where succeeded {
      succeeded = compare.holds(for: try view.head(compare.key))
    }
    let operations = succeeded ? transaction.success : transaction.failure
    cost.lookups += transaction.compares.count + operations.count
    defer { cost.changes = Int(ordinal) }
    for place in operations.indices {
      isAtLast = place == operations.count - 1
      if let refusal = try perform(operations[place], transaction.leases, context) {
        effects.removeSubrange(earlierEffects...)
        return .refused(refusal)
      }
    }
    if isOpen { return .appliedBefore(revision: revision, succeeded: succeeded) }
    return .transaction(TransactionResult(succeeded: succeeded, responses: responses))
  }

  private mutating func perform(
    _ operation: Operation, _ leases: [Key: LeaseID], _ context: EvaluationContext
  ) throws(StorageError) -> CommandRefusal? {
    switch operation {
    case .put(let key, let value, let wantsPrevious): try put(key, value, leases.isEmpty ? nil : leases[key], wantsPrevious)
    case .delete(let range, let wantsPrevious): try delete(range, wantsPrevious)
    case .range(let query): try range(query, context)
    }
  }

  // MARK: Rows as this step sees them

  private func head(_ key: Key) throws(StorageError) -> RowHead? {
    if let changed = overlay.change(of: key) { return changed?.head }
    return try view.head(key)
  }

  private func row(_ key: Key) throws(StorageError) -> KeyValue? {
    if let changed = overlay.change(of: key) { return changed?.item(key, keysOnly: false) }
    return try view.row(key)
  }

  /// The first `limit` live keys of `range`, with their heads.
  private func heads(in range: KeyRange, limit: Int) throws(StorageError) -> [(key: Key, head: RowHead)] {
    if let key = range.onlyKey { return try head(key).map { [(key, $0)] } ?? [] }
    var heads: [(key: Key, head: RowHead)] = []
    for segment in overlay.segments(of: range, reverse: false) where heads.count < limit {
      switch segment {
      case .put(let key, let row): heads.append((key, row.head))
      case .untouched(let part): heads += try view.heads(part, limit: limit - heads.count)
      }
    }
    return heads
  }

  /// Hands at most `limit` live rows of the query's range to `body` in order, until it returns false.
  private func scan(_ query: RangeQuery, limit: Int, _ body: (KeyValue) -> Bool) throws(StorageError) {
    let past: Revision? = query.revision > .zero ? query.revision : nil
    var left = limit
    for segment in past == nil ? overlay.segments(of: query.range, reverse: query.reverse) : [.untouched(query.range)] {
      guard left > 0 else { return }
      switch segment {
      case .put(let key, let row):
        left -= 1
        guard body(row.item(key, keysOnly: query.keysOnly)) else { return }
      case .untouched(let range):
        var rows = RowScan(range, asOf: past, expected: left, keysOnly: query.keysOnly, reverse: query.reverse, view: view)
        while left > 0, let row = try rows.peek() {
          rows.advance()
          left -= 1
          guard body(row) else { return }
        }
      }
    }
  }

  /// Earlier steps split a range into parts, and each part is searched for by itself.
  private mutating func chargeParts(of range: KeyRange) {
    if range.onlyKey == nil { cost.lookups += overlay.segments(of: range, reverse: false).count }
  }

  /// Counts the live keys of `range`. Returns nil if the count is left to the leader.
  private mutating func countKeys(_ range: KeyRange) throws(StorageError) -> Int? {
    if let key = range.onlyKey { return try head(key) == nil ? 0 : 1 }
    var total = 0
    // Earlier steps split the range into parts. Each further part is a query of its own, even if it has no key.
    var leastCost = 0
    for segment in overlay.segments(of: range, reverse: false) where !isOpen {
      guard case .untouched(let part) = segment else {
        total += 1
        continue
      }
      let found = try view.count(part, atMost: keysCountable + 1)
      cost.keys += max(found, leastCost)
      keysCountable -= max(found, leastCost)
      leastCost = countedKeysMax / 100
      total += found
      isOpen = keysCountable < 0
    }
    return isOpen ? nil : total
  }

  // MARK: Steps

  private mutating func put(
    _ key: Key, _ value: Value, _ lease: LeaseID?, _ wantsPrevious: Bool
  ) throws(StorageError) -> CommandRefusal? {
    let replaced = try head(key)
    var previous: KeyValue?
    if wantsPrevious, replaced != nil {
      previous = try row(key)
      if let previous, !count(previous) { return .resultTooLarge }
    }
    let new = RowHead(
      createRevision: replaced?.createRevision ?? revision, modRevision: revision, ordinal: ordinal,
      version: (replaced?.version ?? 0) &+ 1, valueDigest: value.digest, valueBytes: UInt32(value.bytes.count), lease: lease)
    effects.append(
      .put(
        ordinal: ordinal, key: key, value: value, createRevision: new.createRevision, version: new.version,
        replaced: replaced, lease: lease))
    ordinal += 1
    if !isAtLast { overlay.put(key, Row(head: new, value: value)) }
    responses.append(.put(previous: previous))
    return nil
  }

  private mutating func delete(_ range: KeyRange, _ wantsPrevious: Bool) throws(StorageError) -> CommandRefusal? {
    let allowed = Limits.rangeDeleteKeysMax - keysDeleted
    let keys = try heads(in: range, limit: allowed + 1)
    cost.keys += keys.count
    chargeParts(of: range)
    guard keys.count <= allowed else { return .tooManyKeys }
    keysDeleted += keys.count

    var previous: [KeyValue] = []
    for (key, replaced) in keys {
      if wantsPrevious, let row = try row(key) {
        guard count(row) else { return .resultTooLarge }
        previous.append(row)
      }
      effects.append(.delete(ordinal: ordinal, key: key, replaced: replaced))
      ordinal += 1
    }
    if !isAtLast, !keys.isEmpty { overlay.delete(range) }
    responses.append(.delete(count: keys.count, previous: previous))
    return nil
  }

  private mutating func range(_ query: RangeQuery, _ context: EvaluationContext) throws(StorageError) -> CommandRefusal? {
    let isPast = query.revision > .zero
    if isPast {
      guard query.revision < revision else { return .futureRevision(context.newestReadable) }
      if let known = context.header.replacement(for: query.revision) { return .compacted(known) }
    }
    if isPast, context.mayLeaveOpen, query.range.onlyKey == nil {
      isOpen = true
      return nil
    }
    let total: Int? = isPast ? try view.count(query.range, asOf: query.revision) : try countKeys(query.range)
    if isPast { cost.keys += total ?? 0 } else { chargeParts(of: query.range) }

    // The rows are fetched even if the answer is open, because their size can refuse the transaction.
    var items: [KeyValue] = []
    var bytes = cost.bytes
    try scan(query, limit: query.countOnly ? 0 : query.rowsWanted(of: total ?? .max)) { row in
      bytes += row.encodedBytes
      items.append(row)
      return bytes <= Limits.rangeBytesMax
    }
    cost.keys += items.count
    cost.bytes = bytes
    guard bytes <= Limits.rangeBytesMax else { return .resultTooLarge }
    guard let total else { return nil }
    responses.append(.range(RangeResult(items: items, more: !query.countOnly && total > items.count, count: total)))
    return nil
  }

  /// Adds a row of the answer; false when the answer became too large.
  private mutating func count(_ row: KeyValue) -> Bool {
    cost.bytes += row.encodedBytes
    return cost.bytes <= Limits.rangeBytesMax
  }
}

extension Compare {
  /// Whether the condition holds for the live row `head`. Of an absent key every number is 0, and no condition on its
  /// value holds, as in etcd: there is no way to write "no value" in a compare of values.
  func holds(for head: RowHead?) -> Bool {
    switch target {
    case .version(let version): relation.holds(head?.version ?? 0, version)
    case .createRevision(let revision): relation.holds(head?.createRevision ?? .zero, revision)
    case .modRevision(let revision): relation.holds(head?.modRevision ?? .zero, revision)
    case .value(let digest):
      switch (relation, head) {
      case (.equal, .some(let head)): head.valueDigest == digest
      case (.notEqual, .some(let head)): head.valueDigest != digest
      case (.greater, _), (.less, _), (_, .none): false
      }
    }
  }
}

extension Compare {
  /// Whether the condition holds for a row that was read with its value, or for an absent key.
  package func holds(for row: KeyValue?) -> Bool {
    let head: RowHead? = row.map {
      RowHead(
        createRevision: $0.createRevision, modRevision: $0.modRevision, ordinal: 0, version: $0.version,
        valueDigest: $0.value?.digest ?? .zero, valueBytes: 0, lease: nil)
    }
    return holds(for: head)
  }
}

extension Compare.Relation {
  fileprivate func holds<Number: Comparable>(_ left: Number, _ right: Number) -> Bool {
    switch self {
    case .equal: left == right
    case .greater: left > right
    case .less: left < right
    case .notEqual: left != right
    }
  }
}

extension KeyRange {
  /// The one key that can lie in it, if it is of the form that ``QuartetBase/KeyRange/init(only:)`` makes.
  var onlyKey: Key? {
    guard let end, end.bytes.count == start.bytes.count + 1, end.bytes.last == 0 else { return nil }
    return end.bytes.starts(with: start.bytes) ? start : nil
  }
}
