import QuartetAdministration
import QuartetBase
package import QuartetTopology
package import QuartetWire

/// Determines whether a keyspace takes writes, and which failures it can tolerate. Commands use this type to judge
/// whether losing a node is safe.
///
/// It is computed from the structured fields of the nodes' status, without parsing messages. When in doubt, it does not
/// count a replica as healthy.
package struct KeyspaceHealth {
  package struct Replica {
    package var node: String
    package var status: NodeStatus
    package var group: NodeStatus.Group
    package var facts: NodeStatus.ReplicaFacts

    package var detail: NodeStatus.GroupDetail? { status.detail.groups.first { $0.group == group.group } }
    var era: UInt32 { Term(group.term).era }
  }

  /// The longest gap in a leader's contact with a follower, and the longest disk write, that still count as healthy.
  /// Clients would notice longer delays.
  static let delayMax = Interval.seconds(2)
  /// A stricter limit than `delayMax`, for a follower that does not answer this command either. It counts as failed
  /// once the leader has had no contact with it for this long, which is a few heartbeats.
  static let doubleSilenceMax = Interval.milliseconds(500)
  /// How many entries a replica may lag and still count as caught up. A busy leader can have this many in flight.
  private static let lagMax: UInt64 = 4_096

  package let name: String
  /// The keyspace's replicas, in the order of the nodes. Nodes that did not answer are missing.
  package let replicas: [Replica]
  /// The keyspace's local quorum policy, or nil if it has none.
  package let home: HomeWish?
  private let nodes: [NodeAnswer]
  private let isolated: Set<String>
  /// The present voters, by name: one list, or both halves of a joint configuration.
  private var halves: [[String]] = []
  /// The replica that a majority of the current voters follows. Failing that, a replica that claims to lead these
  /// voters.
  package private(set) var leader: Replica?
  /// Other nodes that claim to lead, which indicates a split brain. Each has an outdated voter set, or is in an earlier
  /// era, which means that it has missed a membership change.
  private(set) var rivals: [(node: String, voters: [String])] = []
  /// Why the keyspace takes no writes, or nil if it does.
  package private(set) var problem: WriteProblem?
  /// The nodes that are in recent contact with the leader, in service and caught up.
  package private(set) var working: Set<String> = []
  /// The working nodes that could keep the keyspace running after a failure: they have disk space and are connected to
  /// each other. Empty if the keyspace refuses writes.
  private(set) var dependable: Set<String> = []

  /// - Parameter wanted: the members according to the cluster metadata, or empty if it lists none.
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
  /// True if an election may be in progress, so that requesting the status again could help.
  ///
  /// It is also true for an apparent split brain, which can be an artefact of timing. If the leader answered just
  /// before a membership change and its followers just after, the leader seems to have missed that change.
  var mayBeElecting: Bool { problem?.mayEndByElection == true || (leader == nil && !rivals.isEmpty) }
  package var voters: Set<String> { Set(halves.joined()) }

  // MARK: Fault tolerance

  package var margin: SurvivalMargin { margin(without: []) }

  /// The further failures that the keyspace could tolerate after losing the nodes in `lost`.
  package func margin(without lost: Set<String>) -> SurvivalMargin { SurvivalMargin(ofAll: [standing(without: lost)]) }

  func standing(without lost: Set<String> = []) -> (electorate: Electorate, healthy: Set<NodeID>) {
    let lists = halves.map { $0.compactMap(describe).map { Voter($0) } }
    let electorate = Electorate(voters: lists.first ?? [], outgoing: lists.dropFirst().first ?? [])
    return (electorate, Set(dependable.subtracting(lost).compactMap { NodeID($0) }))
  }

  /// Whether the keyspace could currently survive the failures that `goal` names. A keyspace with a local quorum need
  /// not survive the loss of its own nation.
  package func meets(_ goal: SurvivalGoal) -> Bool {
    guard standing().electorate.ambiguities(in: [goal.dimension]).isEmpty else { return false }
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

  /// Returns a voter's nation, supplier and labels. An unknown voter is treated as the only node of a separate
  /// supplier.
  private func describe(_ voter: String) -> NodeDescription? {
    guard let id = NodeID(voter), let supplier = node(voter).flatMap({ Supplier($0.file.supplier) }) ?? Supplier(voter)
    else { return nil }
    return NodeDescription(
      id: id, nation: node(voter).flatMap { Nation($0.file.nation) } ?? .england, supplier: supplier,
      labels: node(voter)?.row?.node.labels ?? [])
  }

  private func works(_ replica: Replica, under leader: Replica) -> Bool {
    guard replica.facts.serves, ["leader", "follower"].contains(replica.group.role),
      replica.group.lag <= Self.lagMax, acceptsEntries(replica.node, from: leader)
    else { return false }
    guard let follower = leader.group.followers.first(where: { $0.node == replica.node }) else { return true }
    return follower.match > 0 && follower.lag <= Self.lagMax && follower.state != "snapshot"
  }

  /// Whether a learner has caught up with the leader, apart from entries in flight.
  func hasCaughtUp(learner name: String) -> Bool {
    guard let leader, let replica = replica(name), replica.facts.serves, replica.group.receiving == 0,
      let follower = leader.group.followers.first(where: { $0.node == name })
    else { return false }
    return follower.match > 0 && follower.state != "snapshot"
      && replica.group.applied + Self.lagMax >= leader.group.commit
  }

  /// Drops the worst-connected node until the rest are all connected to each other. A connection to the leader alone is
  /// no help once the leader fails.
  private func fullyLinked(_ names: Set<String>) -> Set<String> {
    let broken = names.map { name in (count: names.count { !areLinked(name, $0) }, name: name) }
    guard let worst = broken.max(by: <), worst.count > 0 else { return names }
    return fullyLinked(names.subtracting([worst.name]))
  }

  // MARK: Finding the leader

  private mutating func findLeader(wanted: Set<String>) {
    // Find the newest Raft configuration. Consider only replicas in the latest era (a counter of membership changes),
    // because nodes that run from old disk copies stay in an earlier one. Among them, the configuration with the
    // highest log index wins. If some node reports no index, the voter set that is closest to the member list wins.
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
    // Below feature level 4 there are no eras to filter out nodes that run from old disk copies, and such nodes can
    // even have the highest configuration index. So prefer replicas whose voters exactly match the cluster metadata,
    // provided that they have a leader or form a majority.
    let agreeing = current.filter { Set($0.group.voters) == wanted && $0.group.outgoing.isEmpty }
    let onRecord = agreeing.count > wanted.count / 2 ? agreeing : agreeing.filter { !$0.group.leader.isEmpty }
    guard let newest = (onRecord.isEmpty ? current : onRecord).max(by: { rank($0) < rank($1) })?.group else { return }
    halves = [newest.voters, newest.outgoing].filter { !$0.isEmpty }
    let claimants = replicas.filter { $0.group.role == "leader" }.sorted { $0.group.term > $1.group.term }
    let eligible = claimants.filter { $0.era == era }
    leader = eligible.first(where: hasMajority) ?? eligible.first { $0.group.voters == newest.voters }
    if let group = leader?.group { halves = [group.voters, group.outgoing].filter { !$0.isEmpty } }
    rivals = claimants.filter { Set($0.group.voters) != Set(halves.first ?? []) }.map { ($0.node, $0.group.voters) }
    // Also find divergent leaders through their followers. Such a leader may be a removed node, which is not asked for
    // its status.
    for group in replicas.filter({ $0.era != era }).map(\.group) where !group.leader.isEmpty {
      guard group.lastContact <= Self.delayMax, group.leader != leader?.node else { continue }
      if !rivals.contains(where: { $0.node == group.leader }) { rivals.append((group.leader, group.voters)) }
    }
  }

  /// A leader that did not answer this command, but with which a follower has just had contact.
  var leaderHeardByFollowers: String? {
    guard leader == nil else { return nil }
    let following = replicas.map(\.group).filter { $0.role == "follower" && $0.lastContact <= Self.doubleSilenceMax }
    return following.map(\.leader).first { !$0.isEmpty && node($0)?.status == nil }
  }

  private func hasMajority(_ claimant: Replica) -> Bool {
    halves.allSatisfy { half in half.count { follows($0, claimant) } >= Electorate.quorum(of: half.count) }
  }

  /// True if the keyspace has a leader with a quorum, and this voter is not in contact with it.
  package func isCutOff(_ name: String) -> Bool {
    guard let leader, voters.contains(name), hasMajority(leader) else { return false }
    return !follows(name, leader)
  }

  private func follows(_ name: String, _ leader: Replica) -> Bool {
    if name == leader.node { return true }
    let limit = node(name)?.status == nil ? Self.doubleSilenceMax : Self.delayMax
    let hasLaterTerm: Bool = replica(name).map { $0.group.term > leader.group.term } == true
    return leader.facts.heard.contains(name) && areLinked(name, leader.node)
      && leader.group.followers.contains { $0.node == name && $0.lastContact <= limit }
      && !hasLaterTerm
  }

  private func acceptsEntries(_ name: String, from leader: Replica) -> Bool {
    // A replica with a divergent history answers heartbeats, but accepts no entries until it is rebuilt.
    let hasOtherHistory =
      replica(name)?.group.role == "quarantined" && leader.group.followers.contains { $0.node == name && $0.match == 0 }
    guard node(name)?.status?.facts.lacksFiles != true else { return false }
    let fsyncAge: Interval = node(name)?.status?.fsyncAge ?? .zero
    return !hasOtherHistory && follows(name, leader) && fsyncAge <= Self.delayMax
  }

  // MARK: Why writes fail

  private func findProblem() -> WriteProblem? {
    let leader = leader.flatMap { hasMajority($0) ? $0 : nil }
    for half in halves {
      let needed = Electorate.quorum(of: half.count)
      let able = leader.map { leader in half.filter { acceptsEntries($0, from: leader) } } ?? electors(among: half)
      guard able.count >= needed else { return .noMajority(shortage(of: half, able: able)) }
      let full = half.filter { node($0)?.status?.facts.isDiskFull == true }
      guard Set(able).subtracting(full).count >= needed else { return .full(full) }
      let low = half.filter { node($0)?.lacksRoom == true }
      guard Set(able).subtracting(low).count >= needed else { return .noRoom(low) }
    }
    guard let leader else { return leaderHeardByFollowers.map { .leaderUnreachable($0) } ?? .noLeader }
    // Finally use the leader's own reason for refusing writes, because it also has reports from nodes that did not
    // answer this command.
    return leader.detail.flatMap { $0.writeRefusal.isEmpty ? nil : .refusedByLeader($0.writeRefusal) }
  }

  /// Returns the largest set of voters whose votes a single candidate could collect.
  private func electors(among half: [String]) -> [String] {
    let voting = half.filter { name in
      guard let replica = replica(name), replica.group.role != "suspended" else { return false }
      return !rivals.contains { $0.node == replica.group.leader }
    }
    return voting.map { candidate in voting.filter { areLinked(candidate, $0) } }.max { $0.count < $1.count } ?? []
  }

  private func shortage(of half: [String], able: [String]) -> WriteProblem.QuorumShortfall {
    let missing = half.filter { !able.contains($0) }
    let running = missing.filter { node($0)?.status != nil }
    let whole = half.count { able.contains($0) || replica($0)?.facts.hasLostEntries == false }
    let needsAbsent = whole < Electorate.quorum(of: half.count) && half.contains { replica($0) == nil }
    return WriteProblem.QuorumShortfall(
      able: able.count, voters: half.count, absent: missing.filter { !running.contains($0) },
      isolated: missing.filter(isolated.contains), idle: running.count,
      waitsWithoutEnd: needsAbsent && running.contains { replica($0)?.facts.hasLostEntries ?? true })
  }

  // MARK: Nodes

  private func node(_ name: String) -> NodeAnswer? { nodes.first { $0.name == name } }
  package func replica(_ name: String) -> Replica? { replicas.first { $0.node == name } }

  /// True unless either node reports that it has no connection to the other.
  private func areLinked(_ one: String, _ other: String) -> Bool {
    [(one, other), (other, one)].allSatisfy { from, to in
      replica(from)?.status.peers.first { $0.node == to }?.isConnected ?? true
    }
  }
}

extension SurvivalMargin {
  /// A sort key that puts the margin with the least fault tolerance first.
  var rank: (Int, Int, Int, Int) { (writesPossible ? 1 : 0, nodes, -harmfulSuppliers.count, -harmfulNations.count) }
}
