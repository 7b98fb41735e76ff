import QuartetBase
import QuartetModel
import QuartetWire

/// Reads, and other questions to nodes.
extension ClientMachine {
  private static let avoidanceMin = Interval.milliseconds(50)
  private static let avoidanceMax = Interval.seconds(1)

  mutating func sendRead(
    _ id: CallID, _ request: ReadRequest, at now: Moment, into effects: inout [ClientEffect]
  ) {
    dialOwnNation(at: now, into: &effects)
    if let node = candidate(for: calls[id]!, request, at: now) {
      return transmit(id, to: node, at: now, into: &effects)
    }
    guard nodes.contains(where: \.isUsable) else { return park(id, at: now, into: &effects) }
    searchForAnotherNode(at: now)
    backOff(id, at: now)
  }

  /// Reads prefer the client's nation, so it needs one connection there.
  private mutating func dialOwnNation(at now: Moment, into effects: inout [ClientEffect]) {
    let nation = configuration.nation
    guard !nation.isEmpty, let node = dials.deferred.first(where: { nodes[$0].nation == nation }),
      !nodes.contains(where: { $0.nation == nation && ($0.isUsable || $0.isConnectingFirstTime) })
    else { return }
    connect(node, at: now, into: &effects)
  }

  /// The best node that has not failed the call: first those that are well, then the preferred one, then by nation,
  /// then, for a linearizable read, the leader, which need not ask anybody. A supplier's nodes often fail together, so a
  /// hedged read goes to another supplier first.
  func candidate(for call: PendingCall, _ request: ReadRequest, at now: Moment) -> Int? {
    let leader = call.slot.flatMap { routes[$0].leader }
    let triedSuppliers = call.live == 0 ? [] : nodes.indices.filter(call.hasTried).map { nodes[$0].supplier }
    var best: (node: Int, cost: Int)?
    for offset in nodes.indices {
      let node = (offset + preference) % nodes.count
      guard nodes[node].isUsable, !call.hasTried(node) else { continue }
      var cost = nodes[node].isSuspect || now < nodes[node].avoidUntil ? 4 : 0
      if !configuration.preferredNode.isEmpty, nodes[node].name != configuration.preferredNode { cost += 3 }
      if !configuration.nation.isEmpty, nodes[node].nation != configuration.nation { cost += 2 }
      if request.consistency == .linearizable, nodes[node].name != leader { cost += 1 }
      if triedSuppliers.contains(nodes[node].supplier) { cost += 16 }
      if call.live > 0, nodes[node].isSuspect { cost += 32 }
      // A new client may not be connected to the leader yet. Of otherwise equal nodes, one that knew no leader comes last.
      cost = 2 * cost + (call.slot.map(nodes[node].leaderless.contains) == true ? 1 : 0)
      if best.map({ cost < $0.cost }) ?? true { best = (node, cost) }
    }
    return best?.node
  }

  /// To one node, or to any.
  mutating func sendPinned(
    _ id: CallID, to target: Call.NodeTarget, at now: Moment, into effects: inout [ClientEffect]
  ) {
    let node: Int?
    switch target {
    case .named(let name):
      node = self.node(named: name)
      let mayBeTold = nodes.contains { ($0.name.isEmpty || $0.isAskedForMap) && !$0.isRetired }
      if node == nil, nodes.contains(where: { !$0.cluster.isZero }), !mayBeTold {
        let known = nodes.filter { !$0.isRetired && !$0.isForeign }.map(\.name).joined(separator: ", ")
        return end(id, .invalidArgument, "no node '\(name)'; there are \(known)", at: now, into: &effects)
      }
    case .address(let address, _):
      let entry = self.node(at: address, at: now, into: &effects)
      guard !nodes[entry].isOfRefusedSupplier else {
        return end(id, .invalidArgument, nodes[entry].problem, at: now, into: &effects)
      }
      node = entry
    case .any:
      let call = calls[id]!
      node =
        nodes.indices.first { nodes[$0].isUsable && !nodes[$0].isSuspect && !call.hasTried($0) }
        ?? nodes.indices.first { nodes[$0].isUsable }
    case .leader: preconditionFailure("a call for the leader must not be routed here")
    }
    if let node { dialIfDeferred(node, at: now, into: &effects) }
    guard let node, nodes[node].state == .ready else { return park(id, at: now, into: &effects) }
    // Check before sending too, so that another node does not carry out the request.
    guard acceptsNode(node, named: nodes[node].name, for: id, at: now, into: &effects) else { return }
    transmit(id, to: node, at: now, into: &effects)
  }

  // MARK: Answers

