package import QuartetBase

/// The nodes that the client knows but has not dialled yet, and when it dials the next.
struct DialPlan: Sendable {
  /// The nodes still to dial. Their order is random, so that clients do not all begin with the same node.
  var deferred: [Int] = []
  var nextReview: Moment = .never
  var nextBackgroundDial: Moment = .zero
  /// The end of the period in which a read is looking for another node to ask. Until then, the client skips the usual
  /// pause between background dials.
  var searchEnds: Moment = .zero
  /// The longest that a connection has taken to open since `deferred` was last empty. It shows how loaded the cluster
  /// is.
  var slowestConnection: Interval = .zero
  /// The shortest timeout of any call so far. The wait for each handshake is a fraction of it, so that such a call has
  /// time to try several unresponsive nodes.
  var shortestTimeout: Interval = Interval(nanoseconds: .max)
}

/// Decides when to dial each node.
///
/// A TLS handshake costs as much as dozens of writes, and after a network outage all clients connect at once. So a
/// client first dials one node to fetch the cluster map, and then the nodes that its calls need. It dials the rest
/// slowly in the background, or without that pause if the connected nodes cannot serve a call.
extension ClientMachine {
  /// How long a TCP connection may take before another node is dialled beside it.
  private static let tcpPatience: Interval = .milliseconds(100)
  /// How long a TLS handshake can go unanswered before the client dials another node as well. The first value applies
  /// with one unfinished handshake, the second with two, and so on. The wait grows, because one slow handshake suggests
  /// a frozen node, but several suggest that all nodes are overloaded.
  private static let silencePatience: [Interval] = [300, 900, 2_700, 8_100].map(Interval.milliseconds)
  private static let backgroundPauses: ClosedRange<Interval> = Interval.milliseconds(500)...Interval.seconds(8)
  private static let yieldLimit: Interval = .seconds(30)

  mutating func deferDial(_ node: Int) {
    if dials.deferred.isEmpty { dials.slowestConnection = .zero }
    dials.deferred.insert(node, at: generator.below(dials.deferred.count + 1))
  }

  mutating func dialIfDeferred(_ node: Int, at now: Moment, into effects: inout [ClientEffect]) {
    if dials.deferred.contains(node) { connect(node, at: now, into: &effects) }
  }

  mutating func searchForAnotherNode(at now: Moment) { dials.searchEnds = now + configuration.hedgeAfter }

  /// Dials the deferred nodes that are needed or due. It runs after every event.
  mutating func reviewDials(at now: Moment, into effects: inout [ClientEffect]) {
    dials.nextReview = .never
    guard !dials.deferred.isEmpty, !isClosed else { return }
    dials.deferred = dials.deferred.filter { nodes[$0].wantsConnection }
    for node in dials.deferred where isNeeded(node, at: now) { connect(node, at: now, into: &effects) }
    // Dial addresses whose node name is unknown first. Such an address may turn out to lead to a node in the cluster
    // map, which saves dialling that node separately.
    while let node = dials.deferred.first(where: { nodes[$0].name.isEmpty }) ?? dials.deferred.first {
      let due = nextDial(at: now)
      guard due <= now else { return dials.nextReview = due }
      if let leader = leaderToYieldTo(at: now) {
        askForMap(leader, at: now, into: &effects)
        dials.nextBackgroundDial = now + generator.interval(.seconds(2), .seconds(4))
      } else {
        connect(node, at: now, into: &effects)
      }
    }
  }

  /// Returns a leader that this client writes to and that reported being busy, or nil. While there is one, the client
  /// postpones its background dials, because the extra TLS handshakes would delay other clients that are still waiting
  /// for their first response.
  private func leaderToYieldTo(at now: Moment) -> Int? {
    guard !needsAnotherNode(at: now) else { return nil }
    let leaders = routes.filter { !$0.sessions.isEmpty }.compactMap { $0.leader.flatMap(node(named:)) }
    return leaders.first {
      nodes[$0].isUsable && nodes[$0].busyUntil > .zero && now - nodes[$0].dialled < Self.yieldLimit
    }
  }

  private func isNeeded(_ node: Int, at now: Moment) -> Bool {
    let name = nodes[node].name
    // An entry without a name is an address that the cluster map does not list. Dial it if calls are waiting for a node
    // or a leader is unreachable, because it may be the only route to that node, for example behind NAT.
    guard !name.isEmpty else {
      return !listedNodes.isEmpty && (!parked.isEmpty || routes.contains { isLeaderOutOfReach($0, at: now) })
    }
    return name == configuration.preferredNode || routes.contains { $0.leader == name && !$0.stalled.isEmpty }
  }

  private func isLeaderOutOfReach(_ route: Route, at now: Moment) -> Bool {
    guard let leader = route.leader.flatMap(node(named:)).map({ nodes[$0] }), !leader.isReached else { return false }
    return leader.failures > 0 || (leader.state == .connecting && now - leader.dialled >= Self.tcpPatience)
  }

