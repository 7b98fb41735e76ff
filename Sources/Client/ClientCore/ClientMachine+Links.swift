import QuartetBase
import QuartetWire

/// Connections, and who stands at their other ends.
extension ClientMachine {
  private static let backOffMin = Interval.milliseconds(50)
  private static let backOffMax = Interval.seconds(1)
  /// Every so many failures in a row another node is asked where this one is: some ten seconds at full back-off.
  private static let failuresPerMap = 12
  /// How long a map's word holds that a node is busy. It is longer than the pause between polls.
  private static let busyFor = Interval.seconds(2)

  mutating func connect(_ node: Int, at now: Moment, into effects: inout [ClientEffect]) {
    precondition(nodes[node].state == .down, "node \(node) is connected")
    lastLink += 1
    let link = LinkID(lastLink)
    nodes[node].state = .connecting
    nodes[node].link = link
    nodes[node].certificate = nil
    nodes[node].lastHeard = now
    nodes[node].dialled = now
    links[link] = node
    if let place = dials.deferred.firstIndex(of: node) {
      dials.deferred.remove(at: place)
      postponeBackgroundDial(at: now)
    }
    if let relay = nodes[node].relay {
      effects.append(.connectThrough(link, relay: relay.address, node: nodes[node].name))
    } else {
      effects.append(.connect(link, address: nodes[node].address))
    }
    agenda.add(.giveUp(link), at: now + configuration.connectTimeout)
  }

  mutating func connected(_ link: LinkID, at now: Moment, into effects: inout [ClientEffect]) {
    guard let node = links[link], nodes[node].state == .connecting else { return }
    noteProgress(link, madeAt: now, at: now, into: &effects)
    nodes[node].state = .greeting
    let hello = ClientHello(versions: Versions.protocolRange, name: configuration.name)
    request(.hello(hello), .hello, of: node, at: now, into: &effects)
  }

  /// Neither connected nor greeted in time.
  mutating func giveUp(_ link: LinkID, at now: Moment, into effects: inout [ClientEffect]) {
    guard let node = links[link], nodes[node].state == .connecting || nodes[node].state == .greeting else { return }
    let timeout = nodes[node].isReached ? configuration.handshakeTimeout : configuration.connectTimeout
    var end = nodes[node].lastHeard + timeout
    // A redial would lose its place in the queue of a busy node.
    if nodes[node].isReached, nodes[node].hasAnsweredHandshake || now < nodes[node].busyUntil { end = end + timeout }
    guard end <= now else { return agenda.add(.giveUp(link), at: end) }
    noteUnreachable(link)
    drop(node, "no answer within \(timeout)", at: now, into: &effects)
  }

  /// Ends a connection from this side.
  mutating func drop(_ node: Int, _ reason: String, at now: Moment, into effects: inout [ClientEffect]) {
    let link = nodes[node].link
    effects.append(.disconnect(link))
    closed(link, reason, at: now, into: &effects)
  }

  mutating func closed(_ link: LinkID, _ reason: String, at now: Moment, into effects: inout [ClientEffect]) {
    guard let node = links.removeValue(forKey: link) else { return }
    let wasPath = path(to: nodes[node].name) == node
    nodes[node].relay?.isInUse = false
    if nodes[node].state != .ready { nodes[node].turnToOtherAddress() }
    nodes[node].hasFailedHandshake = nodes[node].isReached && nodes[node].state != .ready
    nodes[node].isReached = false
    nodes[node].hasAnsweredHandshake = false
    nodes[node].state = .down
    nodes[node].problem = reason
    nodes[node].wasRefused = false
    nodes[node].isOfRefusedSupplier = false
    nodes[node].wasUnreachable = nodes[node].unreachableLink == link
    nodes[node].leaderless = []
    nodes[node].namesLeader = false
    nodes[node].isBlank = false
    nodes[node].listedWhileLeaderless = nil
    nodes[node].isAskedForMap = false
    nodes[node].failures += 1
    let doubled = Self.backOffMin * (1 << Int64(min(nodes[node].failures - 1, 5)))
    let pause = min(doubled, Self.backOffMax)
    if nodes[node].relay != nil { nodes[node].avoidUntil = now + generator.interval(pause / 2, pause) }
    if nodes[node].wantsConnection {
      agenda.add(.connect(node: node), at: now + generator.interval(pause / 2, pause))
      seek(node, at: now, into: &effects)
    }
    for slot in routes.indices where routes[slot].leader == nodes[node].name && (wasPath || nodes[node].isForeign) {
      beginEpoch(slot)
      if nodes[node].relay != nil { awaitDirectCopies(of: slot) }
    }
    let sent = nodes[node].sent
    nodes[node].sent = []
    nodes[node].live = 0
    nodes[node].backlog = LinkBacklog()
    for number in sent {
      guard let lost = outstanding.removeValue(forKey: number), case .call(let id) = lost.purpose else { continue }
      requestLost(id, node, reason, at: now, into: &effects)
    }
  }

