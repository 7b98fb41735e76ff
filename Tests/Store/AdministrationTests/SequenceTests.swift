import QuartetAdministration
import QuartetBase
import QuartetRaft
import QuartetTopology
import Testing

/// The changes that administrators ask for most, step by step.
@Suite("Sequences of steps")
struct SequenceTests {
  private static let ready = ReplicaCondition(isReachable: true, isHealthy: true, hasCaughtUp: true)

  private func conditions(_ replicas: ClosedRange<UInt64>, without dead: [UInt64] = []) -> [ReplicaID: ReplicaCondition]
  {
    var conditions = Dictionary(uniqueKeysWithValues: replicas.map { (ReplicaID($0), Self.ready) })
    for replica in dead { conditions[ReplicaID(replica)] = .unknown }
    return conditions
  }

  private func voters(_ nodes: [Int]) -> Configuration {
    Configuration(members: nodes.map { Shape.member($0, .voter) })
  }

  private func row(_ members: [Member]) throws -> GroupRow {
    try GroupRow(
      members: members.map { GroupRow.Replica(replica: $0.replica, node: $0.node, store: $0.store, role: $0.role) })
  }

  private func node(_ member: Member, _ state: NodeRow.State = .member) throws -> [NodeID: NodeRow] {
    let description = NodeDescription(id: member.node, nation: member.nation, supplier: Supplier(member.supplier)!)
    return [member.node: try NodeRow(node: description, store: member.store, state: state)]
  }

  @Test("A lost disk: the old replica leaves and the new one learns in one entry, then it votes")
  func replace() throws {
    let present = voters([1, 2, 3, 4, 5])
    var new = Shape.member(2, .voter, isNew: true)
    let rest = present.members.filter { $0.node != new.node }
    let goal = try GroupGoal(row(rest + [new]), nodes: node(new), present: present)
    new.role = .learner
    let learning = Configuration(members: rest + [new])
    #expect(goal.nextStep(from: present, conditions: conditions(1...5, without: [2])) == .propose(learning))

    let wait = goal.nextStep(from: learning, conditions: conditions(1...5))
    guard case .wait(let reason) = wait else { return #expect(Bool(false), "\(wait)") }
    #expect(reason.description == "replica 12 on node-2 cannot be reached")

    let desired = Configuration(members: goal.members)
    #expect(goal.nextStep(from: learning, conditions: conditions(1...12)) == .propose(desired))
    #expect(goal.nextStep(from: desired, conditions: conditions(1...12)) == .done)
  }

  @Test("Isolated nodes leave by one joint change, though they answer and a new node does not")
  func isolate() throws {
    let present = voters([1, 2, 3, 4, 5, 6, 7])
    let new = Shape.member(8, .voter)
    let nodes = try node(present.members[1], .isolated).merging(node(present.members[4], .isolated)) { $1 }
      .merging(node(new)) { $1 }
    let goal = try GroupGoal(row(voters([1, 3, 4, 6, 7, 8]).members), nodes: nodes, present: present)
    guard case .propose(let joint) = goal.nextStep(from: present, conditions: conditions(1...7)) else {
      return #expect(Bool(false), "no proposal")
    }
    #expect(joint.outgoing == present.incoming)
    #expect(joint.incoming == voters([1, 3, 4, 6, 7]).incoming)
    #expect(joint.member(new.replica)?.role == .learner)
  }

  @Test("Of three lost disks one stays lost: the others vote as far as that helps")
  func late() throws {
    let present = voters([1, 2, 3, 4, 5, 6, 7])
    let new = [5, 6, 7].map { Shape.member($0, .voter, isNew: true) }
    let nodes = try new.reduce(into: [:]) { nodes, member in nodes.merge(try node(member)) { $1 } }
    let goal = try GroupGoal(row(voters([1, 2, 3, 4]).members + new), nodes: nodes, present: present)
    var walk = Walk(from: present, to: goal, dead: Set([5, 6, 7, 17].map { ReplicaID($0) }))
    guard case .wait(.newcomers(let absentees)) = try walk.run() else { return #expect(Bool(false), "no wait") }
    #expect(absentees.map(\.replica) == [ReplicaID(17)])
    #expect(walk.present.incoming == [1, 2, 3, 4, 15].map { ReplicaID($0) })
  }

  @Test("A voter becomes a witness by way of a learner")
  func witness() throws {
    let present = voters([1, 2, 3, 4, 5])
    let goal = try GroupGoal(
      row(voters([1, 2, 4, 5]).members + [Shape.member(3, .witness)]), nodes: [:], present: present)
    var walk = Walk(from: present, to: goal, dead: [])
    #expect(try walk.run() == .done)
    #expect(walk.passed.map { $0.member(ReplicaID(3))?.role } == [.learner, .witness])
  }

  @Test("Waits say for whom and why")
  func words() throws {
    let present = voters([1, 2, 3])
    let goal = try GroupGoal(row(voters([1, 2]).members), nodes: [:], present: present)
    #expect(
      goal.nextStep(from: present, conditions: conditions(1...3))
        == .wait(.losses([.node(NodeID("node-1")!), .node(NodeID("node-2")!)])))
    func wait(_ present: Configuration, _ conditions: [ReplicaID: ReplicaCondition]) -> String? {
      guard case .wait(let reason) = goal.nextStep(from: present, conditions: conditions) else { return nil }
      return reason.description
    }
    #expect(wait(present, conditions(1...3))?.hasSuffix("with --accept-loss-of 'node node-1, node node-2'") == true)
    #expect(
      wait(present, conditions(1...3, without: [1, 3]))
        == "the group accepts no writes: 1 of 3 voters is ready, 2 needed; replica 1 on node-1 cannot be reached, replica 3 on node-3 cannot be reached"
    )
    #expect(
      wait(present, conditions(1...3, without: [2]))
        == "the new voter set would lack a quorum: 1 of 2 voters is ready, 2 needed; replica 2 on node-2 cannot be reached"
    )
    var moved = present
    moved.members[0].store = Identifier(high: 9, low: 9)
    #expect(wait(moved, conditions(1...3))?.contains("needs a new replica id") == true)
  }

  @Test("Rows that contradict one another give no goal")
  func contradictions() throws {
    let present = voters([1, 2, 3])
    let new = Shape.member(4, .voter)
    #expect(throws: GroupGoal.Fault.unknownNode(new.node)) {
      try GroupGoal(row([new]), nodes: [:], present: present)
    }
    #expect(throws: GroupGoal.Fault.notAMember(new.node, .removed)) {
      try GroupGoal(row([new]), nodes: node(new, .removed), present: present)
    }
    #expect(throws: GroupGoal.Fault.otherStore(NodeID("node-2")!)) {
      try GroupGoal(row([Shape.member(2, .voter, isNew: true)]), nodes: [:], present: present)
    }
  }
}
