import QuartetAdministration
import QuartetBase
import QuartetRaft

/// One node in a membership change: its current role, its desired role and its failure.
struct Place: Hashable {
  enum Wish: CaseIterable {
    case absent, voter, learner
    /// The replica is replaced by a new one, in a new data directory on the same node.
    case replacedVoter, replacedLearner
  }
  enum Loss {
    case none
    /// The node is down, so neither its current replica nor a new one responds.
    case node
    /// The present replica is gone; a new one on the same node works.
    case disk
  }
  /// The node's current role, or nil if it is not in the group.
  var now: MemberRole?
  var wish: Wish
  var loss = Loss.none

  /// Every distinct combination. A node outside the group has no replica to replace, so those cases are omitted.
  static let all: [Place] = {
    var places = [Place(now: nil, wish: .absent)]
    for loss in [Loss.none, .node] {
      places += [.voter, .learner].map { Place(now: nil, wish: $0, loss: loss) }
      for now in [MemberRole.voter, .learner] {
        places += Wish.allCases.map { Place(now: now, wish: $0, loss: loss) }
      }
    }
    for now in [MemberRole.voter, .learner] {
      places += [.replacedVoter, .replacedLearner].map { Place(now: now, wish: $0, loss: .disk) }
    }
    return places
  }()

  /// The combinations without learners or replacements.
  static let voting = all.filter { $0.now != .learner && ($0.wish == .absent || $0.wish == .voter) }
}

/// A test case for a membership change: a group's current members, desired members and dead nodes. Nodes and their
/// replicas are numbered from 1, and new replicas from 11.
struct Shape {
  var places: [Place]
  /// The supplier of each node. If empty, all nodes have the same supplier.
  var suppliers: [String] = []

  private func member(_ node: Int, _ role: MemberRole, isNew: Bool = false) -> Member {
    var member = Self.member(node, role, isNew: isNew)
    if !suppliers.isEmpty { member.supplier = suppliers[node - 1] }
    return member
  }

  static func member(_ node: Int, _ role: MemberRole, isNew: Bool = false) -> Member {
    let replica = UInt64(isNew ? node + 10 : node)
    return Member(
      replica: ReplicaID(replica), node: NodeID("node-\(node)")!, store: Identifier(high: 1, low: replica), role: role,
      nation: .wales, supplier: "a")
  }

  var present: Configuration {
    Configuration(
      members: places.enumerated().compactMap { node, place in place.now.map { member(node + 1, $0) } })
  }

  var desired: Configuration {
    Configuration(
      members: places.enumerated().compactMap { node, place in
        switch place.wish {
        case .absent: nil
        case .voter: member(node + 1, .voter)
        case .learner: member(node + 1, .learner)
        case .replacedVoter: member(node + 1, .voter, isNew: true)
        case .replacedLearner: member(node + 1, .learner, isNew: true)
        }
      })
  }

  var dead: Set<ReplicaID> {
    var dead: Set<ReplicaID> = []
    for (node, place) in places.enumerated() where place.loss != .none {
      dead.insert(Self.member(node + 1, .voter).replica)
      if place.loss == .node { dead.insert(Self.member(node + 1, .voter, isNew: true).replica) }
    }
    return dead
  }

  /// Returns the desired membership. By default it accepts that the loss of any node may stop writes.
  func goal(acceptsLosses: Bool = true) throws -> GroupGoal {
    let desired = desired.members
    let losses = places.indices.map { NamedLoss.node(NodeID("node-\($0 + 1)")!) }
    let row = try GroupRow(
      members: desired.map { GroupRow.Replica(replica: $0.replica, node: $0.node, store: $0.store, role: $0.role) },
      acceptedLosses: acceptsLosses ? losses : [])
    // Node metadata is irrelevant here, so the nodes' descriptions come from the configuration instead.
    return try GroupGoal(row, nodes: [:], present: Configuration(members: desired))
  }

  /// Calls `body` with every combination of `count` nodes from `kinds`, starting with `first` if given. Permutations
  /// are skipped, because the order of nodes only breaks ties.
  static func forEach(_ count: Int, of kinds: [Place], first: Int? = nil, _ body: (Shape) -> Void) {
    var chosen = first.map { [$0] } ?? []
    func fill() {
      guard chosen.count < count else { return body(Shape(places: chosen.map { kinds[$0] })) }
      for kind in (chosen.last ?? 0)..<kinds.count {
        chosen.append(kind)
        fill()
        chosen.removeLast()
      }
    }
    fill()
  }
}
