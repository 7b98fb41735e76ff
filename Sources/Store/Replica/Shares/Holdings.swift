import QuartetBase
import QuartetModel
import QuartetRaft
import QuartetWire

/// A change to the sessions, leases or idempotency keys that callers hold, caused by applying a log entry.
/// Unauthenticated callers are not tracked.
enum HoldingChange: Hashable, Sendable {
  /// The full set of sessions and leases. It is reported at each leader's first entry, so that a new leader's counts
  /// are complete.
  case all([UInt64: Holdings.Held])
  /// A session or lease was opened or updated. A nil value means that it has ended.
  case session(UInt64, Holdings.Held?)
  case remembered(name: String, until: LogTime)
}

/// Counts each caller's sessions, leases and idempotency keys in one keyspace, for enforcing quotas.
struct Holdings: Sendable {
  /// A session or a lease.
  struct Held: Hashable, Sendable {
    let owner: String
    let resource: SharedResource
    let lastActive: LogTime
    let highestSequence: UInt64

    init?(_ head: SessionHead) {
      guard !head.owner.isEmpty else { return nil }
      owner = head.owner
      resource = head.isLease ? .leases : .sessions
      lastActive = head.lastActive
      highestSequence = head.highest
    }
  }

  /// Idempotency keys that are kept no longer than this do not count towards the quota, because the write rate limit
  /// already bounds them. Every client uses such a key to open its session.
  static let briefMemory: Interval = .seconds(60)
  private static let minute: Int64 = Interval.seconds(60).nanoseconds
  /// A session must be idle for this long before it is evicted to make room for another.
  private static let idleAfter: Interval = .seconds(60)

  private(set) var held: [UInt64: Held] = [:]
  /// Usage by caller name, including sessions and leases that are proposed but not yet applied.
  private(set) var counts: [String: ResourceAmounts] = [:]
  /// The number of idempotency keys that expire, by minute of log time and then by caller name.
  private var endings: [Int64: [String: Int]] = [:]
  private var sweptMinute: Int64 = .min
  private var proposedOpenings: [(name: String, resource: SharedResource, index: LogIndex)] = []
  private var proposedClosings: [UInt64: LogIndex] = [:]
  private var lastApplied: (logTime: LogTime, at: Moment) = (.zero, .zero)
  /// When a search for an idle session last found none, by caller name. This rate-limits the searches. The empty name
  /// stands for a search across all callers.
  private var lastVainSearch: [String: Moment] = [:]

  /// The net change in the number of sessions and leases once the pending proposals are applied.
  var proposedGrowth: Int { proposedOpenings.count - proposedClosings.count }

  func count(of resource: SharedResource, heldBy name: String) -> Int { counts[name]?[resource] ?? 0 }

  mutating func applied(_ report: ApplyReport, at now: Moment) {
    lastApplied = (report.header.logTime, now)
    for change in report.holdingChanges {
      switch change {
      case .all(let all):
        for id in Array(held.keys) { set(id, to: nil) }
        for (id, one) in all { set(id, to: one) }
      case .session(let id, let one): set(id, to: one)
      case .remembered(let name, let until):
        endings[until.nanoseconds / Self.minute, default: [:]][name, default: 0] += 1
        add(1, to: .remembered, of: name)
      }
    }
    settleProposals(through: LogIndex(report.header.applied))
  }

  private mutating func set(_ id: UInt64, to new: Held?) {
    let old = held[id]
    held[id] = new
    if let old, new == nil { add(-1, to: old.resource, of: old.owner) }
    if let new, old == nil { add(1, to: new.resource, of: new.owner) }
  }

  private mutating func add(_ amount: Int, to resource: SharedResource, of name: String) {
    var amounts = counts[name] ?? ResourceAmounts()
    amounts[resource] += amount
    counts[name] = amounts.isEmpty ? nil : amounts
  }

  private func logTime(at now: Moment) -> LogTime { lastApplied.logTime + (now - lastApplied.at) }

  mutating func forgetExpired(at now: Moment) {
    let minute = logTime(at: now).nanoseconds / Self.minute
    guard minute != sweptMinute else { return }
    sweptMinute = minute
    lastVainSearch = [:]
    for end in endings.keys.filter({ $0 < minute }) {
      for (name, count) in endings.removeValue(forKey: end) ?? [:] { add(-count, to: .remembered, of: name) }
    }
  }

  // MARK: Proposals

  mutating func noteOpening(of resource: SharedResource, by name: String, at index: LogIndex) {
    proposedOpenings.append((name, resource, index))
    add(1, to: resource, of: name)
  }

  mutating func noteClosing(of session: UInt64, at index: LogIndex) { proposedClosings[session] = index }

  /// Stops tracking proposals up to and including `index`. They have been applied, or never will be.
  mutating func settleProposals(through index: LogIndex) {
    guard !proposedOpenings.isEmpty || !proposedClosings.isEmpty else { return }
    for opening in proposedOpenings where opening.index <= index { add(-1, to: opening.resource, of: opening.name) }
    proposedOpenings.removeAll { $0.index <= index }
    proposedClosings = proposedClosings.filter { $0.value > index }
  }

  // MARK: Sessions to end

  /// Returns the sessions that nobody is closing yet, the least recently used first.
  func openSessions(where isWanted: (Held) -> Bool) -> [UInt64] {
    held.filter { $0.value.resource == .sessions && proposedClosings[$0.key] == nil && isWanted($0.value) }
      .sorted { ($0.value.lastActive, $0.key) < ($1.value.lastActive, $1.key) }
      .map(\.key)
  }

  /// Returns the least recently used idle session of the caller `name`, or of any caller if `name` is nil.
  mutating func longestIdleSession(of name: String?, at now: Moment) -> UInt64? {
    if let last = lastVainSearch[name ?? ""], now - last < .seconds(1) { return nil }
    let time = logTime(at: now)
    let found = openSessions { time - $0.lastActive >= Self.idleAfter && (name == nil || $0.owner == name) }.first
    if found == nil { lastVainSearch[name ?? ""] = now }
    return found
  }
}

extension ApplyReport {
  /// Records the effects that change quota usage.
  /// - Parameter writer: the authenticated name of the entry's caller, or empty.
  mutating func noteHoldings(in effects: [StateEffect], of writer: String) {
    for effect in effects {
      switch effect {
      case .putSession(let id, let head):
        guard let held = Holdings.Held(head) else { continue }
        // Merge consecutive updates of the same session, which often writes many entries in a row.
        if case .session(id, _?)? = holdingChanges.last { holdingChanges.removeLast() }
        holdingChanges.append(.session(id, held))
      case .removeSession(let id): holdingChanges.append(.session(id, nil))
      case .remember(_, let remembered):
        guard !writer.isEmpty, remembered.keepUntil - remembered.logTime > Holdings.briefMemory else { continue }
        holdingChanges.append(.remembered(name: writer, until: remembered.keepUntil))
      case .put, .delete, .rememberInSession, .forgetInSession, .forget, .compact, .stamp: continue
      }
    }
  }
}
