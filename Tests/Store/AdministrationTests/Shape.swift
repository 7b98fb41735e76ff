import QuartetAdministration
import QuartetBase
import QuartetRaft

/// One node's part in a change of members.
struct Place: Hashable {
  enum Wish: CaseIterable {
    case absent, voter, learner
    /// A new replica, on a new store of the same node.
    case replacedVoter, replacedLearner
  }
  enum Loss {
    case none
    /// Whatever replica the node holds or is to hold does not answer.
    case node
    /// The present replica is gone; a new one on the same node works.
    case disk
  }
  /// Nil: not in the group.
  var now: MemberRole?
  var wish: Wish
  var loss = Loss.none

  /// All that differ, each once: a node outside the group has nothing to replace.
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

  /// Those in which each node votes or is not in the group.
  static let voting = all.filter { $0.now != .learner && ($0.wish == .absent || $0.wish == .voter) }
}

/// A group with its wishes and its dead nodes. Nodes are numbered from 1, and so are their replicas; new ones from 11.
struct Shape {
  var places: [Place]
  /// Who runs each node; all the same one when empty.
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

  /// With the loss of every node accepted, unless told otherwise.
  func goal(acceptsLosses: Bool = true) throws -> GroupGoal {
    let desired = desired.members
    let losses = places.indices.map { NamedLoss.node(NodeID("node-\($0 + 1)")!) }
    let row = try GroupRow(
      members: desired.map { GroupRow.Replica(replica: $0.replica, node: $0.node, store: $0.store, role: $0.role) },
      acceptedLosses: acceptsLosses ? losses : [])
    // What is not the group's business here: the founders' descriptions stand for the rows of nodes.
    return try GroupGoal(row, nodes: [:], present: Configuration(members: desired))
  }

  /// Calls `body` with every way to fill `count` nodes from `kinds`, the first of them with `first` if given, but for the
  /// order: which node is which changes nothing but which of several equals is taken first.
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
