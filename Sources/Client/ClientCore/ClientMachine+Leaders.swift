import QuartetBase
import QuartetWire

/// Who leads each keyspace, as far as the client knows, and what is sent there.
extension ClientMachine {
  /// As long as a hand-over may take: if it came to nothing, the old leader leads again.
  private static let refutedFor = Interval.milliseconds(300)
  /// Each of the first polls comes twice as long after the one before as that did.
  private static let quickPolls = 4

  /// A node says that `leader` leads in `term`. What is older than the present belief, or was refuted, is passed
  /// over.
  /// - Parameter isMap: In one term there is one leader, and maps name that one; a hint may name the node to which
  ///   leadership is only being handed over.
  mutating func believe(
    _ slot: Int, _ leader: String, _ term: UInt64, from teller: Int, isMap: Bool, at now: Moment,
    into effects: inout [ClientEffect]
  ) {
    // Until the client knows its cluster, the term may be that of a disk from before a restore.
    if !cluster.isZero { routes[slot].learnEra(of: term, from: nodes[teller].source, at: now) }
    guard !leader.isEmpty, !routes[slot].isFenced(term) else { return }
    guard term >= routes[slot].term || outlivesBelief(slot, at: now) else { return }
    routes[slot].lowerTermSince = nil
    if let present = routes[slot].leader, term == routes[slot].term {
      guard isMap, present != leader else { return }
    }
    if routes[slot].isRefuted(leader, term, at: now) { return }
    adopt(slot, leader, term, at: now, into: &effects)
  }

  /// Whether nodes have named leaders of lower terms for longer than a deposed leader lasts, while the believed one is
  /// gone. The higher term was then that of restored copies, which the cluster may never reach.
  private mutating func outlivesBelief(_ slot: Int, at now: Moment) -> Bool {
    let since = writableLeader(slot) == nil ? routes[slot].lowerTermSince ?? now : nil
    routes[slot].lowerTermSince = since
    return since.map { now - $0 >= .seconds(3) } ?? false
  }

  private mutating func adopt(
    _ slot: Int, _ leader: String, _ term: UInt64, at now: Moment, into effects: inout [ClientEffect]
  ) {
    let before = routes[slot].leader
    routes[slot].believe(leader, term, at: now)
    if before != leader {
      beginEpoch(slot)
      reroute(slot, at: now, into: &effects)
    }
    releaseStalled(slot, at: now, into: &effects)
  }

  /// The believed leader, or a node that was taken for it, says that it is not, and perhaps who is.
  /// - Parameter asked: when it was asked. What a node said before it won does not refute that it leads: its answer may come
  ///   after the word of another that it does.
  mutating func refuted(
    _ slot: Int, by node: Int, asked: Moment, hint: String, term: UInt64, at now: Moment,
    into effects: inout [ClientEffect]
  ) {
    let name = nodes[node].name
    guard routes[slot].leader == name, asked >= routes[slot].believedSince else {
      return believe(slot, hint, term, from: node, isMap: false, at: now, into: &effects)
    }
    let known = max(term, routes[slot].term)
    // What is refuted is the belief: a candidate of a later term denies that it leads, and may win that term.
    routes[slot].refute(name, routes[slot].term, until: now + Self.refutedFor)
    // While leadership is handed over, the one node names the other and the other the one: they are not followed in circles.
    if !hint.isEmpty, hint != name, !routes[slot].isRefuted(hint, known, at: now) {
      return adopt(slot, hint, known, at: now, into: &effects)
    }
    routes[slot].leader = nil
    beginEpoch(slot)
  }

  /// What was sent to the leader before is no longer waited for as its answer.
  mutating func beginEpoch(_ slot: Int) {
    routes[slot].epoch += 1
    routes[slot].waitingWrites = 0
  }

