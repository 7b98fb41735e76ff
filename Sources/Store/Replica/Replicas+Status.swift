import QuartetAdministration
public import QuartetBase
import QuartetModel
import QuartetRaft
public import QuartetWire

extension Replicas {
  /// What an administrator sees of each replica here.
  public func groupStatus(at now: Moment) -> [NodeStatus.Group] {
    groups.indices.map { slot in
      let group = groups[slot]
      let configuration = group.raft.configuration
      return NodeStatus.Group(
        keyspace: group.keyspace, group: group.group, replica: group.replica, role: roleName(slot),
        leader: group.raft.leader.flatMap { node(slot, $0)?.name } ?? "", term: group.raft.term.rawValue,
        commit: group.raft.commit.rawValue, applied: group.header.applied, lastIndex: group.raft.lastIndex.rawValue,
        firstIndex: group.raft.firstIndex.rawValue, durableIndex: group.raft.durableIndex.rawValue,
        base: group.header.base, compacted: group.header.compacted.rawValue, liveKeys: group.header.liveKeys,
        sessions: group.header.sessions, chainHead: group.header.chainHead, setHash: group.header.setHash,
        lastContact: lastContact(slot, at: now), followers: followers(slot, at: now),
        lag: group.raft.commit.rawValue > group.header.applied ? group.raft.commit.rawValue - group.header.applied : 0,
        voters: configuration.incoming.compactMap { configuration.member($0)?.node.name },
        outgoing: configuration.outgoing.compactMap { configuration.member($0)?.node.name },
        quarantine: group.outOfService, received: group.receiving?.written ?? 0,
        receiving: group.receiving?.description.bytes ?? 0, rebuilds: group.rebuilds.count, scrubs: group.scrub.passes,
        preferred: preferred(slot), notHome: notHome(slot, at: now))
    }
  }

  /// Whether another replica's state contradicts the one here, and it is open which is right.
  public func isInDoubt(_ group: GroupID) -> Bool { slot(group).map { availability($0).has(.lastingDigestMismatch) } ?? false }

  /// What is told of each replica besides, in the same order.
  public func groupDetails(at now: Moment) -> [NodeStatus.GroupDetail] {
    groups.indices.map { slot in
      NodeStatus.GroupDetail(
        group: groups[slot].group, writeRefusal: writeRefusal(slot, at: now), remembered: groups[slot].header.remembered,
        change: changeText(slot, at: now))
    }
  }

  /// What programs need to judge this node. The shell adds the failures of TLS.
  package var statusFacts: NodeStatus.Facts {
    var facts = NodeStatus.Facts()
    facts.isDiskFull = disk.isFull
    facts.lacksFiles = !disk.missingFiles.isEmpty
    facts.stalledNodes = stalledNodes
    facts.isRefusedByCluster = isRefusedByCluster
    facts.rows.revision = control.copy.revision
    facts.rows.rows = control.copy.rows.filter { row in
      switch ControlKey(row.key) {
      case .node, .goals, .setUp, .level, .era, .supplier, .drill, .drain: true
      case .group(let keyspace): control.rows.groups[keyspace]?.home != nil
      default: false
      }
    }
    facts.replicas = groups.indices.map { [facts] slot in
      let raft = groups[slot].raft
      let heard = raft.progress.filter { $0.lastContact != nil }.compactMap { raft.configuration.member($0.replica) }
      // Commands rank configurations by it, and those of a banned replica may be of another history.
      let configurationIndex = raft.isBanned ? .genesis : raft.committedConfigurationIndex
      return NodeStatus.ReplicaFacts(
        group: groups[slot].group, serves: availability(slot).allows(.serve) && !disk.isFull && !facts.lacksFiles,
        hasLostEntries: raft.hardState.suspended, configurationIndex: configurationIndex.rawValue,
        heard: heard.map(\.node.name))
    }
    return facts
  }

  /// Whether this node is blank, and a peer that has a cluster has refused it.
  var isRefusedByCluster: Bool {
    genesis == nil && (!causes.refusals.isEmpty || links.refusals.contains { $0.why.refusal == .notAMember })
  }

  /// What a blank node tells its callers.
  var blankText: String {
    let name = configuration.node
    return isRefusedByCluster
      ? "node \(name) is blank and has not joined the cluster of its peers: see 'quartet cluster status'"
      : "node \(name) belongs to no cluster yet: run 'quartet cluster status' for the next step"
  }

  /// Why new data is refused by the group, as far as this replica knows; empty when it is taken.
  private func writeRefusal(_ slot: Int, at now: Moment) -> String {
    let raft = groups[slot].raft
    guard let leader = raft.leader else { return "no leader is known" }
    if leader == groups[slot].replica {
      if let reason = whyNotServing(slot) { return reason }
      if let age = raft.quorumAge(at: now), age > configuration.timing.electionMax { return "the leader cannot reach a majority" }
    }
    guard let lack = lackOfRoom(slot, at: now) else {
      return node(slot, leader).flatMap { measuredWriteFailure(slot, leader: $0, at: now) } ?? ""
    }
    return lack.isTotal
      ? "the disks of too many nodes are full (\(lack.nodes))"
      : "too many nodes are low on disk space (\(lack.nodes)): see 'Full disks' in RECOVERY.md"
  }