  private mutating func requestLost(
    _ id: CallID, _ node: Int, _ reason: String, at now: Moment, into effects: inout [ClientEffect]
  ) {
    guard let call = calls[id] else { return }
    calls[id]!.noteEnded(at: node)
    calls[id]!.noteTried(node)
    calls[id]!.lastRefusal = CallFailure(
      code: .connectionLost, outcome: call.outcome, message: "the connection was lost: \(reason)",
      node: nodes[node].name)
    let isUnattended: Bool = calls[id]!.live == 0 || (call.isWrite && !isWithLeader(call))
    guard isUnattended, call.place == .out else { return }
    guard call.naming != .none else {
      let message = "the connection was lost before the answer: \(reason)"
      return end(id, .connectionLost, message, at: now, into: &effects)
    }
    dispatch(id, at: now, into: &effects)
  }

  /// A node that cannot be reached for long may have moved. Calls that need it ask for maps; but when others do its work, no
  /// call does.
  private mutating func seek(_ node: Int, at now: Moment, into effects: inout [ClientEffect]) {
    guard nodes[node].failures % Self.failuresPerMap == 0,
      let other = nodes.indices.first(where: { nodes[$0].isUsable && !nodes[$0].isSuspect })
    else { return }
    askForMap(other, at: now, into: &effects)
  }

  // MARK: Answers

  mutating func received(
    _ link: LinkID, _ reply: ClientReply, at now: Moment, into effects: inout [ClientEffect]
  ) {
    guard let node = links[link] else { return }
    nodes[node].lastHeard = now
    nodes[node].isSuspect = false
    nodes[node].holdsTooLong = false
    // A number that is not outstanding was answered before.
    guard let request = outstanding[reply.number], request.link == link else { return }
    noteCluster(reply, to: request, node)
    if nodes[node].isForeign, case .call(let id) = request.purpose, calls[id]?.slot != nil {
      // It belonged to none when it greeted. Its keyspaces have the same names as ours, and other rows in them.
      return drop(node, "the node belongs to another cluster now", at: now, into: &effects)
    }
    outstanding[reply.number] = nil
    nodes[node].live -= 1
    let hasMadeRoom: Bool = nodes[node].backlog.noteArrived(through: request.offset)
    if request.wait == .zero { nodes[node].latency.record(now - request.sentAt, at: now) }
    compactSent(node)
    switch request.purpose {
    case .hello: greeted(node, reply, at: now, into: &effects)
    case .map:
      nodes[node].isAskedForMap = false
      if case .cluster(let map) = reply.body { learn(map, busy: reply.busyNodes, from: node, at: now, into: &effects) }
      // Some may wait for a node of which this map told.
      releaseParked(at: now, into: &effects)
    case .call(let id):
      if case .cluster(let map) = reply.body { learn(map, busy: reply.busyNodes, from: node, at: now, into: &effects) }
      if let ticket = request.ticket, routes[ticket.slot].epoch == request.epoch {
        let isApplied: Bool = if case .applied = reply.body { true } else { false }
        routes[ticket.slot].window.noteAnswered(ticket, after: now - request.sentAt, isApplied: isApplied)
      }
      answered(id, request, reply, at: now, into: &effects)
    }
    if hasMadeRoom { pumpAll(at: now, into: &effects) }
  }

