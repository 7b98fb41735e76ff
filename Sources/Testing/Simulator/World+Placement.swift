import QuartetAdministration
import QuartetBase
import QuartetModel
import QuartetRaft
import QuartetReplica
import QuartetTopology
import QuartetWire

/// A test of a local quorum: its nation is partitioned, with no other faults, and must commit an entry by the deadline.
struct Siege {
  let slot: Int
  let inside: [Int]
  let cut: Int
  /// The highest log index on any node when the partition began.
  let lastIndex: UInt64
  let deadline: Moment
}

/// Simulates an administrator who adds and removes local quorums, in the `members` profile when `plan.isPlaced` is set.
extension World {
  /// True if the cluster metadata matches the administrator's desired placement, and every group has applied it.
  ///
  /// Simulations with local quorums destroy data directories only while this is true, because such a keyspace may have
  /// only three voters, and a pending change could make any node one of them.
  var isPlacedAsWanted: Bool { survival.lost.isEmpty && administrator?.isolation == nil && unfinishedChange.isEmpty }

  func changeLocalQuorums() {
    guard isPlacedAsWanted else { return }
    let nations = plan.topology.nations.filter { plan.topology.nodes(in: $0).count >= 2 && !random.oneIn(4) }
    let rules = nations.sorted { $0.rawValue < $1.rawValue }.map {
      HomeRule($0, sparesNode: plan.topology.nodes(in: $0).count >= 3 && random.oneIn(2))
    }
    guard rules != administrator?.homeRules else { return }
    note("local quorums requested: \(rules.map(\.word).joined(separator: ", "))")
    count(.homeRulesChanged)
    administrator?.homeRules = rules
  }

  /// Returns the ids of the data directories that should vote in a keyspace, or nil while the cluster metadata does not
  /// have the desired local quorums.
  func wantedVoters(of keyspace: String, among wanted: [Identifier]) -> [Identifier]? {
    guard plan.isPlaced else { return wanted }
    guard let rows = (try? controlRows())?.rows, rows.homeRules == administrator?.homeRules else { return nil }
    guard let row = rows.groups[keyspace], row.home != nil else { return wanted }
    return row.members.filter { $0.role == .voter }.map(\.store).sorted()
  }

  // MARK: Old copies

  /// Begins a split-brain scenario (``Relapse``) from a local quorum. The disks of the nation's voters are copied, the
  /// local quorum is removed so that all nodes vote again, and then the copies are started.
  func beginLocalQuorumSplitBrain() -> Bool {
    let nations = plan.topology.nations.filter { plan.topology.nodes(in: $0).count >= 2 }
    guard let nation = nations.min(by: { $0.rawValue < $1.rawValue }), siege == nil, isPlacedAsWanted,
      administrator?.wanted.contains(nil) == false
    else { return false }
    hasRelapsed = true
    calmDown()
    note("the voters of \(nation) will be rolled back to disk copies taken while it had a local quorum")
    administrator?.homeRules = [HomeRule(nation, sparesNode: false)]
    relapse = Relapse(
      restored: [], oldVoters: [], grown: Array(everyone), isOfWaitingChange: false, stage: .rules(nation),
      stageEnds: now + .seconds(10), crashesLeft: random.below(5))
    queue.schedule(.relapseGoesOn, at: now)
    return true
  }

  /// Whether every node has applied the wanted placement.
  var isPlacedEverywhere: Bool {
    isPlacedAsWanted
      && genesis.groups.indices.allSatisfy { slot in
        guard let leader = leader(of: genesis.groups[slot].group), let newest = nodes[leader].inspection(of: slot),
          !newest.configuration.isJoint
        else { return false }
        return everyone.allSatisfy {
          let applied = nodes[$0].replicas?.applied(of: newest.group) ?? .zero
          return applied >= newest.configurationIndex
        }
      }
  }

  func copyLocalQuorumDisks(of nation: Nation) {
    let voters = wantedVoters(of: nation.description, among: []) ?? []
    let restored = plan.topology.nodes(in: nation).filter { administrator?.wanted[$0].map(voters.contains) == true }
    // The copied nodes must be a majority of the keyspace's current voters, but a minority of all nodes.
    guard restored.count > voters.count / 2, restored.count * 2 < everyone.count else { return relapse = nil }
    count(.homeRulesChanged)
    relapse?.restored = restored
    relapse?.oldDisks = restored.map { nodes[$0].disk.copy() }
    administrator?.homeRules = []
    enter(.unrules, for: .seconds(15))
  }

  // MARK: Partitioning a nation with a local quorum

  /// Partitions a nation that has a local quorum, if the cluster is stable. Returns true if it did.
  func beginNationPartition() -> Bool {
    guard let rules = administrator?.homeRules, !rules.isEmpty, isCalm, isPlacedAsWanted else { return false }
    let nation = rules[random.below(rules.count)].nation
    let inside = plan.topology.nodes(in: nation)
    guard let slot = genesis.groups.firstIndex(where: { $0.keyspace == nation.description }),
      let leader = leader(of: genesis.groups[slot].group),
      // Require that the change of voters is committed, since the real administrative commands also wait for that.
      nodes[leader].replicas?.groupDetails(at: reading(leader))[slot].change.isEmpty == true,
      let voters = nodes[leader].replicas?.configuration(of: genesis.groups[slot].group)?.members.filter(\.votes),
      voters.count(where: { $0.nation == nation }) > voters.count / 2,
      inside.allSatisfy({ nodes[$0].replicas?.notServing(at: reading($0)).isEmpty ?? false }),
      inside.allSatisfy({ status(of: slot, at: $0)?.voters.sorted() == voters.map(\.node.name).sorted() })
    else { return false }
    calmDown()
    note("\(nation) is partitioned, and its local quorum must keep committing writes")
    count(.ruledNationCut)
    siege = Siege(
      slot: slot, inside: inside, cut: network.cut(World.between(inside, others(than: inside)), .nationCut),
      lastIndex: everyone.compactMap { status(of: slot, at: $0)?.lastIndex }.max() ?? 0,
      deadline: now + plan.timing.electionMax * 6 + plan.timing.patience)
    queue.schedule(.siegeGoesOn, at: now + plan.timing.electionMax)
    return true
  }

  func continueSiege() {
    guard let known = siege, !isHealing else { return siege = nil }
    let keyspace = genesis.groups[known.slot].keyspace
    if known.inside.compactMap({ status(of: known.slot, at: $0)?.commit }).contains(where: { $0 > known.lastIndex }) {
      network.mend(known.cut)
      return siege = nil
    }
    guard now < known.deadline else {
      return violation =
        violation ?? "placement: '\(keyspace)' has a local quorum, but committed nothing during a partition"
    }
    for node in known.inside where status(of: known.slot, at: node)?.role == "leader" {
      let command = Command(envelope: Envelope(), body: .transaction(Transaction(success: [])))
      let token = ClientToken(connection: World.noConnection, number: eventCount)
      arrive(node, .client(token, .propose(keyspace: keyspace, command: command.bytes)))
    }
    queue.schedule(.siegeGoesOn, at: now + .milliseconds(200))
  }

  private func status(of slot: Int, at node: Int) -> NodeStatus.Group? {
    nodes[node].replicas?.groupStatus(at: reading(node)).dropFirst(slot).first
  }
}
