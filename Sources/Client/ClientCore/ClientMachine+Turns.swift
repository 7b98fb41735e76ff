import QuartetBase
import QuartetModel
import QuartetWire

/// Gives writes their places in sessions. The callers that share a client take turns.
///
/// Every limit counts a caller's own use twice, so that it leaves as much to the others as it takes. A write that waits at
/// the leader pins its session's window. Its caller then stays in that session, and the others go on in another.
extension ClientMachine {
  mutating func enqueue(_ id: CallID, at now: Moment, into effects: inout [ClientEffect]) {
    guard let index = calls.index(forKey: id), let slot = calls.values[index].slot,
      case .write(_, let write) = calls.values[index].body
    else { preconditionFailure("\(id) is not a write") }
    let weight: Int = calls.values[index].weight
    let writer: Int = routes[slot].writer(
      named: write.actor.isAuthenticated ? write.actor.principal : "", isLarge: weight > Writer.smallBytesMax)
    guard routes[slot].queuedCalls + routes[slot].writers[writer].queue.waiting < 2 * configuration.queueMax,
      routes[slot].queuedBytes + routes[slot].writers[writer].queuedBytes + 2 * weight <= 2 * Self.queuedBytesMax
    else {
      let failure: CallFailure = overloaded("writes are waiting in keyspace '\(routes[slot].keyspace)'")
      return finish(id, failure, at: now, into: &effects)
    }
    calls.values[index].place = .queued
    calls.values[index].writer = writer
    routes[slot].queuedCalls += 1
    routes[slot].queuedBytes += weight
    routes[slot].writers[writer].queuedBytes += weight
    routes[slot].writers[writer].queue.append(id) { calls[$0]?.place == .queued }
    pump(slot, at: now, into: &effects)
  }

  /// Sends waiting writes, one of each writer in turn, as far as there is room.
  mutating func pump(_ slot: Int, at now: Moment, into effects: inout [ClientEffect]) {
    guard !routes[slot].isPumping, routes[slot].queuedCalls > 0 else { return }
    routes[slot].isPumping = true
    defer { routes[slot].isPumping = false }
    dropStaleSessions(slot, at: now)
    var passedOver: Int = 0
    while routes[slot].queuedCalls > 0, passedOver < routes[slot].writers.count {
      let writer: Int = routes[slot].nextWriter % routes[slot].writers.count
      routes[slot].nextWriter = writer + 1
      passedOver = sendNext(of: writer, slot, at: now, into: &effects) ? 0 : passedOver + 1
    }
  }

  mutating func pumpAll(at now: Moment, into effects: inout [ClientEffect]) {
    for slot in routes.indices { pump(slot, at: now, into: &effects) }
  }

  /// Whether the ``SendWindow`` has room for the writer's next write.
  private func hasRoom(for weight: Int, of writer: Int, _ slot: Int) -> Bool {
    let own: Int = routes[slot].writers[writer].bytesOut
    if !routes[slot].writers[writer].isLarge, own < Writer.smallBytesMax { return true }
    let (all, window): (Int, Int) = (routes[slot].bytesOut, routes[slot].window.size)
    if own > 0, all + own + 2 * weight > 2 * window { return false }
    let backlog: Int = writableLeader(slot).map { nodes[$0].backlog.bytes } ?? all
    guard own == 0 else { return backlog + own + 2 * weight <= 2 * window }
    // A caller's first write may exceed the window, and does not wait for others' writes that the leader holds.
    return backlog < 2 * window && all < 2 * SendWindow.sizes.upperBound
  }

  /// Returns false if the writer has no write that can leave its queue.
  private mutating func sendNext(of writer: Int, _ slot: Int, at now: Moment, into effects: inout [ClientEffect])
    -> Bool
  {
    guard !routes[slot].writers[writer].queue.isEmpty,
      let id = routes[slot].writers[writer].queue.first(where: { calls[$0]?.place == .queued }),
      let index = calls.index(forKey: id)
    else { return false }
    let weight: Int = calls.values[index].weight
    let deadline: Moment = calls.values[index].deadline
    let (session, wantsAnother): (Int?, Bool) = chooseSession(for: writer, slot)
    defer { if wantsAnother { open(slot, at: now, into: &effects) } }
    guard let session, routes[slot].stalled.waiting < configuration.queueMax else { return false }
    guard hasRoom(for: weight, of: writer, slot) else {
      routes[slot].writers[writer].isHeldBack = true
      return false
    }
    let isCrowding: Bool =
      routes[slot].writers[writer].isHeldBack
      || routes[slot].sessions[session].isCrowded
        && routes[slot].writers[writer].callsOut * 2 > routes[slot].sessions[session].span
    routes[slot].writers[writer].queue.removeFirst()
    routes[slot].noteDequeued(from: writer, weight: weight)
    calls.values[index].place = .out
    // Its answer would come too late. If such writes were sent, an overloaded cluster would do all its work in vain,
    // because the oldest are always about to time out. Only a writer that fills the session or the window is refused.
    if isCrowding, deadline - now < routes[slot].writeTook * 5 / 4 {
      finish(id, overloaded("writes are queued, and each takes \(routes[slot].writeTook)"), at: now, into: &effects)
    } else {
      send(id, of: writer, inSession: session, at: now, into: &effects)
    }
    return true
  }

  /// Returns the session for the writer's next write, unless it must wait, and whether another should be opened.
  func chooseSession(for writer: Int, _ slot: Int) -> (session: Int?, wantsAnother: Bool) {
    // A writer leaves its session only if it must, because a session refuses late copies of the writes that it gave up on.
    if let own = routes[slot].place(ofSession: routes[slot].writers[writer].session),
      !routes[slot].sessions[own].isClosing,
      routes[slot].writers[writer].callsOut > 0 || !routes[slot].sessions[own].isCrowded
    {
      return (routes[slot].sessions[own].hasRoom ? own : nil, false)
    }
    let sessions: [Session] = routes[slot].sessions
    if let roomy = sessions.firstIndex(where: { !$0.isClosing && !$0.isCrowded }) { return (roomy, false) }
    return (sessions.firstIndex { !$0.isClosing && $0.hasRoom }, sessions.count < Self.sessionsMax)
  }

  mutating func send(
    _ id: CallID, of writer: Int, inSession session: Int, at now: Moment, into effects: inout [ClientEffect]
  ) {
    guard let index = calls.index(forKey: id), let slot = calls.values[index].slot,
      case .write(_, let write) = calls.values[index].body
    else { preconditionFailure("\(id) is not a write") }
    // The session is not held in a variable, because it would be copied with its whole window when it changes.
    let name: UInt64 = routes[slot].sessions[session].id
    let lowest: UInt64 = routes[slot].sessions[session].lowest
    let sequence: UInt64 = routes[slot].sessions[session].take()
    let bytes: [UInt8] = write.command(session: name, sequence: sequence, lowestUnacknowledged: lowest).bytes
    calls.values[index].writer = writer
    calls.values[index].session = name
    calls.values[index].sequence = sequence
    routes[slot].writers[writer].session = name
    routes[slot].writers[writer].callsOut += 1
    routes[slot].writers[writer].bytesOut += bytes.count
    setBytes(of: id, bytes)
    sendToLeader(id, at: now, into: &effects)
  }
}
