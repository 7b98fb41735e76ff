import QuartetAdministration
import QuartetBase

@testable import QuartetRaft

/// Follows the steps from one configuration to another, with a leader of ``RaftGroup`` that accepts or refuses each.
struct Walk {
  struct Fault: Error, CustomStringConvertible {
    var description: String
  }

  let goal: GroupGoal
  let dead: Set<ReplicaID>
  private(set) var present: Configuration
  private var caughtUp: Set<ReplicaID>
  /// Each configuration that was in force on the way, joint ones included.
  private(set) var passed: [Configuration] = []

  init(from present: Configuration, to goal: GroupGoal, dead: Set<ReplicaID>) {
    self.present = present
    self.goal = goal
    self.dead = dead
    caughtUp = Set(present.incoming)
  }

  /// - Returns: `.done`, or a wait that cannot end until a dead node returns.
  mutating func run() throws -> MembershipStep {
    for _ in 0..<60 {
      let step = goal.nextStep(from: present, conditions: conditions)
      switch step {
      case .done: return step
      case .propose(let next): try take(next)
      case .wait(.newcomers(let absentees)):
        // Let learners catch up only while the leader waits for them, so that a premature promotion is detected.
        let alive = absentees.filter { !dead.contains($0.replica) }.map(\.replica)
        if alive.isEmpty { return step }
        guard caughtUp.isDisjoint(with: alive) else { throw Fault(description: "waits for \(alive), which are ready") }
        caughtUp.formUnion(alive)
      case .wait: return step
      }
    }
    throw Fault(description: "no end after 60 steps")
  }

  private var conditions: [ReplicaID: ReplicaCondition] {
    var conditions: [ReplicaID: ReplicaCondition] = [:]
    for member in present.members {
      let isAlive = !dead.contains(member.replica)
      conditions[member.replica] = ReplicaCondition(
        isReachable: isAlive, isHealthy: isAlive, hasCaughtUp: isAlive && caughtUp.contains(member.replica))
    }
    return conditions
  }

  private mutating func take(_ next: Configuration) throws {
    var leader = try makeLeader()
    var effects = Effects()
    leader.change(next, into: &effects)
    if let refused = effects.refused.first { throw Fault(description: "\(refused.reason) for \(next)") }
    try check(next)
    present = next
    guard next.isJoint else { return }
    guard goal.nextStep(from: next, conditions: conditions) == .wait(.joint(nil)) else {
      throw Fault(description: "a joint configuration that can be committed is not waited for")
    }
    leader.commit = leader.configurations.latest.index
    leader.leaveJointWhenCommitted(into: &effects)
    present = leader.configurations.latest.configuration
    guard !present.isJoint else { throw Fault(description: "the joint configuration was not left") }
    try check(present)
  }

  /// Checks, independently of the code under test, that the configuration has a quorum of live, caught-up voters.
  private mutating func check(_ configuration: Configuration) throws {
    for half in [configuration.incoming, configuration.outgoing] where !half.isEmpty {
      let ready = half.filter { !dead.contains($0) && caughtUp.contains($0) }
      guard ready.count * 2 > half.count else { throw Fault(description: "only \(ready) of \(half) can vote") }
    }
    passed.append(configuration)
  }

  /// Returns a live voter as the leader, with its whole log committed. Its followers' progress matches `caughtUp`.
  private func makeLeader() throws -> RaftGroup {
    let committed = LogIndex(1_000)
    guard let own = present.members.first(where: { $0.votes && !dead.contains($0.replica) }) else {
      throw Fault(description: "nobody can lead")
    }
    let mark = LogMark(index: committed, term: Term(1), hash: .zero, logTime: .zero)
    var group = RaftGroup(
      RestoredState(
        group: GroupID(1), epoch: 1, replica: own.replica,
        hardState: HardState(term: Term(1), votedFor: nil, suspended: false),
        snapshot: SnapshotMark(mark: mark, configuration: present, configurationIndex: committed), tail: [], trail: [],
        configurations: [], applied: committed, bootCount: 1, seed: 1), timing: Timing(), at: .zero)
    group.role = .leader
    group.lead.termStart = committed
    group.lead.peers = present.members.filter { $0.replica != own.replica }.map { member in
      var peer = Progress(replica: member.replica, next: committed + 1, at: .zero)
      if !dead.contains(member.replica) {
        peer.state = .replicate
        if caughtUp.contains(member.replica) { peer.match = committed }
      }
      return peer
    }
    return group
  }
}