  /// Sends again what waits at deposed leaders, under the same name; the first answer that tells counts. It may wait at
  /// any node: one that was cut off may have stepped down long before somebody else is known to lead. What is on its way
  /// to the new leader already is not sent there once more, or copies would beget copies.
  mutating func reroute(_ slot: Int, at now: Moment, into effects: inout [ClientEffect]) {
    var isThere: Set<CallID> = []
    if let target = routes[slot].leader.flatMap({ path(to: $0) }) {
      for number in nodes[target].sent {
        if case .call(let id)? = outstanding[number]?.purpose { isThere.insert(id) }
      }
    }
    for number in nodes.flatMap(\.sent) {
      guard case .call(let id)? = outstanding[number]?.purpose, let call = calls[id], call.slot == slot,
        call.isWrite || call.wait > .zero,
        call.naming != .none, call.place == .out, isThere.insert(id).inserted
      else { continue }
      sendToLeader(id, at: now, into: &effects)
    }
  }

  // MARK: Sending

  /// Not one that is silent to this client and to another node: a write that waits here ends as not applied, and one that
  /// was sent there as unknown.
  func writableLeader(_ slot: Int) -> Int? {
    guard !routes[slot].isFenced(routes[slot].term) else { return nil }
    guard let leader = routes[slot].leader, let node = path(to: leader), nodes[node].carriesWrites else { return nil }
    return nodes[node].isSuspect && routes[slot].leaderlessAt != nil ? nil : node
  }

  mutating func sendToLeader(_ id: CallID, at now: Moment, into effects: inout [ClientEffect]) {
    let slot = calls[id]!.slot!
    if let node = writableLeader(slot) {
      return transmit(id, to: node, at: now, into: &effects)
    }
    guard routes[slot].stalled.waiting < configuration.queueMax else {
      return finish(id, stalledTooMany(id), at: now, into: &effects)
    }
    calls[id]!.place = .stalled
    // Where one keyspace has had no leader for long, polls are rare; another's hand-over is over in some milliseconds.
    if routes[slot].stalled.isEmpty, let polling, polling.count > 1 { self.polling = nil }
    routes[slot].stalled.append(id) { calls[$0]?.place == .stalled }
    pollIfNeeded(at: now, into: &effects)
  }

  private func stalledTooMany(_ id: CallID) -> CallFailure {
    var failure = overloaded("writes are waiting for a leader")
    failure.outcome = calls[id]!.outcome
    return failure
  }

  mutating func releaseStalled(_ slot: Int, at now: Moment, into effects: inout [ClientEffect]) {
    // Queued writes may have waited for the backlog of an earlier leader's connection.
    defer { pump(slot, at: now, into: &effects) }
    guard !routes[slot].stalled.isEmpty, writableLeader(slot) != nil else { return }
    for id in routes[slot].stalled.takeAll() {
      guard case .stalled? = calls[id]?.place else { continue }
      calls[id]!.place = .out
      sendToLeader(id, at: now, into: &effects)
    }
  }

  /// Nobody will ever lead a keyspace that does not exist: who waits for that is told so.
  mutating func refuseStalled(
    _ slot: Int, _ known: [String], at now: Moment, into effects: inout [ClientEffect]
  ) {
    let message = "there is no keyspace '\(routes[slot].keyspace)'; there are \(known.joined(separator: ", "))"
    for id in routes[slot].stalled.takeAll() {
      guard case .stalled? = calls[id]?.place else { continue }
      calls[id]!.place = .out
      end(id, .unknownKeyspace, message, at: now, into: &effects)
    }
  }

  // MARK: Asking who leads

  /// While calls wait for a leader, or a leader is silent, another node is asked for the map every now and then.
  mutating func pollIfNeeded(at now: Moment, into effects: inout [ClientEffect]) {
    guard polling == nil else { return }
    polling = (now, 0)
    poll(at: now, into: &effects)
  }

