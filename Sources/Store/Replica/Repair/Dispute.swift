public import QuartetBase
import QuartetWire

/// Voters reported another state than this replica has, and no majority has decided yet.
///
/// It is kept on disk. Otherwise a wrong replica could restart, lead, and give its state to others.
public struct Dispute: Hashable, Sendable {
  /// Where they differed. Agreement at an earlier index settles nothing.
  public var index: LogIndex
  /// Ascending. Empty when the record was unreadable: then it may have been any voter.
  public var opponents: [ReplicaID]

  public init(index: LogIndex, opponents: [ReplicaID]) {
    self.index = index
    self.opponents = opponents
  }
}

extension DigestReport {
  /// Asks the leader for a new comparison, from protocol 2 on. No state is ever reported at index zero.
  static func request(_ group: GroupID) -> DigestReport {
    DigestReport(group: group, index: .zero, chainHead: .zero, setHash: .zero)
  }
}
