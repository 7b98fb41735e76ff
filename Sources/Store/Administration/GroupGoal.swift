public import QuartetBase
public import QuartetRaft
import QuartetTopology

/// The desired membership of one Raft group, derived from the cluster metadata.
public struct GroupGoal: Hashable, Sendable {
  /// Sorted by replica id. Invariant: each replica and each node once, none departing, and at least one voter.
  public let members: [Member]
  /// The nodes of isolated suppliers. The group removes them as voters without waiting for replacements.
  public let isolated: Set<NodeID>
  /// The failures that the group need not tolerate after the change, because an administrator accepted the risk.
  public internal(set) var acceptedLosses: Set<NamedLoss>

  /// An inconsistency within the metadata, or between the metadata and the group's configuration.
  public enum Fault: Error, Hashable, Sendable, CustomStringConvertible {
    /// Neither the metadata nor the group's configuration describes this node.
    case unknownNode(NodeID)
    case notAMember(NodeID, NodeRow.State)
    case otherStore(NodeID)

    public var description: String {
      switch self {
      case .unknownNode(let node): "node \(node) is assigned a replica but is missing from the cluster metadata"
      case .notAMember(let node, let state): "node \(node) is assigned a replica but is \(state.rawValue)"
      case .otherStore(let node): "node \(node) and its replica are recorded with different data directories"
      }
    }
  }

  /// Combines a group's row with its nodes' rows. A node without a row is unchanged since bootstrap, so its details
  /// come from the current configuration, `present`.
  public init(_ row: GroupRow, nodes: [NodeID: NodeRow], present: Configuration) throws(Fault) {
    var members: [Member] = []
    for wanted in row.members {
      var member: Member
      if let node = nodes[wanted.node] {
        guard node.state == .member else { throw .notAMember(wanted.node, node.state) }
        guard node.store == wanted.store else { throw .otherStore(wanted.node) }
        member = Member(
          replica: wanted.replica, node: wanted.node, store: wanted.store, role: wanted.role, nation: node.node.nation,
          supplier: node.node.supplier.name,
          labels: node.node.labels.map { Member.Label(name: $0.name, value: $0.value) })
      } else {
        guard let founder = present.member(on: wanted.node) else { throw .unknownNode(wanted.node) }
        guard founder.store == wanted.store else { throw .otherStore(wanted.node) }
        member = founder
        member.replica = wanted.replica
        member.role = wanted.role
      }
      members.append(member)
    }
    self.members = members
    acceptedLosses = Set(row.acceptedLosses)
    isolated = Set(nodes.filter { $0.value.state == .isolated }.keys)
  }

  func member(_ replica: ReplicaID) -> Member? { members.first { $0.replica == replica } }
}
