import QuartetBase
import QuartetGateway
import QuartetLogging
import QuartetNetwork
import QuartetRaft
import QuartetReplica
import QuartetWire

/// What the event loop remembers for its log and metrics. Replication depends on none of it.
struct MonitoringState {
  var lastReview: Moment?
  var outages: NodeOutageReporter = NodeOutageReporter()
  var lastHeard: [String: Moment] = [:]
  /// The peers that were connected at the last check, but had sent nothing for too long.
  var silentPeers: [String] = []
  var peerCount: Int = 0
  var closeReasons: [String: String] = [:]
  var leaders: [GroupID: (name: String, changes: Int)] = [:]
  var commitTimers: [GroupID: CommitTimer] = [:]
  /// The start of a short grace period in which refused peer connections are not logged, because the nodes are still
  /// learning of each other. It is when this node joined the cluster or, until then, when it first contacted a member.
  var foundingStart: Moment?
}

extension NodeLoop {
  private static let reviewInterval: Interval = .milliseconds(500)
  private static let silenceLimit: Interval = Replicas.spaceReportInterval + .seconds(2)
  /// Nodes learn of a new cluster or member one by one, and refuse each other for up to this long.
  private static let foundingTime: Interval = .seconds(5)

  var hasNetworkFault: Bool { replicas.hasNetworkFault(silentPeers: monitoring.silentPeers) }
  var healthWarnings: [String] { replicas.healthWarnings(silentPeers: monitoring.silentPeers) }

  /// Records commit latencies, and periodically updates the metrics and logs outages. Runs at the end of every
  /// iteration of the event loop.
  func monitor(at now: Moment) {
    replicas.forEachLedGroup { group, keyspace, term, last, commit in
      monitoring.commitTimers[group, default: CommitTimer()].observe(term: term, last: last, commit: commit, at: now) {
        context.metrics.recordCommit(in: keyspace, took: $0)
      }
    }
    let pause: Interval = monitoring.lastReview.map { now - $0 } ?? Self.reviewInterval
    guard pause >= Self.reviewInterval else { return }
    monitoring.lastReview = now
    if pause >= Self.reviewInterval + .seconds(2) {
      context.log.warning(
        "this node did not run for \(Quantities.text(pause)): its process or machine was frozen or overloaded")
      // This process was paused, so do not count the pause as time in which the peers sent nothing.
      monitoring.lastHeard = monitoring.lastHeard.mapValues { min($0 + pause, now) }
    }
    review(at: now)
  }

  private func review(at now: Moment) {
    let status: NodeStatus = briefStatus(at: now)
    let peers: [NodeOutageReporter.Peer] = record.genesis == nil ? [] : status.peers.map { condition(of: $0, at: now) }
    monitoring.silentPeers = peers.filter { $0.silentSince != nil }.map(\.name)
    monitoring.peerCount = peers.count
    var gauges = LocalMetrics.Gauges()
    gauges.hasNetworkFault = hasNetworkFault
    gauges.connections = clients.count
    gauges.acceptedConnections = clients.totalOfClients
    gauges.leaderChanges = status.groups.map { ($0.keyspace, monitoring.leaders[$0.group]?.changes ?? 0) }
    gauges.peers = peers.map { ($0.name, $0.supplier, $0.problem == nil) }
    gauges.watches = replicas.openWatches
    let usage: UsageGauge.Usage = context.usage.latest()
    gauges.openFiles = usage.openFiles
    gauges.freeInodes = usage.freeInodes
    gauges.missingFiles = usage.missingFiles.count
    context.metrics.set(gauges)

    guard record.genesis != nil, stopBy == nil else { return }
    let hasValidCertificate: Bool = context.tls?.hasValidDates != false
    let isReady: Bool = revocationWait == nil && replicas.servesReads(at: now) && hasValidCertificate
    for line in monitoring.outages.review(status, peers: peers, isReady: isReady, at: now) { context.log.write(line) }
  }

  private func condition(of peer: NodeStatus.Peer, at now: Moment) -> NodeOutageReporter.Peer {
    let supplier: String = NodeID(peer.node).flatMap(replicas.placement)?.supplier ?? "unknown"
    var condition = NodeOutageReporter.Peer(name: peer.node, supplier: supplier)
    if !peer.isConnected {
      condition.problem = peer.refusal.isEmpty ? monitoring.closeReasons[peer.node] ?? "no connection" : peer.refusal
    } else if let heard = monitoring.lastHeard[peer.node], now - heard >= Self.silenceLimit {
      condition.problem = "the peer is connected but not responding, so it may be frozen"
      condition.silentSince = heard
    }
    return condition
  }

  func noteSignOfLife(on link: LinkID, at now: Moment) {
    if let peer = replicas.peer(on: link) { monitoring.lastHeard[peer.name] = now }
  }

  func log(_ note: ReplicaNote, at now: Moment) {
    switch note {
    case .raft(let group, .leaderChanged(let leader?, _)):
      noteLeader(replicas.nodeName(of: leader, in: group), of: group)
    case .peerRefused(_, let refusal), .refusedBy(_, let refusal):
      if isExpectedDuringBootstrap(refusal, at: now) { return }
    case .slowRequest(let request): report(request)
    case .upkeepFailed(let task, let cause): context.warnings.report("cannot \(task): \(cause)")
    default: break
    }
    context.log.note(note, of: replicas)
  }

  private func noteLeader(_ name: String, of group: GroupID) {
    let before: (name: String, changes: Int)? = monitoring.leaders[group]
    guard name != before?.name else { return }
    monitoring.leaders[group] = (name, before.map { $0.changes + 1 } ?? 0)
    let predecessor: String = before.map { ", in place of \($0.name)" } ?? ""
    context.log.write(LogLine(.info, "keyspace \(replicas.keyspace(of: group)) is led by \(name)\(predecessor)"))
  }

  private func isExpectedDuringBootstrap(_ refusal: PeerRefusal, at now: Moment) -> Bool {
    switch refusal {
    // `.noGenesis` means that a node has not joined a cluster yet, which is normal before `cluster init`. Not logging
    // it hides no lasting problem: a member that never joins is logged as unreachable, with this refusal as the reason.
    case .noGenesis: return true
    case .otherCluster, .notAMember:
      if record.genesis == nil, monitoring.foundingStart == nil { monitoring.foundingStart = now }
      return monitoring.foundingStart.map { now - $0 < Self.foundingTime } ?? false
    default: return false
    }
  }
}
