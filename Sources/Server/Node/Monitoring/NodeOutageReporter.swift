import QuartetBase
import QuartetLogging
import QuartetWire

/// Decides what a node logs about lost peers, leaders, quorums and its own readiness.
struct NodeOutageReporter {
  struct Peer {
    let name: String
    let supplier: String
    /// Why the peer is unreachable, or nil while it responds.
    var problem: String?
    var silentSince: Moment?
  }

  private enum OutageSubject: Hashable, Sendable {
    case peer(String)
    case supplier(String)
    case leader(keyspace: String)
    case quorum
    case writes
    case service
    case readiness
  }

  private var tracker: OutageTracker<OutageSubject> = OutageTracker()

  /// Returns the log lines for outages and recoveries. Causes, such as a lost peer, come before their effects, such as
  /// a lost quorum.
  mutating func review(_ status: NodeStatus, peers: [Peer], isReady: Bool, at now: Moment) -> [LogLine] {
    for peer in peers {
      let title: String = "\(peer.name) (supplier \(peer.supplier))"
      tracker.observe(
        .peer(peer.name),
        problem: peer.problem.map { "lost contact with peer \(title): \($0). See 'A node is down' in RECOVERY.md" },
        recovery: "regained contact with peer \(title)", since: peer.silentSince, at: now)
    }
    reviewSuppliers(of: peers.filter { $0.supplier != status.supplier }, at: now)
    reviewQuorum(status, lostPeers: peers.filter { $0.problem != nil }, at: now)
    for group in status.groups {
      tracker.observe(
        .leader(keyspace: group.keyspace),
        problem: group.leader.isEmpty ? "no known leader for keyspace \(group.keyspace)" : nil,
        recovery: "keyspace \(group.keyspace) has a leader again", at: now)
    }
    reviewWrites(status, at: now)
    tracker.observe(
      .service, problem: status.notServing.isEmpty ? nil : "this node does not serve: \(status.notServing)",
      recovery: "this node resumed serving", at: now)
    tracker.observe(
      .readiness, problem: isReady ? nil : "this node is not ready: see its /readyz endpoint for the reason",
      recovery: "this node is ready again", at: now)
    return tracker.takeLines()
  }

  private mutating func reviewSuppliers(of peers: [Peer], at now: Moment) {
    for (supplier, nodes) in Dictionary(grouping: peers, by: \.supplier) where nodes.count > 1 {
      let problem: String =
        "lost all nodes of supplier \(supplier): 'quartet cluster status' shows whether writes continue"
      tracker.observe(
        .supplier(supplier), problem: nodes.allSatisfy { $0.problem != nil } ? problem : nil,
        recovery: "regained contact with supplier \(supplier)", since: nodes.map { $0.silentSince ?? now }.max(),
        at: now)
    }
  }

  private mutating func reviewQuorum(_ status: NodeStatus, lostPeers: [Peer], at now: Moment) {
    let lost: [String] = lostPeers.map(\.name)
    let affected: [NodeStatus.Group] = status.groups.filter { group in
      [group.voters, group.outgoing].contains { !$0.isEmpty && $0.count(where: lost.contains) * 2 >= $0.count }
    }
    let problem: String =
      "this node lacks a quorum in \(Self.names(affected, of: status)), "
      + "because it cannot reach \(lost.joined(separator: ", ")): see 'Quorum loss' in RECOVERY.md"
    // An unresponsive peer is detected seconds late, so backdate the outage to the last message from these peers.
    let start: Moment? = lostPeers.map { $0.silentSince ?? now }.max()
    tracker.observe(
      .quorum, problem: affected.isEmpty ? nil : problem, recovery: "this node has a quorum again", since: start,
      at: now)
  }

  /// Tracks leaders that refuse writes, for example because of full disks. A missing leader is logged separately.
  private mutating func reviewWrites(_ status: NodeStatus, at now: Moment) {
    guard status.groups.allSatisfy({ !$0.leader.isEmpty }) else { return }
    let refusing = zip(status.groups, status.detail.groups).filter { !$1.writeRefusal.isEmpty }
    let problem: String? = refusing.first.map {
      "writes fail in \(Self.names(refusing.map(\.0), of: status)): \($1.writeRefusal)"
    }
    tracker.observe(.writes, problem: problem, recovery: "writes work again", at: now)
  }

  private static func names(_ groups: [NodeStatus.Group], of status: NodeStatus) -> String {
    guard groups.count < status.groups.count else { return "all keyspaces" }
    return (groups.count == 1 ? "keyspace " : "keyspaces ") + groups.map(\.keyspace).joined(separator: ", ")
  }
}
