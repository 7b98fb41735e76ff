import QuartetAdministration
import QuartetBase
package import QuartetTopology
package import QuartetWire

/// Whether a keyspace takes writes and what it may lose. Every command that judges a loss asks this type.
///
/// It is computed from typed facts alone. When in doubt it does not count a replica.
package struct KeyspaceHealth {
  package struct Replica {
    package var node: String
    package var status: NodeStatus
    package var group: NodeStatus.Group
    package var facts: NodeStatus.ReplicaFacts

    package var detail: NodeStatus.GroupDetail? { status.detail?.groups.first { $0.group == group.group } }
    var era: UInt32 { Term(group.term).era }
  }

  /// For so long a leader may not have heard a follower, or a write to disk may take, before callers notice.
  static let delayMax = Interval.seconds(2)
  /// A follower that does not answer the command either is taken for gone after some heartbeats.
  static let doubleSilenceMax = Interval.milliseconds(500)
  /// Entries that a replica may be behind and still count as caught up: what a busy leader has on its way.
  private static let lagMax: UInt64 = 4_096

  package let name: String
  /// In the order of the nodes. Nodes that did not answer are missing.
  package let replicas: [Replica]
  /// It is nil unless the keyspace is to be ruled at home.
  package let home: HomeWish?
  private let nodes: [NodeAnswer]
  private let isolated: Set<String>
  /// The present voters, by name: one list, or both halves of a joint configuration.
  private var halves: [[String]] = []
  /// The replica that a majority of the present voters follows. Failing that, one that leads these voters by its own
  /// word.
  package private(set) var leader: Replica?
  /// The leaders of a split brain. They have outdated voters, or a term of an earlier era.
  private(set) var rivals: [(node: String, voters: [String])] = []
  /// Why it takes no writes now; nil when it does.
  package private(set) var problem: WriteProblem?
  /// The nodes that the leader has heard lately, and that are in service and caught up.
  package private(set) var working: Set<String> = []
  /// Those of them that could carry the keyspace on after a loss. Empty while there is a problem.
  private(set) var dependable: Set<String> = []

  /// - Parameter wanted: the members by the control rows. It is empty if there are no rows.
  package init(
    _ name: String, of nodes: [NodeAnswer], wanted: Set<String> = [], home: HomeWish? = nil,
    isolated: Set<String> = []
  ) {
    self.isolated = isolated
    self.name = name
    self.home = home
    self.nodes = nodes
    replicas = nodes.compactMap { node in
      guard let status = node.status, !node.hasOtherStore,
        let group = status.groups.first(where: { $0.keyspace == name }),
        let facts = status.facts.replicas.first(where: { $0.group == group.group })
      else { return nil }
      return Replica(node: node.name, status: status, group: group, facts: facts)
    }
    findLeader(wanted: home?.voters ?? wanted)
    problem = findProblem()
    guard let leader, hasMajority(leader) else { return }
    working = Set(replicas.filter { works($0, under: leader) }.map(\.node))
    if problem == nil { dependable = fullyLinked(working.filter { node($0)?.lacksRoom == false }) }
  }

  package var term: UInt64 { leader?.group.term ?? replicas.map(\.group.term).max() ?? 0 }
  /// A leader that opens an era looks like a rival if it answered just before, and its followers just after.
  var mayBeElecting: Bool { problem?.mayEndByElection == true || (leader == nil && !rivals.isEmpty) }
  package var voters: Set<String> { Set(halves.joined()) }

  // MARK: What may be lost

  package var margin: SurvivalMargin { margin(without: []) }

  /// What may be lost once these nodes are lost too.
  package func margin(without lost: Set<String>) -> SurvivalMargin { SurvivalMargin(ofAll: [standing(without: lost)]) }

  func standing(without lost: Set<String> = []) -> (electorate: Electorate, healthy: Set<NodeID>) {
    let lists = halves.map { $0.compactMap(describe).map { Voter($0) } }
    let electorate = Electorate(voters: lists.first ?? [], outgoing: lists.dropFirst().first ?? [])
    return (electorate, Set(dependable.subtracting(lost).compactMap { NodeID($0) }))
  }

  /// Whether the losses that `goal` names could be borne now. That of the nation which rules the keyspace is excepted.
  package func meets(_ goal: SurvivalGoal) -> Bool {
    var domains = Dictionary(grouping: voters.compactMap(describe)) { goal.dimension.value(of: $0) }
    if goal.dimension == .nation, isRuledAtHome {
      domains[name] = nil
      if domains.isEmpty { return true }
    }
    return !domains.isEmpty
      && domains.values.allSatisfy { domain in
        let left = margin(without: Set(domain.map(\.id.name)))
        return left.writesPossible && (left.nodes > 0 || !goal.thenOneNodeMore)
      }
  }

  /// A voter that no node describes counts as one of a supplier of its own.
  private func describe(_ voter: String) -> NodeDescription? {
    guard let id = NodeID(voter), let supplier = node(voter).flatMap({ Supplier($0.file.supplier) }) ?? Supplier(voter)
    else { return nil }
    return NodeDescription(
      id: id, nation: node(voter).flatMap { Nation($0.file.nation) } ?? .england, supplier: supplier,
      labels: node(voter)?.row?.node.labels ?? [])
  }

  private func works(_ replica: Replica, under leader: Replica) -> Bool {
    guard replica.facts.serves, ["leader", "follower"].contains(replica.group.role),
      replica.group.lag <= Self.lagMax, takesEntries(replica.node, from: leader)
    else { return false }
    guard let follower = leader.group.followers.first(where: { $0.node == replica.node }) else { return true }
    return follower.match > 0 && follower.lag <= Self.lagMax && follower.state != "snapshot"
  }

  /// Whether a node that does not vote yet has what the leader has, but for what is on its way.
  func hasCaughtUp(learner name: String) -> Bool {
    guard let leader, let replica = replica(name), replica.facts.serves, replica.group.receiving == 0,
      let follower = leader.group.followers.first(where: { $0.node == name })
    else { return false }
    return follower.match > 0 && follower.state != "snapshot"
      && replica.group.applied + Self.lagMax >= leader.group.commit
  }

  /// Leaves out nodes until all the others are linked. A link to the leader is no help once the leader is lost.
  private func fullyLinked(_ names: Set<String>) -> Set<String> {
    let broken = names.map { name in (count: names.count { !areLinked(name, $0) }, name: name) }
    guard let worst = broken.max(by: <), worst.count > 0 else { return names }
    return fullyLinked(names.subtracting([worst.name]))
  }

  // MARK: Who leads

  private mutating func findLeader(wanted: Set<String>) {
    // Old copies of disks stay in an earlier era. Within an era, a later configuration has a higher index. Where a
    // node tells no index, the voters nearest to the members count.
    let era = replicas.map(\.era).max()
    let current = replicas.filter { $0.era == era }
    let knowsIndexes = replicas.allSatisfy { $0.facts.configurationIndex > 0 }
    let members = Set(nodes.map(\.name))
    func rank(_ replica: Replica) -> (UInt64, Int, UInt64, UInt64) {
      let group = replica.group
      return knowsIndexes
        ? (replica.facts.configurationIndex, 0, group.term, group.lastIndex)
        : (0, -members.symmetricDifference(group.voters).count, group.term, group.lastIndex)
    }
    // Before feature level 4, old copies are in the same era and can change their voters, at any index. So the very
    // members on record come first, if they have a leader or most of them agree.
    let agreeing = current.filter { Set($0.group.voters) == wanted && $0.group.outgoing.isEmpty }
    let onRecord = agreeing.count > wanted.count / 2 ? agreeing : agreeing.filter { !$0.group.leader.isEmpty }
    guard let newest = (onRecord.isEmpty ? current : onRecord).max(by: { rank($0) < rank($1) })?.group else { return }
    halves = [newest.voters, newest.outgoing].filter { !$0.isEmpty }
    let claimants = replicas.filter { $0.group.role == "leader" }.sorted { $0.group.term > $1.group.term }
    let eligible = claimants.filter { $0.era == era }
    leader = eligible.first(where: hasMajority) ?? eligible.first { $0.group.voters == newest.voters }
    if let group = leader?.group { halves = [group.voters, group.outgoing].filter { !$0.isEmpty } }
    rivals = claimants.filter { Set($0.group.voters) != Set(halves.first ?? []) }.map { ($0.node, $0.group.voters) }
    // Followers tell too, because their leader may be a removed node, which is not asked.
    for group in replicas.filter({ $0.era != era }).map(\.group) where !group.leader.isEmpty {
      guard group.lastContact <= Self.delayMax, group.leader != leader?.node else { continue }
      if !rivals.contains(where: { $0.node == group.leader }) { rivals.append((group.leader, group.voters)) }
    }
  }

  /// A node that does not answer the command, but that a follower has just heard as its leader.
  var leaderHeardByFollowers: String? {
    guard leader == nil else { return nil }
    let following = replicas.map(\.group).filter { $0.role == "follower" && $0.lastContact <= Self.doubleSilenceMax }
    return following.map(\.leader).first { !$0.isEmpty && node($0)?.status == nil }
  }

  private func hasMajority(_ claimant: Replica) -> Bool {
    halves.allSatisfy { half in half.count { follows($0, claimant) } >= Electorate.quorum(of: half.count) }
  }

  /// Whether the keyspace has a leader, and that leader has not heard this voter lately.
  package func isCutOff(_ name: String) -> Bool {
    guard let leader, voters.contains(name), hasMajority(leader) else { return false }
    return !follows(name, leader)
  }

  private func follows(_ name: String, _ leader: Replica) -> Bool {
    if name == leader.node { return true }
    let limit = node(name)?.status == nil ? Self.doubleSilenceMax : Self.delayMax
    return leader.facts.heard.contains(name) && areLinked(name, leader.node)
      && leader.group.followers.contains { $0.node == name && $0.lastContact <= limit }
      && replica(name)?.group.term ?? 0 <= leader.group.term
  }

  private func takesEntries(_ name: String, from leader: Replica) -> Bool {
    // A replica with another history answers heartbeats, but takes no entry before it is rebuilt.
    let hasOtherHistory =
      replica(name)?.group.role == "quarantined" && leader.group.followers.contains { $0.node == name && $0.match == 0 }
    return !hasOtherHistory && follows(name, leader) && node(name)?.status?.fsyncAge ?? .zero <= Self.delayMax
  }

  // MARK: What stands in the way of writes

  private func findProblem() -> WriteProblem? {
    let leader = leader.flatMap { hasMajority($0) ? $0 : nil }
    for half in halves {
      let needed = Electorate.quorum(of: half.count)
      let able = leader.map { leader in half.filter { takesEntries($0, from: leader) } } ?? electors(among: half)
      guard able.count >= needed else { return .noMajority(shortage(of: half, able: able)) }
      let full = half.filter { node($0)?.status?.facts.isDiskFull == true }
      guard Set(able).subtracting(full).count >= needed else { return .full(full) }
      let low = half.filter { node($0)?.lacksRoom == true }
      guard Set(able).subtracting(low).count >= needed else { return .noRoom(low) }
    }
    guard let leader else { return leaderHeardByFollowers.map { .leaderUnreachable($0) } ?? .noLeader }
    // The leader also knows what nodes said that do not answer now.
    return leader.detail.flatMap { $0.writeRefusal.isEmpty ? nil : .refusedByLeader($0.writeRefusal) }
  }

  /// The most voters that one candidate could get the votes of.
  private func electors(among half: [String]) -> [String] {
    let voting = half.filter { name in
      guard let replica = replica(name), replica.group.role != "suspended" else { return false }
      return !rivals.contains { $0.node == replica.group.leader }
    }
    return voting.map { candidate in voting.filter { areLinked(candidate, $0) } }.max { $0.count < $1.count } ?? []
  }

  private func shortage(of half: [String], able: [String]) -> WriteProblem.Shortage {
    let missing = half.filter { !able.contains($0) }
    let running = missing.filter { node($0)?.status != nil }
    let whole = half.count { able.contains($0) || replica($0)?.facts.hasLostEntries == false }
    let needsAbsent = whole < Electorate.quorum(of: half.count) && half.contains { replica($0) == nil }
    return WriteProblem.Shortage(
      able: able.count, voters: half.count, absent: missing.filter { !running.contains($0) },
      isolated: missing.filter(isolated.contains), idle: running.count,
      waitsWithoutEnd: needsAbsent && running.contains { replica($0)?.facts.hasLostEntries ?? true })
  }

  // MARK: Nodes

  private func node(_ name: String) -> NodeAnswer? { nodes.first { $0.name == name } }
  package func replica(_ name: String) -> Replica? { replicas.first { $0.node == name } }

  /// True unless one of the two says that it has no connection to the other.
  private func areLinked(_ one: String, _ other: String) -> Bool {
    [(one, other), (other, one)].allSatisfy { from, to in
      replica(from)?.status.peers.first { $0.node == to }?.isConnected ?? true
    }
  }
}

extension SurvivalMargin {
  /// Orders margins from the one that bears least.
  var rank: (Int, Int, Int, Int) { (writesPossible ? 1 : 0, nodes, -harmfulSuppliers.count, -harmfulNations.count) }
}
