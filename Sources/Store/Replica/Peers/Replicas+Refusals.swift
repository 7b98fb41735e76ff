import QuartetAdministration
import QuartetBase
import QuartetRaft
import QuartetWire

/// Why a member refuses this node, where that shows that the cluster has gone on without it.
enum Rejection: Sendable {
  case revoked
  case removed
  /// The member belongs to a cluster that was founded later, as by a restore.
  case superseded
}

/// A member that refuses this node is not silent. If replicas did without it after a start, restored copies would
/// elect each other.
extension Replicas {
  /// - Parameter why: nil if the member has accepted this node, or this node does not accept the member.
  mutating func noteRejection(_ why: Rejection?, by node: NodeID, at now: Moment, into effects: inout [ReplicaEffect]) {
    guard rejections[node] != why, why == nil || !cuts.silences(node) else { return }
    rejections[node] = why
    followRejections(at: now, into: &effects)
  }

  /// Tells the replicas whether they may do without silent voters. The control rows decide whose word counts.
  mutating func followRejections(at now: Moment, into effects: inout [ReplicaEffect]) {
    let members = rejectingMembers
    // One supplier's disks may be left from a trial of a restore, and must not stop the cluster that is in use.
    let suppliers = members.filter { rejections[$0] == .superseded }.compactMap { placement(of: $0)?.supplier }
    let hasChanged = causes.noteSuperseded(Set(suppliers).count >= 2)
    for slot in groups.indices {
      groups[slot].raft.isRefused = !members.isEmpty
      if hasChanged { updateSuspension(slot, at: now, into: &effects) }
    }
  }

  /// - Parameter refusal: as far as it is ``believed(_:)``.
  func rejection(by refusal: PeerRefusal) -> Rejection? {
    if case .otherCluster(let cluster) = refusal, cluster == successor?.cluster { return .superseded }
    return confirmsRemoval(refusal) ? .removed : nil
  }

  /// Whether a refusal says what the control rows say: that this store was removed or replaced.
  func confirmsRemoval(_ refusal: PeerRefusal) -> Bool {
    guard refusal == .notAMember || refusal.isOfOtherStore, let own = control.rows.nodes[configuration.node] else {
      return false
    }
    return own.replaced.contains(store) || (own.store == store && own.state != .member)
  }

  private var rejectingMembers: [NodeID] {
    rejections.keys.filter { control.rows.nodes[$0] == nil ? member($0) != nil : isRecordedMember($0) }.sorted()
  }

  /// Names the members that keep this node from taking part, and the way out. It is empty if there are none.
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
        "a cluster that was founded later has taken the place of its cluster, unless that was only a trial of a "
          + "restore. See 'A disk of another cluster' in RECOVERY.md before you stop a node"
      } else {
        "its certificate is revoked. Give it a new key and certificate, or undo the revocation"
      }
    return "takes no part while it is refused by \(names): \(advice). If the refusal is wrong, stop \(names) and "
      + "restart this node"
  }
}
