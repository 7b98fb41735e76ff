public import QuartetBase
import QuartetRaft
import QuartetWire

/// Reports split brains that do not resolve by themselves. Nothing here affects consensus.
extension Replicas {
  /// How long a divergent node is still reported after its last connection attempt.
  private static let rivalMemory = Interval.seconds(10)

  /// Returns the recently refused nodes that may have a divergent history of a keyspace.
  public func rivals(at now: Moment) -> [(node: NodeID, keyspace: String)] {
    groups.flatMap { group in
      group.refusedRivals.filter { now - $0.value < Self.rivalMemory }.keys.sorted().map { ($0, group.keyspace) }
    }
  }

  /// The keyspaces in which this node is barred from campaigning because its log is from an earlier era, and no leader
  /// is known that could catch it up.
  public var bannedKeyspaces: [String] {
    groups.filter { $0.raft.isBanned && $0.raft.leader == nil && $0.causes.absence == nil }.map(\.keyspace)
  }

  /// Records that a refused peer may hold writes from a split brain, so that the status can report it.
  ///
  /// The sign is that the peer's last log entry is from an earlier era, and either differs from this node's entry or is
  /// already compacted here. A refused peer never hears from the leader, so it never sets such writes aside, and its
  /// handshake is the only evidence of them.
  mutating func noteRefusedRival(_ hello: PeerHello, at now: Moment) {
    for end in hello.logs {
      guard let slot = slot(end.group), groups[slot].raft.leader != nil, !groups[slot].raft.isCatchingUp,
        end.last.term.era < groups[slot].raft.committedEra, groups[slot].raft.term(at: end.last.index) != end.last.term
      else { continue }
      groups[slot].refusedRivals[hello.node] = now
    }
  }
}
