public import QuartetBase

/// Identifies a lease within a keyspace. The id is the revision at which the lease was granted, so it is never reused.
public struct LeaseID: Hashable, Comparable, Sendable, CustomStringConvertible {
  public let rawValue: UInt64
  public init(_ rawValue: UInt64) { self.rawValue = rawValue }
  public static func < (left: Self, right: Self) -> Bool { left.rawValue < right.rawValue }
  public var description: String { "\(rawValue)" }
}

/// A lease operation. A ``Transaction`` that carries one has no compares and no key operations.
public enum LeaseStep: Hashable, Sendable {
  case grant(timeToLive: Interval)
  case renew(LeaseID)
  /// Ends the lease and deletes its keys.
  case revoke(LeaseID)
  case inspect(LeaseID)
  /// Lists the caller's leases.
  case list
  /// Ends leases that have expired as of this log entry's time. Only a leader proposes this step.
  case expire
}

/// The state of a lease, as reported to its owner.
public struct LeaseState: Hashable, Sendable {
  public static let timesToLive: ClosedRange<Interval> = .seconds(2)...Limits.keepForMax
  public static let keysMax = 128

  public var id: LeaseID
  public var timeToLive: Interval
  /// The minimum time until the lease expires. It can still be revoked earlier.
  public var remaining: Interval
  /// The keys that are deleted when the lease ends, sorted. Only ``LeaseStep/inspect(_:)`` fills this in.
  public var keys: [Key] = []
}

extension Transaction {
  public init(_ step: LeaseStep) {
    self.init(success: [])
    leaseStep = step
  }

  package var usesLeases: Bool { leaseStep != nil || !leases.isEmpty }

  /// Validates the transaction's use of leases without reading the state. Returns an error message, or nil if it is
  /// valid.
  package var leaseProblem: String? {
    guard let leaseStep else {
      guard !leases.isEmpty else { return nil }
      var unused = leases
      for case .put(let key, _, _) in success + failure { unused[key] = nil }
      return unused.isEmpty ? nil : "a lease can only be attached to a key that the same transaction puts"
    }
    guard self == Transaction(leaseStep) else {
      return "a lease operation cannot be combined with compares, other operations or keys"
    }
    switch leaseStep {
    case .grant(let time) where !LeaseState.timesToLive.contains(time):
      return "a lease's time to live must be between 2 seconds and 7 days"
    case .expire: return "only the leader may expire leases: revoke the lease instead"
    case .grant, .renew, .revoke, .inspect, .list: return nil
    }
  }
}

extension CommandBody {
  package var usesLeases: Bool {
    if case .transaction(let transaction) = self { transaction.usesLeases } else { false }
  }

  package var renewsLease: Bool {
    if case .transaction(let transaction) = self, case .renew? = transaction.leaseStep { true } else { false }
  }

  package var leaseProblem: String? {
    if case .transaction(let transaction) = self { transaction.leaseProblem } else { nil }
  }
}
