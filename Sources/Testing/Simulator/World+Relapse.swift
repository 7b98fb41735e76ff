import QuartetBase
import QuartetModel
import QuartetRaft
import QuartetReplica
import QuartetWire

/// A split-brain scenario: several nodes are rolled back to disk copies from before the cluster grew, and are started
/// together behind a network partition.
///
/// The copies are a majority of the old voters, so they elect their own leaders. The other nodes are a majority of the
/// current voters. All invariants must hold for those nodes throughout, and the copies must follow them in the end.
struct Relapse {
  enum Stage {
    /// The voters are being reduced to `oldVoters`. Then the disks are copied.
    case shrinks
    /// The voters are being increased to `grown`.
    case grows
    /// The optional `StalledShrinkStep` phase is in progress, at this step.
    case waits(StalledShrinkStep)
    /// This nation is being given a local quorum. Then its voters' disks are copied.
    case rules(Nation)
    /// The local quorum is being removed.
    case unrules
    /// A short wait, so that the membership change reaches every disk.
    case settles
    /// The rolled-back nodes run from their old disk copies, partitioned from the other nodes.
    case rivals
    /// The rolled-back nodes briefly receive messages from the others, until one learns of the cluster's newer era.
    case glimpses
    /// The rolled-back nodes are partitioned again, for long enough to hold an election.
    case partedAgain
    /// The partition is healed, and the rolled-back nodes must adopt the real cluster's history.
    case meets
  }

  /// `restored` lists the nodes that are rolled back, and `oldVoters` the voters at the time of their disk copies.
  var restored: [Int]
  let oldVoters: [Int]
  /// The voters after the cluster has grown.
  let grown: [Int]
  /// True if the disks are copied later, while a change from `grown` back to `oldVoters` is stalled (see `StalledShrinkStep`).
  let isOfWaitingChange: Bool
  var stage = Stage.shrinks
  var stageEnds: Moment
  var oldDisks: [any NodeDisk] = []
  /// The up-to-date disks that the copies replaced. The nodes get them back when the scenario ends.
  var putAway: [World.Backup] = []
  /// Each group's era (membership change number) in the real cluster at the time of the rollback.
  var eras: [GroupID: UInt32] = [:]
  /// How many more crashes the simulator may inject into the nodes that were not rolled back.
  var crashesLeft: Int
  /// The most snapshot bytes that each rolled-back node has received so far, by node and group.
  var received: [Int: [GroupID: UInt64]] = [:]
}

extension World {
  /// Starts the split-brain scenario if it is due, and returns true if it did. It runs at most once in a simulation.
  func beginRelapse() -> Bool {
    guard let after = plan.relapseAfter, !hasRelapsed, lived >= after, lived < options.faultyTime / 2,
      [.core, .members].contains(options.profile), everyone.count >= 5, survival.lost.isEmpty, rotten.isEmpty,
      diverged.isEmpty, isCalm
    else { return false }
    if plan.isPlaced { return beginLocalQuorumSplitBrain() }
    let order = shuffled(Array(everyone))
    let count = 2 + random.below((everyone.count - 1) / 2 - 1)
    hasRelapsed = true
    calmDown()
    let (ends, crashes) = (now + .seconds(10), random.below(5))
    if administrator != nil, everyone.count >= 7, random.oneIn(2) || plan.retainedEntries <= 64 {
      relapse = Relapse(
        restored: Array(order[2..<6]), oldVoters: Array(order.prefix(3)), grown: Array(order.prefix(7)),
        isOfWaitingChange: true, stageEnds: ends, crashesLeft: crashes)
      note("\(names(Array(order[2..<6]))) will be rolled back to disk copies taken during a stalled membership change")
    } else {
      relapse = Relapse(
        restored: Array(order.prefix(count)), oldVoters: Array(order.prefix(count * 2 - 1)), grown: Array(everyone),
        isOfWaitingChange: false, stageEnds: ends, crashesLeft: crashes)
      note("\(names(Array(order.prefix(count)))) will be rolled back to disk copies taken before the cluster grew")
    }
    queue.schedule(.relapseGoesOn, at: now)
    return true
  }

