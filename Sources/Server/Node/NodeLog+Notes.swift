import QuartetBase
import QuartetLogging
import QuartetRaft
import QuartetReplica
import QuartetWire

extension NodeLog {
  /// Tells an administrator what happened to the replicas.
  func note(_ note: ReplicaNote, of replicas: Replicas) {
    func name(_ group: GroupID) -> String { "keyspace \(replicas.keyspace(of: group))" }
    switch note {
    case .raft(let group, let note): self.note(note, name(group)) { replicas.nodeName(of: $0, in: group) }
    case .peerRefused(let node, let refusal):
      warning("refused \(node): \(replicas.explain(refusal, refused: "\(node)", by: self.node))")
    case .refusedBy(let node, let refusal):
      warning("refused by \(node): \(replicas.explain(refusal, refused: self.node, by: "\(node)"))")
    case .leftService(let group, let reason): error("\(name(group)) left service: \(reason)")
    case .inDoubt(let group):
      error(
        "\(name(group)) is unavailable: replicas differ, and too few have reported a digest to decide which is right. Start the nodes that "
          + "are down; if that does not help, see 'Replicas that differ' in RECOVERY.md")
    case .rebuilding(let group, let peer):
      warning("\(name(group)) is being rebuilt on \(peer.map { "\($0)" } ?? "a node that is gone") from the state of this node")
    case .rebuilt(let group, let index): warning("\(name(group)) was rebuilt at index \(index) and is back in service")
    case .snapshotSent(let group, let node, let index): info("\(name(group)) sent its snapshot at index \(index) to \(node)")
    case .snapshotInstalled(let group, let index): info("\(name(group)) installed a snapshot at index \(index)")
    case .snapshotNotNeeded(let group): info("\(name(group)) has caught up from the log, and discards the incoming snapshot")
    case .snapshotFailed(let failure): warning(NodeWarnings.snapshotFailure(failure))
    case .missingFiles:
      let problem = replicas.missingFilesText.map { LogLine(.error, "this node is out of service: \($0)") }
      write(problem ?? LogLine(.info, "all data files are back in their places, and this node is in service again"))
    // Of interest where it is counted.
    case .leaseRanOut, .fateTold: break
    case .allReplicasHandedOver: info("this node no longer leads any keyspace")
    case .membershipRefused(let group, let refusal): warning("\(name(group)): a membership change was refused: \(refusal)")
    case .membersProposed(let group, let next):
      let members = next.members.map { "\($0.node) (\($0.role), replica \($0.replica))" }
      info("\(name(group)) is changing its members to \(members.joined(separator: ", "))")
    case .readmitted(let group, let replica): info("this node is a member of \(name(group)) again, as replica \(replica)")
    // The node logs it where it counts it.
    case .callerRefused, .slowRequest, .upkeepFailed: break
    case .supplierCut(let cut):
      switch cut.purpose {
      case .isolation: warning("disconnecting from \(cut.subject), which is being isolated")
      case .drill: warning("disconnecting from the nodes of \(cut.subject) for a drill")
      case .endOfDrill: info("reconnecting to the nodes of \(cut.subject): the drill is over")
      }
    case .cutEnded(let cut, let keyspace):
      let reason = keyspace.map { "'\($0)' has no majority without the disconnected nodes" } ?? "the deliberate partition has reached its time limit"
      warning("reconnecting to \(cut.subject): \(reason)")
    case .putBack:
      warning(
        "less time has passed here than at other nodes: this machine was paused, or rolled back to a memory snapshot; "
          + "the node rejoins once other nodes have reported what it missed")
    }
  }

  private func note(_ note: Note, _ group: String, name: (ReplicaID) -> String) {
    switch note {
    case .becameRole(let role, let term): debug("\(group) is \(role.rawValue) in term \(term)")
    case .leaderChanged(let leader, let term):
      debug("\(group) follows \(leader.map(name) ?? "nobody") in term \(term)")
    case .truncated(let index): info("\(group) dropped uncommitted entries from \(index) on")
    case .peerLost(let replica, let acknowledged, let last):
      error("\(group): \(name(replica)) acknowledged entry \(acknowledged), but its log now ends at \(last): it has lost entries")
    case .hashDiffers(let replica, let index):
      error("\(group): \(name(replica)) has a different entry \(index) with the same term: one of the logs is corrupt")
    case .configurationChanged(let index): info("\(group) has a new configuration, entry \(index)")
    case .transferEnded(let succeeded): debug("\(group) \(succeeded ? "handed" : "could not hand") its leadership over")
    case .leftJoint(let index): info("\(group) has left the joint configuration of entry \(index)")
    case .lostQuorum: warning("stepping down as leader of \(group): no response from a majority")
    case .abdicated(let replica): warning("\(group) transfers leadership to \(name(replica)): this node's disk is not responding")
    case .steppingDown(let replica, .drained): info("\(group) transfers leadership to \(name(replica)): this node is drained")
    case .steppingDown(let replica, _):
      warning("\(group) transfers leadership to \(name(replica)): this node fails its health probes")
    case .resigned: warning("stepping down as leader of \(group): a quorum responds, but log entries are not replicated in time")
    // Under overload as often as there are turns: clients are told, and a log that grows with the load would fill the disk.
    case .tailFull, .skippedBack: break
    case .resumedVoting: info("this node's replica of \(group) has caught up and votes again")
    }
  }
}
