public import QuartetBase
import QuartetRaft
import QuartetWire

/// What a node reports of a split brain that does not end by itself. Nothing here affects consensus.
extension Replicas {
  /// A rival is reported for so long after it was last heard.
  private static let rivalMemory = Interval.seconds(10)

  /// The refused nodes that may have another history of a keyspace, as far as they were heard lately.
  public func rivals(at now: Moment) -> [(node: NodeID, keyspace: String)] {
    groups.flatMap { group in
      group.refusedRivals.filter { now - $0.value < Self.rivalMemory }.keys.sorted().map { ($0, group.keyspace) }
    }
  }

  /// The keyspaces in which this node may not campaign, and has no leader that would end that.
  public var bannedKeyspaces: [String] {
    groups.filter { $0.raft.isBanned && $0.raft.leader == nil && $0.causes.absence == nil }.map(\.keyspace)
  }

  /// A node that is refused at its greeting never sets its writes aside. Only the ends of its logs show what it has.
  /// An end that is compacted here may be another history's too.
  mutating func noteRefusedRival(_ hello: PeerHello, at now: Moment) {
    for end in hello.logs {
      guard let slot = slot(end.group), groups[slot].raft.leader != nil, !groups[slot].raft.isCatchingUp,
        end.last.term.era < groups[slot].raft.committedEra, groups[slot].raft.term(at: end.last.index) != end.last.term
      else { continue }
      groups[slot].refusedRivals[hello.node] = now
    }
  }
}
