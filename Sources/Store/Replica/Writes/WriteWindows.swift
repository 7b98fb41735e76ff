import QuartetBase
import QuartetModel
import QuartetRights

/// Limits how many costly transactions of one caller are in a keyspace's log at once. The others wait at the leader.
///
/// Entries are applied in order, so every write waits for all costly ones before it. A caller's window for large
/// transactions and those over ranges begins at one, and grows while they turn out cheap. A costly one closes it to one
/// again. Other transactions have a window only after one of them was costly, by returning megabytes.
struct WriteWindows: Sendable {
  struct Owner: Hashable, Sendable {
    let requester: Requester
    /// Whether the window is for large transactions and those over ranges.
    let isWide: Bool
  }

  struct Write: Sendable {
    let client: ClientToken
    let command: [UInt8]
    let caller: Caller?
    let arrived: Moment
  }

  private struct Window: Sendable {
    let owner: Owner
    var size: Int = 1
    var inLog: [(index: LogIndex, bytes: Int)] = []
    var waiting: [Write] = []
    /// The window does not grow before this moment.
    var closedUntil: Moment = .zero
    /// It is set while the window lets nothing through.
    var restsUntil: Moment?
    var lastUse: Moment

    var waitingBytes: Int { waiting.reduce(0) { $0 + $1.command.count } }

    var hasRoom: Bool {
      restsUntil == nil && inLog.count < size && inLog.reduce(0) { $0 + $1.bytes } < WriteWindows.bytesMax
    }
  }

  static let sizeMax: Int = 8
  /// The bytes from which a transaction counts as large, and those that fill a window.
  private static let largeBytes: Int = 256 << 10
  private static let bytesMax: Int = 2 << 20
  /// How long a costly transaction keeps the window at one, and how long an unused window is kept.
  static let memory: Interval = .seconds(5)
  /// A write that has waited this long is refused, because its caller has probably given up.
  static let patience: Interval = .seconds(10)
  static let waitingBytesMax: Int = Limits.uncommittedBytesMax
  static let allWaitingBytesMax: Int = 4 * waitingBytesMax

  /// An array, so that writes are released in the same order in every run.
  private var windows: [Window] = []

  var isEmpty: Bool { windows.isEmpty }

  static func isWide(_ transaction: Transaction) -> Bool {
    transaction.isWide || transaction.encodedBytes >= largeBytes
  }

  private func place(of owner: Owner) -> Int? { windows.firstIndex { $0.owner == owner } }

  private mutating func place(making owner: Owner, at now: Moment) -> Int {
    if let place = place(of: owner) { return place }
    windows.append(Window(owner: owner, lastUse: now))
    return windows.count - 1
  }

  func limits(_ owner: Owner) -> Bool { owner.isWide || place(of: owner) != nil }

  func hasRoom(for owner: Owner) -> Bool {
    guard let place = place(of: owner) else { return true }
    return windows[place].waiting.isEmpty && windows[place].hasRoom
  }

  /// Returns false if too many writes wait already, of this owner or of all together.
  mutating func hold(_ write: Write, of owner: Owner) -> Bool {
    let place: Int = place(making: owner, at: write.arrived)
    // Callers with little waiting are exempt from the total, so that a few heavy ones cannot shut them out.
    let isLight: Bool = windows[place].waitingBytes + write.command.count <= Self.largeBytes
    guard windows[place].waiting.count < Limits.sessionWindowMax, windows[place].waitingBytes < Self.waitingBytesMax,
      isLight || windows.reduce(0, { $0 + $1.waitingBytes }) < Self.allWaitingBytesMax
    else { return false }
    windows[place].waiting.append(write)
    return true
  }

  mutating func noteProposal(of owner: Owner, as index: LogIndex, bytes: Int, at now: Moment) {
    let place: Int = place(making: owner, at: now)
    windows[place].inLog.append((index, bytes))
    windows[place].lastUse = now
  }

  /// - Parameter rest: how long the caller's next transaction must wait.
  mutating func noteCostly(_ owner: Owner, rest: Interval?, at now: Moment) {
    let place: Int = place(making: owner, at: now)
    windows[place].size = 1
    windows[place].closedUntil = now + Self.memory
    windows[place].restsUntil = rest.map { now + min($0, .seconds(1)) }
  }

  /// Forgets the entries that are applied, and those from `next` on, which were refused or truncated.
  mutating func settle(applied: LogIndex, next: LogIndex, at now: Moment) {
    for place in windows.indices {
      let done: Int = windows[place].inLog.count { $0.index <= applied }
      if now >= windows[place].closedUntil { windows[place].size = min(windows[place].size + done, Self.sizeMax) }
      windows[place].inLog.removeAll { $0.index <= applied || $0.index >= next }
      if let end = windows[place].restsUntil, now >= end { windows[place].restsUntil = nil }
    }
    windows.removeAll { window in
      let isUnused: Bool = window.inLog.isEmpty && now - window.lastUse >= Self.memory
      return window.waiting.isEmpty && now >= window.closedUntil && (isUnused || !window.owner.isWide)
    }
  }

  /// Takes out a write for which its window has room.
  mutating func takeNext(where mayPropose: (Owner) -> Bool) -> Write? {
    let place: Int? = windows.firstIndex { !$0.waiting.isEmpty && $0.hasRoom && mayPropose($0.owner) }
    return place.map { windows[$0].waiting.removeFirst() }
  }

  mutating func takeWaiting(where isTaken: (Write) -> Bool) -> [Write] {
    let taken: [Write] = windows.flatMap { $0.waiting.filter(isTaken) }
    if !taken.isEmpty { for place in windows.indices { windows[place].waiting.removeAll(where: isTaken) } }
    return taken
  }
}