  func continueRelapse() {
    guard let known = relapse else { return }
    queue.schedule(.relapseGoesOn, at: now + .milliseconds(100))
    let isOver = now >= known.stageEnds
    switch known.stage {
    case .shrinks where steer(to: known.oldVoters, introducing: nodesUnknown(to: known.restored)):
      relapse?.oldDisks = known.restored.map { nodes[$0].disk.copy() }
      enter(.grows, for: .seconds(15))
    case .grows where steer(to: known.grown):
      if known.isOfWaitingChange { return beginShrinking(known) }
      enter(.settles, for: .milliseconds(500))
    case .rules(let nation) where isPlacedEverywhere: copyLocalQuorumDisks(of: nation)
    case .unrules where isPlacedEverywhere: enter(.settles, for: .milliseconds(500))
    case .shrinks, .grows, .rules, .unrules: if isOver { relapse = nil }
    case .waits(let step): continueShrinking(known, step, isOver: isOver)
    case .settles: if isOver { startOldDisks(known) }
    case .rivals:
      // In the variant with a stalled membership change, make `restored[0]` the leader of the rolled-back nodes. It is
      // the only one that can later reach the real cluster, which has removed the others and refuses their connections.
      driveDivergentCopies(known.restored, towards: known.isOfWaitingChange ? nodes[known.restored[0]].id.name : "")
      guard isOver else { return }
      if known.isOfWaitingChange { countChangeAmongCopies(known) }
      if random.oneIn(2) { healPartitionBriefly(known) } else { healPartitionForGood() }
    case .glimpses, .partedAgain:
      readFromRivals(known.restored)
      if isOver { healPartitionForGood() }
    case .meets:
      readFromRivals(known.restored)
      crashUpToDateNode(known)
      let members = known.restored.filter { !known.isOfWaitingChange || known.oldVoters.contains($0) }
      guard let straggler = members.first(where: { !hasAdoptedClusterHistory($0) }) else { return endRelapse() }
      guard !extendDeadlineOnProgress(known), isOver else { return }
      violation = violation ?? "rivals: \(nodes[straggler].id) did not replace its divergent history in time"
    }
  }

  /// The time allowed for the rolled-back nodes to adopt the real cluster's history. With very small snapshot chunks,
  /// the transfers can outlast the whole period in which faults are injected, so all of that period is allowed.
  private var convergenceTimeout: Interval { plan.knobs.snapshotChunkBytes < 1_000 ? options.faultyTime : .seconds(30) }

  /// Gives the rolled-back nodes more time to catch up, and returns true, if a snapshot transfer has made progress.
  /// Transfers can be slow because the simulated network, unlike TCP, reorders chunks, so that each retry may deliver
  /// only one more chunk.
  private func extendDeadlineOnProgress(_ known: Relapse) -> Bool {
    var received = known.received
    for node in known.restored {
      for group in nodes[node].replicas?.groupStatus(at: reading(node)) ?? []
      where group.received > received[node, default: [:]][group.group, default: 0] {
        received[node, default: [:]][group.group] = group.received
      }
    }
    guard received != known.received else { return false }
    relapse?.received = received
    enter(.meets, for: convergenceTimeout)
    return true
  }

  func enter(_ stage: Relapse.Stage, for length: Interval) {
    relapse?.stage = stage
    relapse?.stageEnds = now + length
  }

  // MARK: Changing the voters

  /// Returns the nodes that some node in `copies` does not know.
  ///
  /// In production, an old copy learns of new members from the cluster metadata. A simulation without an administrator
  /// changes Raft configurations directly and has no metadata, so a copy would refuse an unknown node for ever. Such
  /// nodes must therefore become learners before the disks are copied.
  private func nodesUnknown(to copies: [Int]) -> [Int] {
    everyone.filter { node in
      copies.contains { nodes[$0].isUp && nodes[$0].replicas?.placement(of: nodes[node].id) == nil }
    }
  }

  /// Takes the next step towards these voters in all groups. Returns true once the change is complete and every voter
  /// has applied it.
  func steer(to voters: [Int], introducing learners: [Int] = []) -> Bool {
    if administrator != nil {
      want(voters)
      guard unfinishedChange.isEmpty, survival.lost.isEmpty else { return false }
    } else {
      for slot in genesis.groups.indices { steer(slot, to: voters, learners: learners) }
      guard learners.isEmpty, !genesis.groups.contains(where: { needsStamp($0.group) }) else { return false }
    }
    let wanted = Set(voters.map { nodes[$0].id })
    return voters.allSatisfy { node in
      genesis.groups.indices.allSatisfy { slot in
        guard nodes[node].pulses.count > slot, let replica = nodes[node].inspection(of: slot) else { return false }
        let applied = nodes[node].replicas?.applied(of: replica.group) ?? .zero
        return !replica.configuration.isJoint
          && Set(replica.configuration.members.filter(\.votes).map(\.node)) == wanted
          && applied >= replica.configurationIndex
      }
    }
  }

  private func steer(_ slot: Int, to voters: [Int], learners: [Int]) {
    let group = genesis.groups[slot].group
    guard let leader = leader(of: group), let replica = nodes[leader].inspection(of: slot),
      replica.commit >= replica.configurationIndex, !replica.configuration.isJoint
    else { return }
    let present = replica.configuration
    var members = present.members
    var outgoing: [ReplicaID] = []
    for node in voters + learners where !members.contains(where: { $0.node == nodes[node].id }) {
      members.append(newLearner(on: node, slot))
    }
    if members.count == present.members.count {
      for place in members.indices {
        members[place].role = voters.contains { nodes[$0].id == members[place].node } ? .voter : .learner
      }
      outgoing = present.incoming
    }
    guard members != present.members else { return stamp(slot) }
    arrive(leader, .changeMembership(group, Configuration(members: members, outgoing: outgoing)))
  }

