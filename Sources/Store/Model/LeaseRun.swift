import QuartetBase

/// Runs a transaction that uses leases.
///
/// A lease is stored as a session with a set of keys. It exists until a log entry ends it, even after its time to live
/// has passed. The set may list keys that have since been overwritten or deleted, so a key is deleted with the lease
/// only if its current row still refers to that lease.
struct LeaseRun {
  /// The most leases that one log entry expires. At 128 keys per lease, this limits a revision to 8,192 rows.
  private static var endedMax: Int { 64 }

  private let context: EvaluationContext
  private let view: any StateView
  /// The number of sessions and leases that remain after this log entry has removed expired ones.
  private let sessionCount: UInt64
  private(set) var effects: [StateEffect] = []
  private(set) var cost = Evaluation.Cost()
  private var ordinal: UInt32 = 0

  init(context: EvaluationContext, view: any StateView, sessionCount: UInt64) {
    self.context = context
    self.view = view
    self.sessionCount = sessionCount
  }

  /// The caller's authenticated name, or empty without TLS. Lease ids can be guessed, so a lease may be used only by
  /// the caller that it was granted to.
  private var caller: String { context.stamp?.writer.name ?? "" }

  mutating func run(_ transaction: Transaction) throws(StorageError) -> CommandResult {
    switch transaction.leaseStep {
    case nil: return try attach(transaction)
    case .grant(let timeToLive):
      // Leases count towards the session limit. Refuse new ones at half that limit, to leave room for client sessions.
      guard sessionCount < UInt64(Limits.sessionsMax / 2) + context.uncountedLeases else {
        return .refused(.tooManySessions)
      }
      var head = SessionHead(
        timeToLive: max(timeToLive, .zero), lastActive: context.logTime, lowestUnacknowledged: 1, highest: 0)
      (head.owner, head.leasedKeys) = (caller, [])
      return keep(LeaseID(context.revision.rawValue), head)
    case .renew(let id):
      guard var head = try owned(id) else { return missing(id) }
      head.lastActive = context.logTime
      return keep(id, head)
    case .revoke(let id):
      guard let head = try owned(id) else { return missing(id) }
      try end([(id, head)], by: context.stamp)
      return success([])
    case .inspect(let id):
      guard let head = try owned(id) else { return missing(id) }
      var found = state(id, head)
      found.keys = try rows(of: id, head).map(\.key)
      return success([found])
    case .list:
      let all = view.leases()
      cost.keys += all.count
      return success(all.filter { $0.head.owner == caller }.map { state($0.id, $0.head) })
    case .expire:
      let due = view.leases().filter { $0.head.expires < context.logTime }
      // Expire the leases of only one owner per entry. A revision records a single writer, and audit and revert must
      // see whose lease deleted a key.
      let owner = due.min { $0.head.expires < $1.head.expires }?.head.owner ?? ""
      let stamp = context.stamp.map { Stamp(time: $0.time, writer: ProvenWriter(name: owner)) }
      try end(Array(due.filter { $0.head.owner == owner }.prefix(Self.endedMax)), by: stamp)
      return success([])
    }
  }

  /// Runs the transaction, and attaches the keys that it puts to their leases. As in etcd, lease ids are validated only
  /// in the branch that runs.
  private mutating func attach(_ transaction: Transaction) throws(StorageError) -> CommandResult {
    var run = TransactionRun(context: context, view: view)
    let result = try run.run(transaction, in: context)
    cost = run.cost
    var added: [LeaseID: Set<Key>] = [:]
    for case .put(_, let key, _, _, _, _, let id?) in run.effects { added[id, default: []].insert(key) }
    var grown: [StateEffect] = []
    for (id, keys) in added.sorted(by: { $0.key < $1.key }) {
      guard var head = try owned(id) else { return missing(id) }
      var all = keys.union(head.leasedKeys ?? [])
      if all.count > LeaseState.keysMax { all = keys.union(try rows(of: id, head).map(\.key)) }
      guard all.count <= LeaseState.keysMax else { return .refused(.tooManyKeys) }
      head.leasedKeys = all.sorted()
      grown.append(.putSession(id: id.rawValue, head))
    }
    if let stamp = context.stamp, !run.effects.isEmpty { effects.append(.stamp(stamp)) }
    effects += run.effects + grown
    return result
  }

  private mutating func end(_ leases: [(id: LeaseID, head: SessionHead)], by stamp: Stamp?) throws(StorageError) {
    for (id, head) in leases {
      for (key, row) in try rows(of: id, head) {
        if let stamp, ordinal == 0 { effects.append(.stamp(stamp)) }
        effects.append(.delete(ordinal: ordinal, key: key, replaced: row))
        ordinal += 1
        cost.changes += 1
      }
      effects.append(.removeSession(id: id.rawValue))
    }
  }

  /// Returns the live rows that are still attached to the lease.
  private mutating func rows(of id: LeaseID, _ head: SessionHead) throws(StorageError) -> [(key: Key, row: RowHead)] {
    cost.lookups += head.leasedKeys?.count ?? 0
    var found: [(key: Key, row: RowHead)] = []
    for key in head.leasedKeys ?? [] {
      if let row = try view.head(key), row.lease == id { found.append((key, row)) }
    }
    return found
  }

  private func owned(_ id: LeaseID) throws(StorageError) -> SessionHead? {
    try view.session(id.rawValue).flatMap { $0.isLease && $0.owner == caller ? $0 : nil }
  }

  private mutating func keep(_ id: LeaseID, _ head: SessionHead) -> CommandResult {
    effects.append(.putSession(id: id.rawValue, head))
    return success([state(id, head)])
  }

  private func state(_ id: LeaseID, _ head: SessionHead) -> LeaseState {
    LeaseState(id: id, timeToLive: head.timeToLive, remaining: max(head.expires - context.logTime, .zero))
  }

  private func success(_ leases: [LeaseState]) -> CommandResult {
    var result = TransactionResult(succeeded: true, responses: [])
    result.leases = leases
    return .transaction(result)
  }

  private func missing(_ id: LeaseID) -> CommandResult {
    var result = TransactionResult(succeeded: false, responses: [])
    result.missingLease = id
    return .transaction(result)
  }
}
