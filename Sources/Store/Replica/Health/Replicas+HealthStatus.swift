import QuartetBase
import QuartetRaft
import QuartetWire

/// Turns health measurements into messages for status, readiness checks and metrics.
extension Replicas {
  private static let runbook: String = "see 'Partial failure of a node' in RECOVERY.md"

  /// Returns a message that says why writes are failing under this leader, or nil if there is no sign of failure.
  func measuredWriteFailure(_ slot: Int, leader: NodeID, at now: Moment) -> String? {
    guard leader == configuration.node else {
      if let heard = groups[slot].raft.lastContactWithLeader, now - heard >= stallLimit {
        return "the leader \(leader) is not responding"
      }
      guard health.verdicts.report(of: leader).blockedGroups.contains(groups[slot].group) else { return nil }
      return "writes do not complete at the leader \(leader): run 'quartet cluster status' for the cause"
    }
    if areWritesStalled(slot) {
      let laggards = laggards(slot)
      let cause = laggards.isEmpty ? "" : ", which is waiting for \(laggards.joined(separator: ", "))"
      return "writes do not complete at the leader \(leader)\(cause): \(Self.runbook)"
    }
    guard isUnreachableByClients(at: now) else { return nil }
    return "the leader \(leader) is failing health probes and has had no recent client requests: \(Self.runbook)"
  }

  /// At a leader, the voters that lack the next entry to commit.
  private func laggards(_ slot: Int) -> [String] {
    let raft = groups[slot].raft
    guard raft.commit < raft.lastIndex else { return [] }
    let members = raft.progress.filter { $0.match <= raft.commit }.compactMap { raft.configuration.member($0.replica) }
    return members.filter(\.votes).map(\.node.name)
  }

  /// Health warnings for an administrator, with advice on what to do.
  public var healthWarnings: [String] { healthWarnings(silentPeers: []) }

  /// - Parameter silentPeers: nodes that do not answer on their peer links either. No probe warning is given for them,
  ///   because their fault is not specific to the client port.
  package func healthWarnings(silentPeers: [String]) -> [String] {
    var warnings: [String] = []
    if groups.contains(where: \.raft.hasJustResigned) {
      warnings.append("resigned as leader, because it could not replicate its log. \(advice(for: configuration.node))")
    } else if isStalled {
      warnings.append(
        "has stopped applying committed writes: its disk or a thread is stuck. \(advice(for: configuration.node))")
    }
    if let obstacle = clientPort.obstacle { warnings.append("cannot take new clients: \(obstacle.text)") }
    // A node at its connection limit refuses the status command too, so its peers report the warning for it.
    for node in health.probes.nodes where health.verdicts.report(of: node).isFull {
      warnings.append("\(node) cannot take new clients: \(ClientPortState.ClientPortFault.connectionLimit.text)")
    }
    warnings += probeWarnings(silentPeers: silentPeers)
    for slot in groups.indices {
      guard let holder = groups[slot].raft.awaitedLeader.flatMap({ node(slot, $0) }) else { continue }
      warnings.append(
        "waiting for \(holder) to lead \(groups[slot].keyspace), because it has the longest log. If this persists, "
          + "check that node's disk")
    }
    return warnings
  }

  /// Whether a majority of the nodes has failed health probes for long enough to warn of a network fault. Returns false
  /// if most peers do not answer on their peer links either (`silentPeers`), because the fault is then not specific to
  /// the client ports.
  package func hasNetworkFault(silentPeers: [String]) -> Bool {
    guard 2 * silentPeers.count <= health.probes.nodes.count else { return false }
    return health.verdicts.networkFault.map { $0.last - $0.since >= stallLimit / 2 } ?? false
  }

  private func probeWarnings(silentPeers: [String]) -> [String] {
    // Keep this warning identical on all nodes, so that the status command can merge the duplicates.
    guard !hasNetworkFault(silentPeers: silentPeers) else {
      return [
        "most nodes fail their peers' probes. This suggests a network fault, so leadership is not being moved. "
          + "Clients may be affected too. Check the MTU and the firewall rules for all client ports: \(Self.runbook)"
      ]
    }
    var warnings: [String] = []
    for node in health.probes.nodes where !silentPeers.contains(node.name) {
      // Skip peers without a link, which status already reports as down or partitioned.
      guard let failure = health.probes.failure(of: node), health.runningTime - failure.since >= stallLimit,
        links.outbound(to: node) != nil
      else { continue }
      let next =
        health.verdicts.failingSince[node] != nil
        ? advice(for: node) : "Other suppliers do not report this, so check the link to that node: \(Self.runbook)"
      warnings.append("cannot reach \(node) as a client at \(failure.address) (\(failure.reason)). \(next)")
    }
    let unreliable = health.probes.nodes.filter {
      health.probes.isUnreliable($0) && health.probes.failure(of: $0) == nil
    }
    if !unreliable.isEmpty {
      let names = unreliable.map(\.name).joined(separator: ", ")
      warnings.append(
        "probes of \(names) are often late, which suggests packet loss, congestion or high CPU load: \(Self.runbook)")
    }
    return warnings
  }

  private func advice(for node: NodeID) -> String {
    "Ask supplier \(placement(of: node)?.supplier ?? "") to repair the node. Meanwhile, run "
      + "'quartet cluster drain \(node)' to keep leadership off it: \(Self.runbook)"
  }
}

extension Fitness {
  func text(of node: String) -> String {
    switch self {
    case .failing: "\(node) fails its health probes"
    case .atCapacity: "\(node) recently reached its connection limit"
    case .drained: "\(node) is drained"
    case .recovering: "\(node) failed its health probes a moment ago"
    case .fit: "\(node) passes its health probes"
    }
  }
}
