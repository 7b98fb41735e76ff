import QuartetAdministration
import QuartetBase
import QuartetRaft
package import QuartetWire

/// Why a cluster member refuses connections from this node. Each reason means that the cluster has excluded or replaced
/// this node, so the refusal is not a temporary fault.
enum Rejection: Sendable {
  /// This node's certificate is revoked.
  case revoked
  /// This node's data directory was removed from the cluster, or replaced by another.
  case removed
  /// The member belongs to a cluster that was bootstrapped later, for example by a restore.
  case superseded
}

/// Tracks the cluster members that refuse connections from this node.
///
/// After a restart, a replica waits for the other voters, but eventually continues without the unreachable ones. It
/// must not treat a member that refuses it as unreachable, or nodes restored from old disk copies could elect each
/// other.
extension Replicas {
  /// Records whether the member `node` refuses this node.
  /// - Parameter why: nil if the member has accepted this node, or this node does not accept the member.
  mutating func noteRejection(_ why: Rejection?, by node: NodeID, at now: Moment, into effects: inout [ReplicaEffect]) {
    guard rejections[node] != why, why == nil || !cuts.silences(node) else { return }
    rejections[node] = why
    followRejections(at: now, into: &effects)
  }

  /// Tells each replica whether any current member refuses this node. While one does, a rejoining replica keeps waiting
  /// for the voters that have not answered, instead of timing out.
  mutating func followRejections(at now: Moment, into effects: inout [ReplicaEffect]) {
    let members = rejectingMembers
    // Stop voting only if nodes of two suppliers report that a newer cluster has replaced this one. A single supplier's
    // nodes may be running on disks left over from a test restore, which must not stop the live cluster.
    let suppliers = members.filter { rejections[$0] == .superseded }.compactMap { placement(of: $0)?.supplier }
    let hasChanged = causes.noteSuperseded(Set(suppliers).count >= 2)
    for slot in groups.indices {
      groups[slot].raft.isRefused = !members.isEmpty
      if hasChanged { updateSuspension(slot, at: now, into: &effects) }
    }
  }

  /// Classifies a peer's refusal. Returns nil unless it shows that this node was removed or its cluster replaced.
  /// - Parameter refusal: a refusal that ``believed(_:)`` has verified.
  func rejection(by refusal: PeerRefusal) -> Rejection? {
    if case .otherCluster(let cluster) = refusal, cluster == successor?.cluster { return .superseded }
    return confirmsRemoval(refusal) ? .removed : nil
  }

  /// Whether a peer's refusal and this node's own metadata agree that its data directory was removed or replaced.
  func confirmsRemoval(_ refusal: PeerRefusal) -> Bool {
    guard refusal == .notAMember || refusal.isOfOtherStore, let own = control.rows.nodes[configuration.node] else {
      return false
    }
    return own.replaced.contains(store) || (own.store == store && own.state != .member)
  }

  /// Returns the message for a refused handshake, with groups named by their keyspaces.
  package func explain(_ refusal: PeerRefusal, refused: String, by refuser: String) -> String {
    refusal.text(refused: refused, by: refuser, keyspace: { self.keyspace(of: $0) })
  }

  private var rejectingMembers: [NodeID] {
    rejections.keys.filter { control.rows.nodes[$0] == nil ? member($0) != nil : isRecordedMember($0) }.sorted()
  }

  /// Status text that names the members whose refusal blocks this node, and says what to do. Empty if there are none.
  var rejectionText: String {
    let members = rejectingMembers
    guard !members.isEmpty, nodeAvailability.has(.supersededCluster) || groups.contains(where: \.raft.isAsking) else {
      return ""
    }
    let names = members.map(\.name).joined(separator: ", ")
    let reasons = members.compactMap { rejections[$0] }
    let advice =
      if reasons.contains(.removed) {
        "it was removed from the cluster. Stop it, and add it again with an empty data directory"
      } else if reasons.contains(.superseded) {
        "a newer cluster was found, which has either replaced this node's cluster or is only a test "
          + "restore. See 'A disk of another cluster' in RECOVERY.md before you stop a node"
      } else {
        "its certificate is revoked. Give it a new key and certificate, or undo the revocation"
      }
    return "this node cannot rejoin while it is refused by \(names): \(advice). If the refusal is mistaken, "
      + "stop \(names) and restart this node"
  }
}