  mutating func answered(
    _ id: CallID, _ request: Outstanding, _ reply: ClientReply, at now: Moment, into effects: inout [ClientEffect]
  ) {
    var call: PendingCall?
    if let place = calls.index(forKey: id) {
      calls.values[place].noteEnded(at: request.node)
      call = calls.values[place]
    }
    if request.epoch > 0 || call?.isWrite == true, let slot = call?.slot ?? slots[reply.header.keyspace] {
      noteWriteAnswered(in: slot, request, reply, at: now)
    }
    guard let call else { return }
    let reply = fencing(reply, to: call, request, at: now)
    noteRevision(of: reply, to: call, request)
    switch call.body {
    case .write: writeAnswered(id, request, reply, at: now, into: &effects)
    case .read(_, let read, let node):
      guard case .failed(let failure) = reply.body else {
        return readAnswered(id, read, isPinned: node != nil, request, reply, at: now, into: &effects)
      }
      readRefused(id, read, isPinned: node != nil, request, failure, reply, at: now, into: &effects)
    case .ask(_, let target):
      if let name = reply.claimedName, !acceptsNode(request.node, named: name, for: id, at: now, into: &effects) { return }
      guard case .failed(let failure) = reply.body else { return finish(id, .success(reply), at: now, into: &effects) }
      askRefused(id, target, request, failure, reply, at: now, into: &effects)
    }
  }

  func proofOfAge(for read: ReadRequest, in slot: Int?, at now: Moment) -> ConfirmedRevision? {
    guard configuration.machine != nil, case .stale(let maxAge, _) = read.consistency, let slot,
      routes[slot].confirmed.suffices(for: maxAge, at: now)
    else { return nil }
    return routes[slot].confirmed
  }

  /// Only a read of the newest state confirms its revision. A write's answer may be a stored one.
  private mutating func noteRevision(of reply: ClientReply, to call: PendingCall, _ request: Outstanding) {
    guard let slot = call.slot, reply.header.cluster == cluster, !routes[slot].isFenced(reply.header.term) else { return }
    switch (call.body, reply.body) {
    case (.read(_, let read, _), .read(let result))
    where read.query.revision == .zero && request.proof == nil && result.staleness?.isLeast != true:
      routes[slot].confirmed.confirm(reply.header.revision, asOf: request.sentAt - (result.staleness?.age ?? .zero))
    case (_, .read), (_, .applied): routes[slot].confirmed.note(seen: reply.header.revision)
    default: break
    }
  }

  /// Turns a success of an earlier era into a refusal, so that the call goes to another node.
  private mutating func fencing(_ reply: ClientReply, to call: PendingCall, _ request: Outstanding, at now: Moment) -> ClientReply {
    guard let slot = call.slot, reply.header.cluster == cluster else { return reply }
    routes[slot].learnEra(of: reply.header.term, from: nodes[request.node].source, at: now)
    guard routes[slot].isFenced(reply.header.term) else { return reply }
    switch reply.body {
    case .read(let result) where result.staleness == nil: break
    case .changes: break
    // An earlier write may have been committed just before the era began.
    case .applied where request.sentAt >= routes[slot].era.since: break
    default: return reply
    }
    var refusal = reply
    refusal.body = .failed(
      Failure(
        code: .notServing, outcome: call.isWrite ? .unknown : .notApplied,
        message: "\(reply.header.node) lacks the last membership change: see 'Split brain' in RECOVERY.md"))
    return refusal
  }

  /// The leader is alive: it answers writes.
  private mutating func noteWriteAnswered(
    in slot: Int, _ request: Outstanding, _ reply: ClientReply, at now: Moment
  ) {
    guard routes[slot].epoch == request.epoch, routes[slot].waitingWrites > 0 else { return }
    if case .applied = reply.body { routes[slot].writeTook = now - request.sentAt }
    routes[slot].waitingWrites -= 1
    routes[slot].quietSince = now
  }

  /// A stale answer grows older on its way, and while this process stands still. How much of the time since its request
  /// was sent came after the answer is not known here, so all of it counts.
  private mutating func readAnswered(
    _ id: CallID, _ read: ReadRequest, isPinned: Bool, _ request: Outstanding, _ reply: ClientReply, at now: Moment,
    into effects: inout [ClientEffect]
  ) {
    var reply = reply
    if case .stale(let maxAge, _) = read.consistency, case .read(var result) = reply.body,
      let staleness = result.staleness
    {
      var age = staleness.age + (now - request.sentAt)
      if !staleness.isLeast, let proven = request.proof?.age(at: now) { age = max(age, proven) }
      guard age <= maxAge else {
        let message = "the answer was \(age) old when it arrived: increase the read's maximum age, or ask a nearer node"
        let failure = Failure(code: .tooStale, outcome: .notApplied, message: message)
        return readTooOld(id, read, isPinned: isPinned, request, failure, reply, at: now, into: &effects)
      }
      result.staleness = Staleness(age: age, isLeast: staleness.isLeast)
      reply.body = .read(result)
    }
    noteRead(calls[id]!, read, request.node, at: now)
    finish(id, .success(reply), at: now, into: &effects)
  }

