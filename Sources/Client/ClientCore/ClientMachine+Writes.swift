import QuartetBase
import QuartetModel
import QuartetWire

/// Sessions, and what answers mean for writes.
extension ClientMachine {
  /// After so long without an answer, opening a session is given up if no write waits for one any more.
  private static let openingTimeout = Interval.seconds(10)

  /// The longest pause before another try, and the longest time for which a node reads nothing of a fast writer.
  private static let lastTryAhead = Interval.milliseconds(1_500)

  // MARK: Sessions

  /// A quarter of a session's life is left for the difference between the client's time and log time.
  mutating func dropStaleSessions(_ slot: Int, at now: Moment) {
    let life = configuration.sessionTimeToLive * 3 / 4
    routes[slot].sessions.removeAll { !$0.isBusy && now - $0.lastUsed >= life }
  }

  mutating func open(_ slot: Int, at now: Moment, into effects: inout [ClientEffect]) {
    guard routes[slot].opening == nil else { return }
    lastOwnCall += 1
    let id = CallID(Self.ownCalls | lastOwnCall)
    routes[slot].opening = id
    let timeToLive = configuration.sessionTimeToLive
    var write = Write(.openSession(timeToLive: timeToLive))
    if !routes[slot].opensUnnamed {
      // Remembered for a while, so that a repeated try gives the same session and leaves none behind that nobody uses;
      // but for no longer than the session may be older than it is taken for.
      if routes[slot].openingRequest.isZero { routes[slot].openingRequest = generator.identifier() }
      write.request = routes[slot].openingRequest
      write.keepFor = min(timeToLive / 4, .seconds(60))
    }
    // Not the callers' time-out: that may be shorter than any answer takes, or zero.
    add(id, .write(keyspace: routes[slot].keyspace, write), Self.openingTimeout, slot, .named, at: now)
    dispatch(id, at: now, into: &effects)
  }

  /// The call that opens a session has ended.
  mutating func opened(
    _ slot: Int, _ result: Result<ClientReply, CallFailure>, at now: Moment, into effects: inout [ClientEffect]
  ) {
    routes[slot].opening = nil
    switch result {
    case .success(let reply):
      routes[slot].openingRequest = .zero
      guard let id = sessionID(in: reply) else {
        let failure = CallFailure(
          code: .internal, outcome: .notApplied, message: "a node sent an unexpected response to a request for a session",
          node: reply.header.node)
        return failQueue(slot, failure, at: now, into: &effects)
      }
      if routes[slot].place(ofSession: id) == nil { routes[slot].sessions.append(Session(id: id, at: now)) }
      routes[slot].opensUnnamed = false
    case .failure(let failure):
      // A refusal is remembered under the request's name as well: the next try needs another.
      if failure.outcome == .notApplied || failure.code == .memoryFull { routes[slot].openingRequest = .zero }
      // It may be the memory for requests that is full: a session can be opened without being remembered there.
      if failure.code == .memoryFull, !routes[slot].opensUnnamed {
        routes[slot].opensUnnamed = true
      } else if failure.code != .deadlineExceeded {
        routes[slot].opensUnnamed = false
        failQueue(slot, failure, at: now, into: &effects)
      }
    }
  }

  private func sessionID(in reply: ClientReply) -> UInt64? {
    guard case .applied(let bytes, _) = reply.body, let result = try? CommandResult(bytes: bytes) else { return nil }
    switch result {
    case .session(let id): return id
    case .appliedBefore(let revision, true): return revision.rawValue
    case .appliedBefore, .transaction, .compacted, .sessionClosed, .refused: return nil
    }
  }

  /// Ends the writes that wait for a new session. None of them was sent.
  private mutating func failQueue(
    _ slot: Int, _ failure: CallFailure, at now: Moment, into effects: inout [ClientEffect]
  ) {
    var failure = failure
    failure.outcome = .notApplied
    if failure.code != .unknownKeyspace { failure.message = "no session could be opened: \(failure.message)" }
    let waiting = routes[slot].writers.indices.filter { chooseSession(for: $0, slot) == (nil, true) }
    // Ending a call must not open a session for the calls that are about to be ended.
    let wasPumping = exchange(&routes[slot].isPumping, with: true)
    defer { routes[slot].isPumping = wasPumping }
    for writer in waiting {
      for id in routes[slot].writers[writer].queue.takeAll() {
        guard case .queued? = calls[id]?.place else { continue }
        routes[slot].noteDequeued(from: writer, weight: calls[id]!.weight)
        calls[id]!.place = .out
        finish(id, failure, at: now, into: &effects)
      }
    }
  }

  /// Tells the keyspace that nobody will come back for the sessions' answers. Their time to live does the same, later.
  mutating func giveBackSessions(_ slot: Int, at now: Moment, into effects: inout [ClientEffect]) {
    guard let leader = routes[slot].leader, let node = path(to: leader), nodes[node].carriesWrites else { return }
    for session in routes[slot].sessions where session.hasRoom {
      let command = Command(
        envelope: Envelope(session: session.id, sequence: session.next, lowestUnacknowledged: session.next),
        body: .closeSession)
      let body = ClientRequest.Body.propose(keyspace: routes[slot].keyspace, command: command.bytes)
      lastNumber += 1
      effects.append(.send(nodes[node].link, ClientRequest(number: lastNumber, body: body)))
    }
  }

