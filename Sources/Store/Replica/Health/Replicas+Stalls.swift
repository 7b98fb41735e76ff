package import QuartetBase
import QuartetRaft

/// The last failure of a snapshot of one keyspace at this node.
public struct SnapshotFailure: Hashable, Sendable {
  package let keyspace: String
  package let error: StorageError
  /// The nodes that the snapshot was for. It is empty if this node was receiving it.
  package let receivers: [NodeID]
}

/// Finds the replicas that are behind and make no progress, for which waiting is not enough.
extension Replicas {
  package static var followerStallLimit: Interval { .seconds(10) }

  package var snapshotFailures: [SnapshotFailure] { groups.compactMap(\.snapshotFailure) }

  /// The followers that answer this leader, but have taken neither entries nor a snapshot for a while.
  package var stalledFollowers: [(node: NodeID, keyspace: String)] {
    groups.indices.flatMap { slot in
      let stalled: [ReplicaID] = groups[slot].followerStalls.filter { $0.value.duration >= Self.followerStallLimit }
        .map(\.key)
      return stalled.compactMap { node(slot, $0) }.sorted().map { ($0, groups[slot].keyspace) }
    }
  }

  var stalledNodes: [String] {
    let own: [NodeID] = [configuration.node]
    let nodes: [NodeID] =
      snapshotFailures.flatMap { $0.receivers.isEmpty ? own : $0.receivers } + snapshotShortages.compactMap(\.waiting)
      + stalledFollowers.map(\.node) + (isStalled ? own : [])
    return Set(nodes).sorted().map(\.name)
  }

  mutating func noteSnapshotFailure(
    _ slot: Int, _ error: StorageError, receivers: [ReplicaID], into effects: inout [ReplicaEffect]
  ) {
    let failure = SnapshotFailure(
      keyspace: groups[slot].keyspace, error: error, receivers: receivers.compactMap { node(slot, $0) })
    groups[slot].snapshotFailure = failure
    effects.append(.note(.snapshotFailed(failure)))
  }

  mutating func measureFollowerStalls(_ slot: Int, after elapsed: Interval, at now: Moment) {
    let commit: LogIndex = groups[slot].raft.commit
    let silenceMax: Interval = configuration.timing.electionMax
    let heard: [Progress] = groups[slot].raft.progress.filter { follower in
      guard let contact = follower.lastContact else { return false }
      return now - contact < silenceMax
    }
    var timers: [ReplicaID: StallTimer] = [:]
    // A suspended follower gives its own reason.
    for follower in heard where follower.match < commit && !follower.isSuspended {
      guard groups[slot].sending?.peers.contains(where: { $0.replica == follower.replica }) != true else { continue }
      var timer: StallTimer = groups[slot].followerStalls[follower.replica] ?? StallTimer()
      timer.observe(follower.match, goal: follower.match + 1, after: elapsed)
      timers[follower.replica] = timer
    }
    groups[slot].followerStalls = timers

    // Clear a failure to send a snapshot when no follower needs one, because no retry will come to clear it.
    guard groups[slot].snapshotFailure?.receivers.isEmpty == false else { return }
    let first: LogIndex = groups[slot].raft.firstIndex
    if !heard.contains(where: { $0.match + 1 < first || groups[slot].sick.contains($0.replica) }) {
      groups[slot].snapshotFailure = nil
    }
  }
}
