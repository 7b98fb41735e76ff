public import QuartetBase
public import QuartetRaft
import QuartetTopology

/// Who is to belong to a group, put together from the rows.
public struct GroupGoal: Hashable, Sendable {
  /// Sorted by replica id. Invariant: each replica and each node once, none departing, and at least one voter.
  public let members: [Member]
  /// Nodes that nobody may talk to: the group does without their votes at once.
  public let isolated: Set<NodeID>
  /// Losses that the group may become unable to bear.
  public internal(set) var acceptedLosses: Set<NamedLoss>

  /// Rows that contradict one another, or the group.
  public enum Fault: Error, Hashable, Sendable, CustomStringConvertible {
    /// Neither a row nor the group's configuration tells where the node stands.
    case unknownNode(NodeID)
    case notAMember(NodeID, NodeRow.State)
    case otherStore(NodeID)

    public var description: String {
      switch self {
      case .unknownNode(let node): "node \(node) is to hold a replica but has no row"
      case .notAMember(let node, let state): "node \(node) is to hold a replica but is \(state.rawValue)"
      case .otherStore(let node): "node \(node) is to hold a replica on another store than its row names"
      }
    }
  }

  /// Nodes without a row are founders that nobody has changed: `present` tells what genesis said of them.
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
