import QuartetBase
import QuartetModel
import QuartetWire

/// The write rate limiter for one caller at one leader. It also records which quotas the caller has recently exceeded.
struct Spending: Sendable {
  /// A command that renews or ends a session or a lease.
  struct RenewalOrClose: Hashable, Sendable {
    let id: UInt64
    let ends: Bool
  }

  /// A renewal may bypass the rate limit once per this interval, which is a quarter of the shortest lease.
  private static let upkeepPause: Interval = .milliseconds(500)
  /// The burst allowance. For example, 2 s lets a caller that is limited to 1 MiB/s write 2 MiB at once.
  private static let advance: Interval = .seconds(2)
  /// The cap on a caller's debt. However much it has written, it may write again after this time.
  private static let debtMax: Interval = .seconds(10)
  private static let window: Interval = .seconds(5)

  /// The time by which the caller could have written all its bytes so far at its allowed rate. Each write advances this
  /// by its cost divided by that rate, and the caller is throttled while it is too far in the future.
  private var paidUntil: Moment = .zero
  private var windowStart: Moment = .zero
  private var bytesOfWindow: Int = 0
  private var bytesOfWindowBefore: Int = 0
  private var lastMet: [SharedResource: Moment] = [:]
  /// The renewals and closings that have bypassed the rate limit since `passedSince`.
  private var passed: Set<RenewalOrClose> = []
  private var passedSince: Moment = .zero
  /// The last write that used up the burst allowance by itself, and the debt that it added.
  private var oversized: (index: LogIndex, debt: Interval)?
  private var nextRefund: Moment = .zero
  private(set) var refusals: UInt64 = 0
  private(set) var lastActive: Moment = .zero

  /// Returns the bytes to charge for a command. Each command and operation adds a fixed overhead, because a small write
  /// costs the nodes far more than its size suggests.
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

  mutating func noteProposal(costing cost: Int, atRate rate: Int, as index: LogIndex) {
    let debt: Interval = min(Self.time(for: cost, atRate: rate), Self.debtMax)
    if debt > Self.advance { oversized = (index, debt) }
  }

  /// Cancels the debt of an oversized write that has failed its compares. Otherwise that debt would refuse the request's
  /// second commit, however long its caller had waited before the first. The next refund comes no sooner than the debt
  /// would have been paid, so that failing writes stay limited.
  mutating func refundFailedWrite(at index: LogIndex, now: Moment) {
    guard let oversized, oversized.index == index, now >= nextRefund else { return }
    paidUntil = paidUntil - oversized.debt
    nextRefund = now + oversized.debt
  }

  /// Returns the mean write rate over the last five to ten seconds.
  func bytesPerSecond(at now: Moment) -> Int {
    let age = now - windowStart
    guard age < Self.window * 2 else { return 0 }
    let (bytes, time) =
      age < Self.window ? (bytesOfWindowBefore + bytesOfWindow, Self.window + age) : (bytesOfWindow, age)
    return bytes * 1_000 / Int(time.milliseconds)
  }

  /// Lets a renewal or closing bypass the rate limit once per `upkeepPause`, and returns false for further attempts. A
  /// throttled caller thus keeps its leases, but cannot flood the log with renewals.
  mutating func allowBypass(_ upkeep: RenewalOrClose, at now: Moment) -> Bool {
    if now - passedSince >= Self.upkeepPause {
      passed = []
      passedSince = now
    }
    return passed.insert(upkeep).inserted
  }

  /// Records a refused request.
  /// - Parameter resource: the exceeded quota, or nil if the request was refused because the keyspace is full.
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
