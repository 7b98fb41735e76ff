public import QuartetBase

/// Names a lease of one keyspace. It is the revision of the grant, so it is never used twice.
public struct LeaseID: Hashable, Comparable, Sendable, CustomStringConvertible {
  public let rawValue: UInt64
  public init(_ rawValue: UInt64) { self.rawValue = rawValue }
  public static func < (left: Self, right: Self) -> Bool { left.rawValue < right.rawValue }
  public var description: String { "\(rawValue)" }
}

/// What a ``Transaction`` does to leases in place of compares and operations.
public enum LeaseStep: Hashable, Sendable {
  case grant(timeToLive: Interval)
  case renew(LeaseID)
  /// Ends the lease and deletes its keys.
  case revoke(LeaseID)
  case inspect(LeaseID)
  /// Lists the caller's leases.
  case list
  /// Ends leases that are due at the entry's own log time. Only a leader proposes it.
  case expire
}

/// A lease, as its owner is told of it.
public struct LeaseState: Hashable, Sendable {
  public static let timesToLive: ClosedRange<Interval> = .seconds(2)...Limits.keepForMax
  public static let keysMax = 128

  public var id: LeaseID
  public var timeToLive: Interval
  /// It lives at least so long, unless it is revoked.
  public var remaining: Interval
  /// The keys that end with it, ascending. Only ``LeaseStep/inspect(_:)`` tells them.
  public var keys: [Key] = []
}

extension Transaction {
  public init(_ step: LeaseStep) {
    self.init(success: [])
    leaseStep = step
  }

  package var usesLeases: Bool { leaseStep != nil || !leases.isEmpty }

  /// Says why the use of leases is refused whatever the state. It is nil if nothing is wrong.
  package var leaseProblem: String? {
    guard let leaseStep else {
      guard !leases.isEmpty else { return nil }
      var unused = leases
      for case .put(let key, _, _) in success + failure { unused[key] = nil }
      return unused.isEmpty ? nil : "a lease is given for a key that the transaction does not put"
    }
    guard self == Transaction(leaseStep) else { return "a step of a lease takes no compares, operations or keys" }
    switch leaseStep {
    case .grant(let time) where !LeaseState.timesToLive.contains(time):
      return "a lease's time to live must be between 2 seconds and 7 days"
    case .expire: return "only a leader ends leases by their time: revoke the lease instead"
    case .grant, .renew, .revoke, .inspect, .list: return nil
    }
  }
}

extension CommandBody {
  package var usesLeases: Bool {
    if case .transaction(let transaction) = self { transaction.usesLeases } else { false }
  }

  package var leaseProblem: String? {
    if case .transaction(let transaction) = self { transaction.leaseProblem } else { nil }
  }
}