  // MARK: The copies

  private func startOldDisks(_ known: Relapse) {
    note("\(names(known.restored)) are rolled back together, and partitioned from the other nodes")
    count(.restoredRivals)
    relapse?.eras = Dictionary(uniqueKeysWithValues: genesis.groups.map { ($0.group, endedEra(of: $0.group)) })
    for (node, disk) in zip(known.restored, known.oldDisks) {
      if nodes[node].isUp { kill(node) }
      relapse?.putAway.append(backup(of: node, on: nodes[node].disk))
      observe(.lost(node: node))
      nodes[node].isImposter = true
      nodes[node].isRival = true
      replaceDisk(of: node, with: disk)
      queue.schedule(.restart(node: node), at: now + random.interval(.milliseconds(1), .milliseconds(300)))
    }
    _ = network.cut(World.between(known.restored, others(than: known.restored)), .partition)
    let timeToChange: Interval = known.isOfWaitingChange ? plan.timing.electionMax * 5 : .zero
    enter(.rivals, for: plan.timing.patience + timeToChange + random.interval(.zero, plan.timing.electionMax * 8))
  }

  private func healPartitionBriefly(_ known: Relapse) {
    note("the rolled-back nodes briefly receive messages from the other nodes")
    network.heal()
    // Sometimes heal only one direction, so that the rolled-back nodes can receive from the others but not send to
    // them. They are then never refused, which tests that one rule alone stops them from electing a leader: a replica
    // must not campaign after seeing an era that its log lacks.
    if random.oneIn(2) {
      let pairs = World.between(known.restored, others(than: known.restored))
      _ = network.cut(pairs.filter { known.restored.contains($0.from) }, .oneWayPartition)
    }
    enter(.glimpses, for: .seconds(1))
  }

  func partitionRivalsAgain() {
    guard let restored = relapse?.restored else { return }
    note("the rolled-back nodes are partitioned again, after one of them has seen the cluster's current era")
    _ = network.cut(World.between(restored, others(than: restored)), .partition)
    enter(.partedAgain, for: plan.timing.patience + plan.timing.electionMax * 2)
  }

  private func healPartitionForGood() {
    note("the partition between the rolled-back nodes and the other nodes is healed")
    network.heal()
    enter(.meets, for: convergenceTimeout)
  }

  /// Sends writes and leadership transfers to the leaders among the rolled-back nodes, so that their logs and terms can
  /// overtake the real cluster's.
  private func driveDivergentCopies(_ rivals: [Int], towards successor: String) {
    for node in rivals {
      for (group, pulse) in zip(genesis.groups, nodes[node].pulses) where pulse.role == .leader {
        let token = ClientToken(connection: World.noConnection, number: eventCount)
        if random.oneIn(4) {
          return handle(node, .client(token, .transfer(keyspace: group.keyspace, to: successor)))
        }
        let events = (0..<random.below(12)).map { _ in
          ReplicaEvent.client(token, .propose(keyspace: group.keyspace, command: Relapse.write))
        }
        handle(node, events)
      }
    }
  }

  /// At random, crashes an up-to-date node. Those nodes must keep their history through restarts and elections.
  private func crashUpToDateNode(_ known: Relapse) {
    let sound = others(than: known.restored).filter { nodes[$0].isUp }
    guard known.crashesLeft > 0, !sound.isEmpty, random.oneIn(3) else { return }
    relapse?.crashesLeft -= 1
    count(.crash)
    crash(sound[random.below(sound.count)], restartAfter: random.interval(.milliseconds(1), .milliseconds(1_000)))
  }

  /// Ends the scenario, and gives each rolled-back node the disk that it had before, because the invariant checkers
  /// have not tracked what it wrote in between. That disk is out of date by then, so the swap is treated as an ordinary
  /// rollback.
  func endRelapse() {
    guard let known = relapse else { return }
    relapse = nil
    for backup in known.putAway {
      if nodes[backup.node].isUp { kill(backup.node) }
      nodes[backup.node].isImposter = false
      nodes[backup.node].isRival = false
    }
    for backup in known.putAway { restore(backup) }
  }
}

extension Relapse {
  /// A key that is written only in the copies' divergent history.
  static let key = Key("rival")
  fileprivate static let write: [UInt8] = Command(
    envelope: Envelope(),
    body: .transaction(Transaction(success: [.put(key: key, value: Value([1]), wantsPrevious: false)]))
  ).bytes
}
