import QuartetBase
import QuartetModel
import QuartetWire

/// What one name has written lately at one leader, and which shares it has met there.
struct Spending: Sendable {
  /// A command that renews or ends a session or a lease.
  struct Upkeep: Hashable, Sendable {
    let id: UInt64
    let ends: Bool
  }

  /// The shortest lease lasts four times as long.
  private static let upkeepPause: Interval = .milliseconds(500)
  /// A name may write the bytes of so much time at once.
  private static let advance: Interval = .seconds(2)
  /// Whatever a name has written, it may write again after this time.
  private static let debtMax: Interval = .seconds(10)
  private static let window: Interval = .seconds(5)

  /// Bytes are paid for with time.
  private var paidUntil: Moment = .zero
  private var windowStart: Moment = .zero
  private var bytesOfWindow: Int = 0
  private var bytesOfWindowBefore: Int = 0
  private var lastMet: [SharedResource: Moment] = [:]
  /// What has passed although the bytes were used up, and since when that is counted.
  private var passed: Set<Upkeep> = []
  private var passedSince: Moment = .zero
  private(set) var refusals: UInt64 = 0
  private(set) var lastActive: Moment = .zero

  /// A small write costs the nodes far more than its bytes, so each write and each operation counts for some.
  static func cost(of command: Command, bytes: Int) -> Int {
    guard case .transaction(let transaction) = command.body else { return bytes + 512 }
    return bytes + 512 + 128 * (transaction.success.count + transaction.failure.count)
  }

  static func time(for cost: Int, atRate rate: Int) -> Interval { .seconds(1) * Int64(cost) / Int64(rate) }

  func isUsedUp(at now: Moment) -> Bool { paidUntil > now + Self.advance }

  mutating func spend(_ cost: Int, atRate rate: Int, at now: Moment) {
    paidUntil = min(max(paidUntil, now) + Self.time(for: cost, atRate: rate), now + Self.debtMax)
    lastActive = now
    if now - windowStart >= Self.window {
      let follows = now - windowStart < Self.window * 2
      bytesOfWindowBefore = follows ? bytesOfWindow : 0
      windowStart = follows ? windowStart + Self.window : now
      bytesOfWindow = 0
    }
    bytesOfWindow += cost
  }

  /// The mean of the last five to ten seconds.
  func bytesPerSecond(at now: Moment) -> Int {
    let age = now - windowStart
    guard age < Self.window * 2 else { return 0 }
    let (bytes, time) =
      age < Self.window ? (bytesOfWindowBefore + bytesOfWindow, Self.window + age) : (bytesOfWindow, age)
    return bytes * 1_000 / Int(time.milliseconds)
  }

  /// Returns false if the same has only just passed. So no lease lapses, and yet renewals cannot flood the log.
  mutating func letPass(_ upkeep: Upkeep, at now: Moment) -> Bool {
    if now - passedSince >= Self.upkeepPause {
      passed = []
      passedSince = now
    }
    return passed.insert(upkeep).inserted
  }

  /// - Parameter resource: nil if the name is within its share, and others have taken the room.
  mutating func noteRefusal(for resource: SharedResource?, at now: Moment) {
    refusals += 1
    if let resource { lastMet[resource] = now }
    lastActive = now
  }

  func met(at now: Moment) -> [SharedResource] {
    SharedResource.allCases.filter { resource in
      lastMet[resource].map { now - $0 < CallerUse.refusalsShownFor } ?? false
    }
  }
}
