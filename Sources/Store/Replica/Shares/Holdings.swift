import QuartetBase
import QuartetModel
import QuartetRaft
import QuartetWire

/// What applying an entry has done to the things that names hold. Nothing is told of callers without a proven name.
enum HoldingChange: Hashable, Sendable {
  /// These are all sessions and leases. The first entry of each leader tells them, so no leader lacks any.
  case all([UInt64: Holdings.Held])
  /// Nil says that it has ended.
  case session(UInt64, Holdings.Held?)
  case remembered(name: String, until: LogTime)
}

/// Counts the sessions, leases and remembered requests of each name in one keyspace.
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

  /// A request that is remembered no longer than this does not count, because the rate of writes bounds those.
  /// Every client has the opening of its session remembered so.
  static let briefMemory: Interval = .seconds(60)
  private static let minute: Int64 = Interval.seconds(60).nanoseconds
  /// A session that was used within this time is not ended to make room.
  private static let idleAfter: Interval = .seconds(60)

  private(set) var held: [UInt64: Held] = [:]
  /// These include what is proposed and not yet applied.
  private(set) var counts: [String: ResourceAmounts] = [:]
  /// How many remembered requests of each name end in each minute of log time.
  private var endings: [Int64: [String: Int]] = [:]
  private var sweptMinute: Int64 = .min
  private var proposedOpenings: [(name: String, resource: SharedResource, index: LogIndex)] = []
  private var proposedClosings: [UInt64: LogIndex] = [:]
  private var lastApplied: (logTime: LogTime, at: Moment) = (.zero, .zero)
  /// A search for an idle session that found none is not repeated at once. The empty name stands for all.
  private var lastVainSearch: [String: Moment] = [:]

  /// By how much the proposals under way will change the number of sessions and leases.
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

  /// What was proposed for these places has been applied, or never will be.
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

  /// - Parameter name: nil stands for anybody.
  mutating func idlestSession(of name: String?, at now: Moment) -> UInt64? {
    if let last = lastVainSearch[name ?? ""], now - last < .seconds(1) { return nil }
    let time = logTime(at: now)
    let found = openSessions { time - $0.lastActive >= Self.idleAfter && (name == nil || $0.owner == name) }.first
    if found == nil { lastVainSearch[name ?? ""] = now }
    return found
  }
}

extension ApplyReport {
  /// - Parameter writer: the proven name of the entry's caller, or empty.
  mutating func noteHoldings(in effects: [StateEffect], of writer: String) {
    for effect in effects {
      switch effect {
      case .putSession(let id, let head):
        guard let held = Holdings.Held(head) else { continue }
        // One session often writes many entries in a row.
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