  /// Forgets answered numbers once they are the most.
  private mutating func compactSent(_ node: Int) {
    guard nodes[node].sent.count > 64, nodes[node].sent.count > 4 * nodes[node].live else { return }
    nodes[node].sent = nodes[node].sent.filter { outstanding[$0] != nil }
  }

  /// The client belongs to the first cluster that shows a leader. The first node to answer may run from a disk of an earlier
  /// cluster.
  private mutating func noteCluster(_ reply: ClientReply, to request: Outstanding, _ node: Int) {
    guard !reply.header.cluster.isZero else { return }
    nodes[node].cluster = reply.header.cluster
    guard cluster.isZero else {
      nodes[node].isForeign = reply.header.cluster != cluster
      return
    }
    guard showsLeader(reply, to: request) else { return }
    cluster = reply.header.cluster
    for place in nodes.indices { nodes[place].isForeign = ![cluster, .zero].contains(nodes[place].cluster) }
  }

  private func showsLeader(_ reply: ClientReply, to request: Outstanding) -> Bool {
    switch (reply.body, request.purpose) {
    case (.cluster(let map), _): map.keyspaces.contains { !$0.leader.isEmpty }
    case (.failed, _), (_, .hello), (_, .map): false
    case (_, .call(let id)): calls[id].map(needsLeader) ?? false
    }
  }

  private func needsLeader(_ call: PendingCall) -> Bool {
    switch call.body {
    case .write, .ask(_, .leader): true
    case .read(_, let read, _): read.consistency == .linearizable
    case .ask: false
    }
  }

  private mutating func greeted(
    _ node: Int, _ reply: ClientReply, at now: Moment, into effects: inout [ClientEffect]
  ) {
    guard nodes[node].state == .greeting else { return }
    guard case .hello(let version) = reply.body else {
      var reason = "the server did not answer in Quartet's client protocol"
      if case .failed(let failure) = reply.body { reason = failure.message }
      // What the two programs disagree about will not change soon.
      nodes[node].failures = max(nodes[node].failures, 5)
      return drop(node, reason, at: now, into: &effects)
    }
    nodes[node].version = version
    if let reason = mismatch(of: node, named: reply.header.node, expecting: nil) {
      return drop(node, reason, at: now, into: &effects)
    }
    guard nodes[node].relay == nil else {
      return greetedThroughRelay(node, by: reply.header.node, at: now, into: &effects)
    }
    // Addresses are given out again: the node has left this one, and whoever is here now has an entry or gets one.
    if !nodes[node].name.isEmpty, nodes[node].name != reply.header.node, nodes[node].leaveAddress() {
      return drop(node, "another node now answers at its address", at: now, into: &effects)
    }
    nodes[node].state = .ready
    nodes[node].failures = 0
    nodes[node].hasFailedHandshake = false
    nodes[node].isOfRefusedSupplier = false
    dials.searchEnds = .zero
    dials.slowestConnection = max(dials.slowestConnection, now - nodes[node].dialled)
    postponeBackgroundDial(at: now)
    nodes[node].avoidUntil = .zero
    nodes[node].avoidance = .zero
    nodes[node].nation = reply.header.nation
    watchReach(at: now)
    name(node, reply.header.node, at: now, into: &effects)
    guard !nodes[node].isRetired else { return releaseParked(at: now, into: &effects) }
    askForMap(node, at: now, into: &effects)
    releaseParked(at: now, into: &effects)
    for slot in routes.indices where routes[slot].leader == nodes[node].name {
      releaseStalled(slot, at: now, into: &effects)
    }
    pollIfNeeded(at: now, into: &effects)
  }

  /// The node says who it is. If the map has named it under another address, the entry that is connected stays.
  private mutating func name(_ node: Int, _ name: String, at now: Moment, into effects: inout [ClientEffect]) {
    nodes[node].name = name
    // It may have connected again, and the name may be free by now.
    nodes[node].isRetired = false
    for other in nodes.indices where other != node && nodes[other].name == name && !nodes[other].isRetired {
      // Two clusters may use the same names; then they are two nodes.
      guard nodes[other].isForeign == nodes[node].isForeign,
        Set([nodes[other].cluster, nodes[node].cluster]).subtracting([.zero]).count < 2
      else { continue }
      let leaving = nodes[other].state == .ready ? node : other
      nodes[leaving].isRetired = true
      if nodes[leaving].state != .down, !nodes[leaving].wantsConnection {
        drop(leaving, "another address leads to the same node", at: now, into: &effects)
      }
      if leaving == node { return }
    }
  }

