import QuartetAdministration
import QuartetBase
import QuartetRaft
import QuartetWire

/// Why a member refuses this node, where that shows that the cluster has gone on without it.
enum Rejection: Sendable {
  case revoked
  case removed
}

/// A member that refuses this node is not silent. If replicas did without it after a start, restored copies would
/// elect each other.
extension Replicas {
  /// - Parameter why: nil if the member has accepted this node, or this node does not accept the member.
  mutating func noteRejection(_ why: Rejection?, by node: NodeID) {
    guard rejections[node] != why else { return }
    rejections[node] = why
    followRejections()
  }

  /// Tells the replicas whether they may do without silent voters. The control rows decide whose word counts.
  mutating func followRejections() {
    let isRefused = !rejectingMembers.isEmpty
    for slot in groups.indices { groups[slot].raft.isRefused = isRefused }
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
    guard !members.isEmpty, groups.contains(where: \.raft.isAsking) else { return "" }
    let names = members.map(\.name).joined(separator: ", ")
    let advice =
      members.contains { rejections[$0] == .removed }
      ? "it was removed from the cluster. Stop it, and add it again with an empty data directory"
      : "its certificate is revoked. Give it a new key and certificate, or undo the revocation"
    return "takes no part while it is refused by \(names): \(advice). If the refusal is wrong, stop \(names) and "
      + "restart this node"
  }
}
