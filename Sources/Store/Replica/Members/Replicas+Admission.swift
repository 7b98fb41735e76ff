import QuartetAdministration
public import QuartetBase
import QuartetRaft
import QuartetTopology
public import QuartetWire

/// Which nodes belong to the cluster, by the control rows where there are any.
extension Replicas {
  /// What to send to `callee` before the hello; nil unless it has refused this node for want of the control rows.
  public mutating func admission(for callee: NodeID) -> PeerFrame? {
    // Once for each address that the peer may have. Not for ever: a program that does not know the frame hangs up.
    guard let left = control.uninformed[callee], left > 0, let genesis else { return nil }
    control.uninformed[callee] = left - 1
    return .admission(genesis, control.copy)
  }

  mutating func admitted(_ offered: Genesis, _ copy: ControlCopy, at now: Moment, into effects: inout [ReplicaEffect]) {
    guard let genesis else {
      // A founder's store that lacks genesis is left to 'cluster init'.
      guard let row = (try? ControlRows(copy.rows))?.nodes[configuration.node], row.store == store,
        row.state == .member, damage.isEmpty, (try? offered.validate()) != nil,
        !offered.groups.contains(where: { $0.configuration.members.contains { $0.store == store } })
      else { return }
      return effects.append(.join(offered, copy))
    }
    noteSuccessor(in: offered, copy)
    guard offered == genesis, control.isOutdated(by: copy) else { return }
    try? adoptControl(copy, at: now, into: &effects)
  }

  /// Whether a peer refuses this node because it has not heard of a change of members. Then it is sent the rows.
  mutating func isOutdated(_ refusal: PeerRefusal, of peer: NodeID) -> Bool {
    guard let own = control.rows.nodes[configuration.node], own.store == store, control.rows.nodes[peer] != nil else {
      return false
    }
    switch refusal {
    case .noGenesis, .notAMember: break
    case .otherStore(let bound) where own.replaced.contains(bound): break
    default: return false
    }
    control.uninformed[peer] = 3
    return true
  }

  /// Whether this node was removed and the members have finished with it. Old copies of removed nodes may be a majority
  /// of the configuration that they know, so they must not take the members' refusals for silence.
  func isShutOut(_ refusal: PeerRefusal, by peer: NodeID) -> Bool {
    refusal == .notAMember && control.rows.nodes[configuration.node]?.state ?? .member != .member
      && !links.links.contains { $0.isOutbound && isRecordedMember($0.node) } && isRecordedMember(peer)
  }

  func isRecordedMember(_ node: NodeID) -> Bool { control.rows.nodes[node]?.state == .member }

  /// The rows for a refused peer that was a member once, so that it learns what became of it.
  func removalNotice(for hello: PeerHello) -> PeerFrame? {
    guard let genesis, hello.versions.upperBound >= 2, let row = control.rows.nodes[hello.node],
      row.replaced.contains(hello.store) || (row.store == hello.store && row.state != .member)
    else { return nil }
    return .admission(genesis, control.copy)
  }

  /// The store that may speak under a node's name; nil when none may.
  func boundStore(of node: NodeID, at now: Moment) -> Identifier? {
    guard let row = control.rows.nodes[node] else { return member(node)?.store }
    if row.state == .member || isStillNeeded(row) { return row.store }
    // A configuration that has not come here may name the removed node, and no leader may be possible without it.
    let patience = configuration.timing.electionMax * 2
    let lacksLeader = groups.contains { group in
      group.raft.role != .leader && group.raft.lastContactWithLeader.map { now - $0 > patience } ?? true
    }
    return row.state == .removed && lacksLeader ? row.store : nil
  }

  /// The nation and supplier that the cluster has on record for a node.
  public func placement(of node: NodeID) -> (nation: Nation, supplier: String)? {
    control.rows.nodes[node].map { ($0.node.nation, $0.node.supplier.name) }
      ?? member(node).map { ($0.nation, $0.supplier) }
  }

  /// A removed node takes part until every group has committed its removal.
  private func isStillNeeded(_ row: NodeRow) -> Bool {
    row.state == .removed && groups.contains { $0.raft.possibleMember(on: row.node.id)?.store == row.store }
  }

  var peersToDial: [ControlView.Peer] {
    var addresses: [NodeID: [String]] = [:]
    for node in configuration.nodes { if let id = NodeID(node.name) { addresses[id] = [node.peer] } }
    for (id, row) in control.rows.nodes {
      let isWanted =
        row.state == .member || isStillNeeded(row)
        || (row.state == .removed && links.links.contains { $0.node == id && !$0.isOutbound })
      addresses[id] =
        isWanted ? [row.node.peerAddress] + (addresses[id] ?? []).filter { $0 != row.node.peerAddress } : nil
    }
    // A wrong address in a row must not end a link that works.
    for (id, address) in control.reached where addresses[id]?.contains(address) == false {
      addresses[id]?.append(address)
    }
    addresses[configuration.node] = nil
    return addresses.sorted { $0.key < $1.key }.map { ControlView.Peer(node: $0.key, addresses: $0.value) }
  }

  /// The nodes as clients are told them. Where a row and the settings differ, the address that answered decides.
  public var knownNodes: [ClusterMap.Node] {
    guard !control.rows.nodes.isEmpty else {
      // After a restore, the settings may still list nodes that were lost.
      guard let founders = genesis?.groups.first?.configuration.members, !control.hasJoined else {
        return configuration.nodes
      }
      return configuration.nodes.filter { node in founders.contains { $0.node.name == node.name } }
    }
    return control.rows.nodes.values.filter { $0.state == .member || isStillNeeded($0) }.map(\.node).map { node in
      if let set = configuration.nodes.first(where: { $0.name == node.id.name }), set.peer != node.peerAddress,
        node.id == configuration.node ? !set.isWildcard : control.reached[node.id] == set.peer
      {
        return set
      }
      return ClusterMap.Node(
        name: node.id.name, nation: node.nation.description, supplier: node.supplier.name, client: node.clientAddress,
        peer: node.peerAddress, http: node.httpAddress)
    }.sorted { $0.name < $1.name }
  }

  /// Why a replica serves no callers although nothing is wrong with it.
  func absence(_ slot: Int) -> String? {
    guard let own = control.rows.nodes[configuration.node], groups[slot].raft.role != .leader else { return nil }
    if own.replaced.contains(store) { return ControlView.replacedText }
    let votes = groups[slot].raft.configuration.member(groups[slot].replica)?.votes ?? false
    guard !votes else { return nil }
    if own.state != .member { return "this node was removed from the cluster" }
    // A learner of a ruled keyspace that is chosen to vote has served all along, and must go on.
    let isLearner = groups[slot].raft.configuration.member(groups[slot].replica) != nil
    let votesInSystem =
      control.slot.flatMap { groups[$0].raft.configuration.member(groups[$0].replica)?.votes } ?? false
    if isLearner, votesInSystem, groups[slot].causes.absence == nil { return nil }
    let isToVote = groups[slot].goal?.members.contains { $0.store == store && $0.votes } ?? false
    return isToVote ? "this node is joining the cluster and has not caught up" : nil
  }
}

extension ClusterMap.Node {
  /// It listens on all addresses of its machine, which tells others nothing.
  fileprivate var isWildcard: Bool { client.hasPrefix("0.0.0.0:") || client.hasPrefix("[::]:") }
}