  private func nextDial(at now: Moment) -> Moment {
    // Count only first attempts, so that the retries of a failing node do not delay dialling the others.
    let attempts = nodes.filter { $0.relay == nil && $0.isConnectingFirstTime }
    let handshakes = attempts.count(where: \.isReached)
    let earliest = attempts.map { $0.lastHeard + patience(with: $0, handshakes: handshakes) }.max() ?? now
    if needsAnotherNode(at: now) { return earliest }
    return routes.allSatisfy(\.stalled.isEmpty) ? max(earliest, dials.nextBackgroundDial) : .never
  }

  /// How long an attempt may go without progress before another node is dialled beside it.
  private func patience(with attempt: KnownNode, handshakes: Int) -> Interval {
    guard attempt.isReached else { return Self.tcpPatience }
    let timeout = max(dials.shortestTimeout, configuration.hedgeAfter)
    if attempt.hasAnsweredHandshake { return min(configuration.handshakeTimeout, timeout / 3) }
    return min(Self.silencePatience.prefix(handshakes).last ?? .zero, timeout / 5)
  }

  private var hasWorkingNode: Bool { nodes.contains { $0.isUsable && !$0.isSuspect } }

  private func needsAnotherNode(at now: Moment) -> Bool {
    guard hasWorkingNode, now >= dials.searchEnds else { return true }
    // No node has identified the cluster yet: the connected ones may be blank, partitioned or left from an earlier
    // cluster. Dial another, unless a responsive node has yet to answer the request for its map.
    if cluster.isZero { return !nodes.contains { $0.isAskedForMap && !$0.isSuspect } }
    return routes.indices.contains { slot in
      guard isWaitingForLeader(slot, at: now), !isLeaderBusy(slot, at: now) else { return false }
      guard let leader = routes[slot].leader.flatMap(path), nodes[leader].state != .ready else { return true }
      return isUnresponsive(leader, at: now)
    }
  }

  /// Chooses a random delay before the next background dial. The delay grows with the cluster's load, to spread out the
  /// handshakes of many clients.
  mutating func postponeBackgroundDial(at now: Moment) {
    guard !dials.deferred.isEmpty else { return }
    let bounds = Self.backgroundPauses
    let byOwnExperience = min(max(dials.slowestConnection * 25, bounds.lowerBound), bounds.upperBound)
    let longest = isAnyNodeBusy(at: now) ? bounds.upperBound : byOwnExperience
    dials.nextBackgroundDial = now + generator.interval(longest / 4, longest)
  }

  func isAnyNodeBusy(at now: Moment) -> Bool { nodes.contains { now < $0.busyUntil } }

  /// Returns true if the keyspace's leader is reachable, but slow because of a backlog of TLS handshakes. The client
  /// should then wait, since more connections or a relay would add to the load.
  func isLeaderBusy(_ slot: Int, at now: Moment) -> Bool {
    guard routes[slot].leaderlessAt == nil, let leader = routes[slot].leader.flatMap(node(named:)) else { return false }
    let node = nodes[leader]
    if node.state == .ready {
      // Treat the leader as busy if any node is, because busy followers slow commits down too. The exception is a
      // leader that has sent nothing for a long time: TLS handshakes run on their own thread, so a backlog of them
      // would not stop it from responding on an open connection.
      return isAnyNodeBusy(at: now) && (!node.isSuspect || now - node.silentSince < configuration.hedgeAfter * 2)
    }
    guard now < node.busyUntil else { return false }
    return node.hasFailedHandshake ? node.failures < 2 : node.isReached
  }

  /// Records that the link's TCP connection is established, and when its TLS handshake last advanced.
  /// - Parameter isAnswered: whether any byte has come from the node.
  package mutating func noteProgress(
    _ link: LinkID, madeAt moment: Moment, isAnswered: Bool = false, at now: Moment, into effects: inout [ClientEffect]
  ) {
    guard let node = links[link], nodes[node].state == .connecting, nodes[node].relay == nil else { return }
    nodes[node].lastHeard = max(nodes[node].lastHeard, moment)
    if isAnswered { nodes[node].hasAnsweredHandshake = true }
    guard !nodes[node].isReached else { return }
    nodes[node].isReached = true
    guard !nodes[node].hasFailedHandshake else { return }
    nodes[node].problem = "the node accepted the connection, but has not finished the handshake"
    if nodes[node].failures > 0, !hasWorkingNode { resumeAfterOutage(with: node, at: now, into: &effects) }
  }

  /// Cancels and defers the other nodes' TCP retries once `first` has accepted a connection. During an outage the
  /// client keeps dialling every node, so all those attempts would otherwise start their TLS handshakes together.
  private mutating func resumeAfterOutage(with first: Int, at now: Moment, into effects: inout [ClientEffect]) {
    nodes[first].failures = 0
    for node in nodes.indices where nodes[node].isRetryingTCP && !nodes[node].isAskedByAddress {
      if nodes[node].state == .connecting {
        links[nodes[node].link] = nil
        effects.append(.disconnect(nodes[node].link))
      }
      nodes[node].state = .down
      nodes[node].failures = 0
      deferDial(node)
    }
    reviewDials(at: now, into: &effects)
  }
}

extension KnownNode {
  fileprivate var isRetryingTCP: Bool { failures > 0 && !isReached && !hasFailedHandshake && !isRetired }
}