  /// The entry of an address, new if need be, and connecting.
  mutating func node(at address: String, at now: Moment, into effects: inout [ClientEffect]) -> Int {
    let entry = nodes.firstIndex { $0.address == address } ?? nodes.count
    let isDialled = entry < nodes.count && nodes[entry].wantsConnection
    if entry == nodes.count { nodes.append(KnownNode(address: address)) }
    nodes[entry].isAskedByAddress = true
    addressSources[address, default: []].insert(.local)
    if !isDialled { connect(entry, at: now, into: &effects) }
    return entry
  }

  func node(named name: String) -> Int? {
    nodes.firstIndex { $0.name == name && !$0.isRetired && !$0.isForeign }
  }

  // MARK: Maps

  mutating func askForMap(_ node: Int, at now: Moment, into effects: inout [ClientEffect]) {
    guard !nodes[node].isAskedForMap else { return }
    nodes[node].isAskedForMap = true
    nodes[node].askedForMapAt = now
    request(.cluster, .map, of: node, at: now, into: &effects)
  }

  private mutating func learn(
    _ map: ClusterMap, busy: [String], from teller: Int, at now: Moment, into effects: inout [ClientEffect]
  ) {
    let knowsLeader = map.keyspaces.contains { !$0.leader.isEmpty }
    nodes[teller].namesLeader = knowsLeader
    nodes[teller].isBlank = map.cluster.isZero
    guard !nodes[teller].isForeign else { return failCallsIfReplaced(at: now, into: &effects) }
    nodes[teller].listedWhileLeaderless = knowsLeader ? nil : map.nodes.first { $0.name == nodes[teller].name }?.client
    for listed in map.nodes where !listed.client.isEmpty {
      addressSources[listed.client, default: []].insert(nodes[teller].source)
      if let known = node(named: listed.name) {
        // A machine that was replaced may go on answering under its name, cut off from the cluster.
        if knowsLeader, let own = nodes[known].listedWhileLeaderless, own != listed.client,
          nodes[known].address != listed.client
        {
          drop(known, "the cluster lists this node at another address", at: now, into: &effects)
        }
        nodes[known].noteListed(listed.client)
      } else if let known = nodes.firstIndex(where: { $0.address == listed.client && !$0.isRetired }) {
        if nodes[known].name.isEmpty {
          nodes[known].name = listed.name
          nodes[known].nation = listed.nation
        }
      } else {
        nodes.append(KnownNode(address: listed.client, name: listed.name, nation: listed.nation))
        deferDial(nodes.count - 1)
        postponeBackgroundDial(at: now)
      }
      guard let known = node(named: listed.name) else { continue }
      nodes[known].noteSupplier(listedAs: listed.supplier)
      nodes[known].busyUntil = busy.contains(listed.name) ? now + Self.busyFor : .zero
    }
    nodes[teller].leaderless = []
    for keyspace in map.keyspaces {
      let slot = route(keyspace.name)
      if keyspace.leader.isEmpty { nodes[teller].leaderless.append(slot) }
      believe(slot, keyspace.leader, keyspace.term, from: teller, isMap: true, at: now, into: &effects)
      routes[slot].leaderlessAt = keyspace.leader.isEmpty ? nodes[teller].name : nil
      releaseStalled(slot, at: now, into: &effects)
      relayIfNeeded(slot, to: keyspace.leader, through: teller, map, at: now, into: &effects)
    }
    // A node that belongs to no cluster yet knows of no keyspace.
    guard !map.cluster.isZero else { return }
    listedNodes = map.nodes.map(\.name)
    let names = map.keyspaces.map(\.name)
    listedKeyspaces = names
    for slot in routes.indices where !routes[slot].stalled.isEmpty && !names.contains(routes[slot].keyspace) {
      refuseStalled(slot, names, at: now, into: &effects)
    }
  }
}
