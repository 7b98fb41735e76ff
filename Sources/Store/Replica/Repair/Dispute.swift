public import QuartetBase
import QuartetWire

/// Records that other voters reported a different state digest from this replica's, and that no majority has decided
/// which is right.
///
/// It is kept on disk. Otherwise a wrong replica could restart, lead, and give its state to others.
public struct Dispute: Hashable, Sendable {
  /// The log index at which the digests differed. Agreement at an earlier index does not resolve the dispute.
  public var index: LogIndex
  /// The voters that disagreed, sorted. Empty if the stored record was unreadable, in which case it may have been any
  /// voter.
  public var opponents: [ReplicaID]

  public init(index: LogIndex, opponents: [ReplicaID]) {
    self.index = index
    self.opponents = opponents
  }
}

extension DigestReport {
  /// A report that asks the leader for a new digest comparison. Index zero marks it, because no
  /// real digest has that index.
  static func request(_ group: GroupID) -> DigestReport {
    DigestReport(group: group, index: .zero, chainHead: .zero, setHash: .zero)
  }
}