  /// The first time, the delay may have been this client's own: then the same node is as good as before.
  private mutating func readTooOld(
    _ id: CallID, _ read: ReadRequest, isPinned: Bool, _ request: Outstanding, _ failure: Failure,
    _ reply: ClientReply, at now: Moment, into effects: inout [ClientEffect]
  ) {
    guard !calls[id]!.wasTooOld else {
      return readRefused(id, read, isPinned: isPinned, request, failure, reply, at: now, into: &effects)
    }
    calls[id]!.wasTooOld = true
    calls[id]!.lastRefusal = CallFailure(
      code: failure.code, outcome: .notApplied, message: failure.message, node: reply.header.node)
    if calls[id]!.live == 0 { dispatch(id, at: now, into: &effects) }
  }

  private mutating func readRefused(
    _ id: CallID, _ read: ReadRequest, isPinned: Bool, _ request: Outstanding, _ failure: Failure,
    _ reply: ClientReply, at now: Moment, into effects: inout [ClientEffect]
  ) {
    let heard = CallFailure(
      code: failure.code, outcome: .notApplied, message: failure.message, node: reply.header.node)
    calls[id]!.lastRefusal = heard
    calls[id]!.noteTried(request.node)
    let isStale = read.consistency != .linearizable
    switch failure.code {
    case .notLeader, .unavailable, .notServing, .internal:
      avoid(request.node, at: now)
      guard calls[id]!.live == 0 else { return }
      if isPinned { return backOff(id, at: now) }
      dispatch(id, at: now, into: &effects)
    case .overloaded, .overRate:
      calls[id]!.overloads += 1
      guard calls[id]!.live == 0 else { return }
      guard calls[id]!.overloads <= Self.overloadsMax else { return finish(id, heard, at: now, into: &effects) }
      // Others may have time.
      if !isPinned { avoid(request.node, at: now) }
      backOff(id, at: now)
    case .tooStale where isStale, .futureRevision where isStale:
      guard calls[id]!.live == 0 else { return }
      // Another node may be further on; when none is, waiting is for the caller to decide.
      if isPinned { return finish(id, heard, at: now, into: &effects) }
      if candidate(for: calls[id]!, read, at: now) != nil { return dispatch(id, at: now, into: &effects) }
      // A new client's first node may be the one that is out of touch.
      for node in dials.deferred { connect(node, at: now, into: &effects) }
      let isAwaited = nodes.contains { $0.isConnectingFirstTime && now - $0.dialled < configuration.connectTimeout }
      if isAwaited { return backOff(id, at: now) }
      finish(id, heard, at: now, into: &effects)
    default:
      finish(id, heard, at: now, into: &effects)
    }
  }

  /// Learns from an answer whom to ask next time.
  private mutating func noteRead(_ call: PendingCall, _ read: ReadRequest, _ node: Int, at now: Moment) {
    if call.hedges > 0, !call.hasTried(node) {
      for slow in nodes.indices where call.hasTried(slow) { avoid(slow, at: now) }
    }
    guard read.consistency == .linearizable else { return }
    nodes[node].avoidance = .zero
    nodes[node].avoidUntil = .zero
  }

  private mutating func avoid(_ node: Int, at now: Moment) {
    let doubled = max(nodes[node].avoidance * 2, Self.avoidanceMin)
    nodes[node].avoidance = min(doubled, Self.avoidanceMax)
    nodes[node].avoidUntil = now + nodes[node].avoidance
  }

  private mutating func askRefused(
    _ id: CallID, _ target: Call.NodeTarget, _ request: Outstanding, _ failure: Failure, _ reply: ClientReply,
    at now: Moment, into effects: inout [ClientEffect]
  ) {
    if failure.outcome == .notApplied { calls[id]!.open -= 1 }
    let heard = CallFailure(
      code: failure.code, outcome: calls[id]!.outcome, message: failure.message, node: reply.header.node)
    calls[id]!.lastRefusal = heard
    calls[id]!.noteTried(request.node)
    switch (failure.code, target) {
    case (.notLeader, .leader), (.unavailable, .leader), (.notServing, .leader):
      let slot = calls[id]!.slot!
      refuted(
        slot, by: request.node, asked: request.sentAt, hint: failure.leader, term: reply.header.term, at: now,
        into: &effects)
      if calls[id]?.place == .out { backOff(id, at: now) }
    case (.unavailable, _), (.overloaded, _): backOff(id, at: now)
    default: finish(id, heard, at: now, into: &effects)
    }
  }
}