  mutating func poll(at now: Moment, into effects: inout [ClientEffect]) {
    guard let (since, count) = polling else { return }
    let waiting = routes.indices.filter { isWaitingForLeader($0, at: now) }
    let doubted = waiting.filter { isLeaderDoubted($0, at: now) }.compactMap { routes[$0].leader }
    // The first node that answers its greeting starts the polls again.
    guard !waiting.isEmpty, nodes.contains(where: { $0.state == .ready }) else {
      polling = nil
      return
    }
    // Quickly at first: a hand-over is done in some milliseconds.
    var pause = configuration.pollInterval / Int64(1 << max(0, Self.quickPolls - count))
    polling = (since, count + 1)
    // Hundreds of clients may be waiting for a busy leader.
    if waiting.allSatisfy({ isLeaderBusy($0, at: now) }) {
      pause = configuration.pollInterval * (doubted.isEmpty ? 10 : 3)
      polling = (since, Self.quickPolls)
    }
    agenda.add(.poll(since: since), at: now + pause)
    let asked = nodes.indices.filter { nodes[$0].isUsable && !nodes[$0].isAskedForMap }
    // A silent leader is asked only where there is nobody else.
    let others = asked.filter { !doubted.contains(nodes[$0].name) }
    guard let node = pick(others.isEmpty ? asked : others) else { return }
    askForMap(node, at: now, into: &effects)
  }

  func isWaitingForLeader(_ slot: Int, at now: Moment) -> Bool {
    !routes[slot].stalled.isEmpty || isLeaderDoubted(slot, at: now)
  }

  private func isLeaderDoubted(_ slot: Int, at now: Moment) -> Bool {
    guard let leader = routes[slot].leader else { return false }
    return routes[slot].isDoubted(at: now, after: configuration.doubtAfter)
      || (routes[slot].waitingWrites > 0 && path(to: leader).map { nodes[$0].isSuspect } == true)
      || nodes.contains { $0.holdsTooLong && $0.state == .ready && $0.name == leader }
  }

  private mutating func pick(_ candidates: [Int]) -> Int? {
    guard !candidates.isEmpty else { return nil }
    pollCursor += 1
    return candidates[pollCursor % candidates.count]
  }

  // MARK: Watching

  /// Looks at what waits on a connection: at least every poll interval while anything does.
  mutating func watch(_ node: Int, at now: Moment, into effects: inout [ClientEffect]) {
    nodes[node].isWatched = false
    guard nodes[node].state == .ready, nodes[node].live > 0 else { return }
    nodes[node].isWatched = true
    var next = now + configuration.pollInterval
    defer { agenda.add(.watch(node: node), at: next) }
    let waiting = nodes[node].sent.filter { outstanding[$0] != nil }
    nodes[node].sent = waiting
    // Requests are in the order in which they were sent, so none behind the first that is not held can be due earlier.
    let held = waiting.prefix { outstanding[$0]?.wait != .zero }.compactMap { outstanding[$0] }.map { $0.sentAt + $0.wait }
    let firstDue = held.min()
    let firstSent = waiting.dropFirst(held.count).first.flatMap { outstanding[$0]?.sentAt }
    guard let oldest = [firstDue, firstSent].compactMap({ $0 }).min() else { return }

    let silence = now - max(nodes[node].lastHeard, oldest)
    if silence >= configuration.deadAfter, silence >= configuration.hedgeAfter + longestUpload(to: node) {
      noteUnreachable(nodes[node].link)
      return drop(node, "no response for \(silence)", at: now, into: &effects)
    }
    // A node answers a long poll only at its next timer tick, which must not cost a probe each time.
    let expected = min(firstDue.map { $0 + configuration.pollInterval } ?? .never, firstSent ?? .never)
    next = min(next, checkSilence(of: node, since: max(nodes[node].lastHeard, expected), at: now, into: &effects))
    if firstDue != nil, silence >= configuration.doubtAfter { nodes[node].holdsTooLong = true }
    next = min(next, hedge(waiting, on: node, at: now, into: &effects))
    pollIfNeeded(at: now, into: &effects)
  }
}