  // MARK: Answers

  mutating func writeAnswered(
    _ id: CallID, _ request: Outstanding, _ reply: ClientReply, at now: Moment, into effects: inout [ClientEffect]
  ) {
    let call = calls[id]!
    let slot = call.slot!
    guard case .failed(let failure) = reply.body else {
      guard case .applied = reply.body else {
        return end(id, .internal, "a node sent an unexpected response to a write", at: now, into: &effects)
      }
      if let session = routes[slot].place(ofSession: call.session) { routes[slot].sessions[session].lastUsed = now }
      return finish(id, .success(reply), at: now, into: &effects)
    }
    // Of an unknown session, or a full memory, the log says that this copy did nothing; `unknown` is said for the
    // others.
    let didNothing =
      failure.outcome == .notApplied || failure.code == .unknownSession || failure.code == .memoryFull
    if didNothing { calls[id]!.open -= 1 }
    var heard = CallFailure(
      code: failure.code, outcome: calls[id]!.outcome, message: failure.message, node: reply.header.node)
    calls[id]!.lastRefusal = heard
    switch failure.code {
    case .notLeader, .unavailable, .notServing, .diskFull:
      let hint = failure.leader
      refuted(
        slot, by: request.node, asked: request.sentAt, hint: hint, term: reply.header.term, at: now, into: &effects)
      // Where nobody is known to lead it waits for whoever will: the first word of a leader lets all go.
      let isSent = !hint.isEmpty || routes[slot].leader == nil || request.sentAt < routes[slot].believedSince
      repeatWrite(id, heard, atOnce: isSent, at: now, into: &effects)
    case .overRate:
      // A server's callers share its session, so one that is over its share must not keep places in it.
      guard case .write(_, let write) = call.body, !write.actor.isAuthenticated,
        // A try that is under way at the deadline would leave the outcome unknown.
        call.deadline - now > Self.lastTryAhead
      else { return finish(id, heard, at: now, into: &effects) }
      repeatWrite(id, heard, atOnce: false, at: now, into: &effects)
    case .overloaded:
      calls[id]!.overloads += 1
      guard calls[id]!.overloads <= Self.overloadsMax else { return finish(id, heard, at: now, into: &effects) }
      repeatWrite(id, heard, atOnce: false, at: now, into: &effects)
    case .unknownSession where call.naming == .session:
      rename(id, heard, at: now, into: &effects)
    default:
      // Refusals of the log under a session are remembered there: every copy meets the same one (Model, `evaluate`).
      let isFinal = [.compacted, .futureRevision, .requestReused, .tooLarge].contains(failure.code)
      if isFinal && call.naming == .session || failure.code == .undone { heard.outcome = failure.outcome }
      finish(id, heard, at: now, into: &effects)
    }
  }

  /// Another try, if one is allowed and no other is under way.
  private mutating func repeatWrite(
    _ id: CallID, _ heard: CallFailure, atOnce: Bool, at now: Moment, into effects: inout [ClientEffect]
  ) {
    // It may have been sent on, or ended, while the routes were mended.
    guard let call = calls[id], call.place == .out, call.live == 0 || !isWithLeader(call) else { return }
    guard call.naming != .none || call.open == 0 else { return finish(id, heard, at: now, into: &effects) }
    guard atOnce, call.hops < Self.hopsMax else { return backOff(id, at: now) }
    calls[id]!.hops += 1
    dispatch(id, at: now, into: &effects)
  }

  /// Whether a copy is out of which the present leader will tell. One at a leader of before may never be answered: that node
  /// may have been removed (profile encounters, seed 3042), or stand still for longer than the caller waits.
  func isWithLeader(_ call: PendingCall) -> Bool {
    guard let slot = call.slot else { return true }
    return (call.earlier + [call.newest]).contains { number in
      guard let request = outstanding[number], links[request.link] != nil else { return false }
      return request.epoch == routes[slot].epoch
    }
  }

  /// The session is gone. If every copy is known to have done nothing, the write goes on in another session; else
  /// nobody can tell any more what it did, and to run it again would be to run it twice.
  private mutating func rename(
    _ id: CallID, _ heard: CallFailure, at now: Moment, into effects: inout [ClientEffect]
  ) {
    let call = calls[id]!
    let slot = call.slot!
    routes[slot].sessions.removeAll { $0.id == call.session }
    guard call.open == 0, call.renamings < Self.renamingsMax else { return finish(id, heard, at: now, into: &effects) }
    if call.place == .stalled { routes[slot].stalled.noteEnded() }
    calls[id]!.place = .out
    routes[slot].bytesOut -= call.bytes.count
    routes[slot].release(call)
    calls[id]!.bytes = []
    calls[id]!.session = 0
    calls[id]!.sequence = 0
    calls[id]!.renamings += 1
    enqueue(id, at: now, into: &effects)
  }
}
