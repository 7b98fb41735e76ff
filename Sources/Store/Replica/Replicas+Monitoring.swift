package import QuartetBase
import QuartetRaft

/// Accessors for the node's logging and metrics.
extension Replicas {
  /// How often a node reports its disk space to its peers. Even an idle link is never silent for longer.
  package static var spaceReportInterval: Interval { SpaceTable.repetition }

  package func keyspace(of group: GroupID) -> String { slot(group).map { groups[$0].keyspace } ?? "\(group)" }

  package func nodeName(of replica: ReplicaID, in group: GroupID) -> String {
    slot(group).flatMap { node($0, replica) }?.name ?? "replica \(replica)"
  }

  /// The long polls that wait at this node, for each keyspace.
  package var openWatches: [(keyspace: String, count: Int)] { groups.map { ($0.keyspace, $0.watches.count) } }

  /// Like the next function, it is mutating although it changes nothing. The event loop would otherwise copy all
  /// replicas for each call.
  package mutating func peer(on link: LinkID) -> NodeID? { links.node(of: link) }

  /// Calls `body` for each group that this node leads. Unlike building the status, this is cheap enough for every turn
  /// of the event loop.
  package mutating func forEachLedGroup(
    _ body: (_ group: GroupID, _ keyspace: String, _ term: Term, _ last: LogIndex, _ commit: LogIndex) -> Void
  ) {
    for slot in groups.indices where groups[slot].raft.role == .leader {
      body(
        groups[slot].group, groups[slot].keyspace, groups[slot].raft.term, groups[slot].raft.lastIndex,
        groups[slot].raft.commit)
    }
  }
}