  /// The links to the other nodes.
  public func peerStatus(at now: Moment) -> [NodeStatus.Peer] {
    knownNodes.compactMap { peer in
      guard peer.name != configuration.node.name, let node = NodeID(peer.name) else { return nil }
      return NodeStatus.Peer(
        node: peer.name, isConnected: links.outbound(to: node) != nil, refusal: refusalText(node), roundTrip: .zero)
    }
  }

  private func refusalText(_ peer: NodeID) -> String {
    guard let why = links.refusals.first(where: { $0.node == peer })?.why else { return "" }
    let own = configuration.node.name
    guard let refuser = why.refusedBy else {
      return "refused by \(own): \(explain(why.refusal, refused: peer.name, by: own))"
    }
    return "refused by \(refuser): \(explain(why.refusal, refused: own, by: refuser.name))"
  }

  /// Whether the node answers reads of every keyspace: any while there is a leader with whom it keeps up, and without one those
  /// that may be stale. Unlike ``isReady(at:)`` it says nothing of writes.
  public func servesReads(at now: Moment) -> Bool {
    if isReady(at: now) { return true }
    guard genesis != nil, !groups.isEmpty, !isStopping else { return false }
    return groups.indices.allSatisfy { slot in
      let group = groups[slot]
      guard availability(slot).allows(.serve) else { return false }
      if group.raft.leader != nil { return group.applied + 4_096 >= group.raft.commit }
      return group.reads.freshness.basis(applied: group.applied) != nil || servesByDate(slot, at: now)
    }
  }

  /// Why the node does not serve, for its administrator; empty when it does. What ``notServing(at:)`` says, but of a store
  /// that belongs to no cluster what the others say of it, rather than that it refuses them.
  public func reasonNotToServe(at now: Moment) -> String {
    guard genesis == nil, disk.missingFiles.isEmpty else { return notServing(at: now) }
    guard let first = causes.refusals.min(by: { $0.node < $1.node }) else { return "belongs to no cluster yet" }
    let names = causes.refusals.map(\.node.name).sorted().joined(separator: ", ")
    return "refused by \(names): \(explain(first.why.refusal, refused: configuration.node.name, by: first.node.name))"
  }

  private func preferred(_ slot: Int) -> [String] {
    guard let nation = groups[slot].raft.preference?.nation else { return [] }
    return groups[slot].raft.configuration.members.filter { $0.nation == nation && $0.votes }.map(\.node.name)
  }

  /// Why leadership is not where it is preferred, as the leader sees it; empty when it is.
  private func notHome(_ slot: Int, at now: Moment) -> String {
    let raft = groups[slot].raft
    func name(_ replica: ReplicaID) -> String { node(slot, replica)?.name ?? "replica \(replica)" }
    func seconds(_ interval: Interval) -> Int64 { (max(interval, .zero).milliseconds + 999) / 1_000 }
    switch raft.wayHome(at: now) {
    case .unasked, .isHome: return ""
    case .nobody:
      let leaving = raft.leaving.first { raft.configuration.member($0)?.nation == raft.preference?.nation }
      if let leaving { return "\(name(leaving)) is being removed" }
      return "there is no voter in \(raft.preference.map { "\($0.nation)" } ?? "")"
    case .underWay(let target): return "\(name(target)) is taking over"
    case .unwell(let replica, let ailment):
      switch ailment {
      case .silent: return "\(name(replica)) is not responding"
      case .suspended: return "\(name(replica)) is temporarily unable to lead"
      case .behind: return "\(name(replica)) is not caught up"
      case .slowDisk: return "the disk of \(name(replica)) is slow"
      case .unfit(let fitness): return fitness.text(of: name(replica))
      case .wrongClock: return "the clock of \(name(replica)) is wrong"
      }
    case .waiting(let replica, let since):
      return "\(name(replica)) has been healthy for \((max(now - since, .zero)).milliseconds / 1_000) s of the required "
        + "\(seconds(raft.preference?.patience ?? .zero)) s"
    case .deferred(let replica): return "leadership stays until \(name(replica)) has caught up from its snapshot"
    case .resting(let until): return "the preferred nation lost leadership recently; the next attempt to move it back is in \(seconds(until - now)) s"
    }
  }

  private func roleName(_ slot: Int) -> String {
    let group = groups[slot]
    if group.causes.quarantine != nil { return "quarantined" }
    if group.raft.isCatchingUp || isDisowned || !disk.missingFiles.isEmpty { return "suspended" }
    if group.raft.configuration.member(group.replica)?.role == .learner { return "learner" }
    return group.raft.role.rawValue
  }

  private func lastContact(_ slot: Int, at now: Moment) -> Interval {
    let group = groups[slot]
    if group.raft.role == .leader { return group.raft.quorumAge(at: now) ?? .zero }
    return group.raft.lastContactWithLeader.map { now - $0 } ?? .zero
  }

  private func followers(_ slot: Int, at now: Moment) -> [NodeStatus.Follower] {
    let group = groups[slot]
    guard group.raft.role == .leader else { return [] }
    return group.raft.configuration.members.compactMap { member -> NodeStatus.Follower? in
      guard member.replica != group.replica else { return nil }
      guard let progress = group.raft.progress(of: member.replica) else { return nil }
      let last = group.raft.lastIndex.rawValue
      return NodeStatus.Follower(
        node: member.node.name, match: progress.match.rawValue,
        lag: last > progress.match.rawValue ? last - progress.match.rawValue : 0,
        lastContact: now - progress.contact, fsyncAge: progress.fsyncAge,
        state: progress.state.rawValue)
    }
  }
}
