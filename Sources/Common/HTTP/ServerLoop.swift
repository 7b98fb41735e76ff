import QuartetBase
import QuartetNetwork
import Synchronization

/// What other threads tell a server's thread.
final class ServerControl: Sendable {
  private let stopping = Atomic<Bool>(false)
  let waker: Waker
  let answers: Mailbox<Answer>
  /// The connections whose streams have a piece or have ended.
  let streams: Mailbox<ConnectionID>

  init(waking waker: Waker) {
    self.waker = waker
    answers = Mailbox(waking: waker)
    streams = Mailbox(waking: waker)
  }

  var isStopping: Bool { stopping.load(ordering: .acquiring) }

  func stop() {
    stopping.store(true, ordering: .releasing)
    waker.wake()
  }
}

/// The server's thread: requests out of bytes, answers into bytes, time-outs.
final class ServerLoop: ReactorHandler {
  private let reactor: Reactor
  private let limits: HTTPLimits
  private let tls: HTTPServer.TLS?
  private let control: ServerControl
  private let proving: HTTPServer.Proof?
  private let refusing: @Sendable (HTTPRefusal) -> HTTPResponse
  private let handler: @Sendable (HTTPRequest, HTTPResponder) -> Void
  private let listener: ListenerID
  private var connections: [ConnectionID: HTTPConnection] = [:]
  /// Who sent the last request of each connection, and the size of its answer. It stays while the output is flushed.
  private var senders: [ConnectionID: (sender: UnfinishedBodies.Sender, answerBytes: Int)] = [:]
  private let held: HeldBytes
  private var uploads: UploadTurns
  private var deadlines = DeadlineQueue()
  private var batch: [Answer] = []
  private var stopsAt: Moment?
  private var date = (second: Int64.min, text: "")

  /// Connections over the limit that are told so; beyond them they are closed without a word.
  private static let refusedMax = 256

  private static let unanswered = HTTPRefusal(.internalServerError, "the request was not answered")
  private static let unaffordable = HTTPRefusal(
    .serviceUnavailable,
    "the request was carried out, but its response was dropped because too much response data is still unread",
    isCarriedOut: true)

  init(
    _ reactor: Reactor, _ listener: ListenerID, _ limits: HTTPLimits, _ tls: HTTPServer.TLS?, _ control: ServerControl,
    _ proving: HTTPServer.Proof?, _ refusing: @escaping @Sendable (HTTPRefusal) -> HTTPResponse,
    _ handler: @escaping @Sendable (HTTPRequest, HTTPResponder) -> Void
  ) {
    self.reactor = reactor
    self.listener = listener
    self.limits = limits
    self.tls = tls
    self.control = control
    self.proving = proving
    held = HeldBytes(limits: limits)
    uploads = UploadTurns(bytesMax: limits.unfinishedOfCaller.bytes)
    self.refusing = refusing
    self.handler = handler
  }

  // MARK: - What the reactor tells

  func accepted(_ id: ConnectionID, on listener: ListenerID, from peer: Address) {
    if let identity = reactor.identity(of: id) { tls?.shown(identity) }
    if connections.count >= limits.connectionsMax { closeIdlest() }
    guard connections.count < limits.connectionsMax, stopsAt == nil else {
      if reactor.connectionCount <= connections.count + Self.refusedMax {
        let refusal = HTTPRefusal(.serviceUnavailable, "too many connections")
        write(response(to: refusal), ResponseWriter.Context(keepsAlive: false), to: id)
      }
      return reactor.close(id, afterFlush: reactor.bufferedOutput(of: id) > 0)
    }
    let connection = HTTPConnection(
      id: id, peer: peer, local: reactor.localAddress(of: id), limits: limits, held: held, now: reactor.now)
    connections[id] = connection
    schedule(connection)
  }

  /// Otherwise anybody could keep all others out with connections that ask nothing.
  private func closeIdlest() {
    let idle = connections.values.lazy.filter { $0.pending.isEmpty && $0.streaming == nil && $0.body == nil }
    guard let idlest = idle.min(by: { $0.waitsSince < $1.waitsSince }) else { return }
    connections[idlest.id] = nil
    reactor.close(idlest.id, afterFlush: reactor.bufferedOutput(of: idlest.id) <= limits.smallAnswerBytes)
  }

  func received(_ id: ConnectionID, bytes: inout InputBuffer) {
    if bytes.isEnded { connections[id]?.hasEnded = true }
    guard let connection = connections[id], !connection.takesNoMore else {
      bytes.removeAll()
      if let connection = connections[id], connection.streaming != nil { pump(connection) }
      return
    }
    let before = connection.parser.phase
    let taken = takeRequests(connection, &bytes)
    if bytes.isEnded && !connection.isPaused { connection.takesNoMore = true }
    connection.noteParsed(since: before, taken: taken, at: reactor.now) { sender(of: $0, on: connection) }
    if let body = connection.body, let refusal = held.bodies.refusal(of: body) { refuse(connection, refusal) }
    if taken || connection.parser.phase != before || before != .header { connection.waitsSince = reactor.now }
    askForTurn(connection)
    settle(connection)
  }

  private func askForTurn(_ connection: HTTPConnection) {
    guard connection.turn == nil, !connection.takesNoMore, case .proven(let caller)? = connection.body?.sender,
      let bytes = connection.parser.declaredBytes, bytes >= limits.largeBodyBytes
    else { return }
    connection.turn = uploads.add(connection.id, of: caller, bytes: bytes) ? .granted : .waiting
    if connection.turn == .waiting { reactor.pauseReading(connection.id) }
  }

  private func endTurn(of id: ConnectionID) {
    for next in uploads.remove(id) {
      guard let connection = connections[next], connection.turn == .waiting, !connection.takesNoMore else { continue }
      connection.grantTurn(at: reactor.now)
      reactor.resumeReading(next)
      settle(connection)
    }
  }

  func drained(_ id: ConnectionID) {
    guard let connection = connections[id] else { return }
    resumeIfPossible(connection)
    settle(connection)
  }

  func failed(_ id: ConnectionID, with peer: Address, on listener: ListenerID?, error: TLSError) { tls?.failed(peer, error) }

  func closed(_ id: ConnectionID, reason: CloseReason) {
    connections[id] = nil
    senders[id] = nil
    endTurn(of: id)
  }

  func turn(at now: Moment) -> Moment {
    control.answers.takeAll(into: &batch)
    for answer in batch {
      guard let connection = connections[answer.connection] else {
        answer.response?.stream?.close()
        continue
      }
      let response = answer.response ?? response(to: Self.unanswered)
      connection.answer(answer.sequence, affordable(response, on: connection.id))
      sendAnswers(connection)
    }
    batch.removeAll(keepingCapacity: true)
    for id in control.streams.takeAll() { if let connection = connections[id] { pump(connection) } }
    while let (due, id) = deadlines.pop(at: now) {
      guard let connection = connections[id], connection.scheduled == due else { continue }
      connection.scheduled = .never
      if connection.deadline(limits) <= now { expire(connection) }
      schedule(connection)
    }
    let stopDeadline = control.isStopping ? stop(at: now) : .never
    return min(deadlines.next, stopDeadline)
  }

  // MARK: - Requests

  /// Returns whether a request was completed.
  private func takeRequests(_ connection: HTTPConnection, _ bytes: inout InputBuffer) -> Bool {
    var taken = false
    while !connection.takesNoMore {
      guard mayTakeMore(connection) else {
        // Most peers wait for their answer before they ask again. Reading is paused for those that do not: else epoll
        // would have to be told twice for each request.
        guard !bytes.isEmpty else { return taken }
        connection.isPaused = true
        reactor.pauseReading(connection.id)
        return taken
      }
      switch connection.parser.next(from: &bytes) {
      case .needsMore:
        return taken
      case .refused(let refusal):
        refuse(connection, refusal)
      case .request(let parsed):
        taken = true
        let request = withOrigin(parsed, on: connection)
        if proving != nil { senders[connection.id] = (sender(of: parsed, on: connection), 0) }
        connection.takesNoMore = !request.keepsAlive
        let sequence = connection.append(
          ResponseWriter.Context(
            isHead: request.method == .head, isHTTP11: request.isHTTP11, keepsAlive: request.keepsAlive))
        handler(request, HTTPResponder(control.answers, connection.id, sequence))
      }
    }
    return taken
  }

  private func withOrigin(_ parsed: HTTPRequest, on connection: HTTPConnection) -> HTTPRequest {
    var request = parsed
    request.peer = connection.peer
    request.local = connection.local
    request.isEncrypted = tls != nil
    request.identity = reactor.identity(of: connection.id)
    return request
  }

  private func sender(of request: HTTPRequest, on connection: HTTPConnection) -> UnfinishedBodies.Sender {
    guard let proving else { return .anyone }
    guard let name = proving(withOrigin(request, on: connection)) else { return .unproven }
    return .proven(name)
  }

  private func mayTakeMore(_ connection: HTTPConnection) -> Bool {
    connection.pending.count < limits.pipelinedMax && reactor.bufferedOutput(of: connection.id) <= limits.outputBytesLow
  }

  private func resumeIfPossible(_ connection: HTTPConnection) {
    guard connection.isPaused, mayTakeMore(connection) else { return }
    connection.isPaused = false
    connection.waitsSince = reactor.now
    reactor.resumeReading(connection.id)
  }

  private func refuse(_ connection: HTTPConnection, _ refusal: HTTPRefusal) {
    connection.takesNoMore = true
    _ = connection.append(
      ResponseWriter.Context(isHead: connection.parser.isHead, keepsAlive: false), response: response(to: refusal))
  }

  private func response(to refusal: HTTPRefusal) -> HTTPResponse {
    var response = refusing(refusal)
    response.closesConnection = true
    return response
  }

  // MARK: - Answers

  /// The answer, or a refusal in its place. Each connection may be within its own bounds and all together hold more than the
  /// node has: a few hundred peers that ask for much and read nothing were enough.
  private func affordable(_ response: HTTPResponse, on id: ConnectionID) -> HTTPResponse {
    let (waiting, count) = (held.answers + reactor.bufferedOutput, response.body.count)
    guard waiting > 0, count > limits.smallAnswerBytes, waiting + count > limits.answerBytesMax / 2 else { return response }
    guard waiting + count <= limits.answerBytesMax else { return self.response(to: Self.unaffordable) }

    // One caller may leave half of it unread.
    guard let sender = senders[id]?.sender else { return response }
    var own = 0
    for (other, last) in senders where last.sender == sender {
      // The reactor tells nothing of a connection that is closing.
      own += reactor.isOpen(other) ? reactor.bufferedOutput(of: other) : last.answerBytes
    }
    return own > 0 && own + count > limits.answerBytesMax / 2 ? self.response(to: Self.unaffordable) : response
  }

  private func sendAnswers(_ connection: HTTPConnection) {
    while let (context, response) = connection.takeAnswered() {
      var context = context
      let isLast = connection.takesNoMore && connection.pending.isEmpty
      let closes =
        response.closesConnection || response.stream != nil || !context.keepsAlive || isLast
        || response.headers.tokens(of: "connection").contains("close")
      context.keepsAlive = !closes
      write(response, context, to: connection.id)
      senders[connection.id]?.answerBytes = response.body.count
      if connection.turn.take() == .waiting { reactor.resumeReading(connection.id) }
      endTurn(of: connection.id)
      if let stream = response.stream {
        connection.streaming = (stream, context)
        stream.attach { [streams = control.streams, id = connection.id] in streams.put(id) }
        // Only reading tells that the peer has gone.
        reactor.resumeReading(connection.id)
      }
      if closes {
        connection.takesNoMore = true
        connection.dropPending()
      }
      if connection.pending.isEmpty && connection.parser.phase == .idle { connection.waitsSince = reactor.now }
    }
    resumeIfPossible(connection)
    settle(connection, sends: false)
  }

  /// Sends what a stream has ready, and ends it when its sender, its peer or the server has ended.
  private func pump(_ connection: HTTPConnection) {
    guard let (stream, context) = connection.streaming else { return }
    let (id, (piece, isFinished)) = (connection.id, stream.take())
    // Peers that read nothing must leave room for the answers to everybody else.
    let isStalled = reactor.bufferedOutput > limits.answerBytesMax / 2 && reactor.bufferedOutput(of: id) > limits.smallAnswerBytes
    guard !connection.hasEnded, piece == nil || !isStalled else {
      connections[id] = nil
      return reactor.close(id, afterFlush: !isStalled)
    }
    if let piece, !context.isHead { reactor.withOutput(of: id) { ResponseWriter.append(chunk: piece, context, to: &$0) } }
    guard !isFinished, !context.isHead, stopsAt == nil else {
      if !context.isHead { reactor.withOutput(of: id) { ResponseWriter.append(chunk: [], context, to: &$0) } }
      connections[id] = nil
      return reactor.close(id, afterFlush: true)
    }
    if reactor.bufferedOutput(of: id) <= limits.outputBytesLow {
      connection.waitsSince = reactor.now
      stream.noteRoom()
    }
    schedule(connection)
  }

  private func write(_ response: HTTPResponse, _ context: ResponseWriter.Context, to id: ConnectionID) {
    let date = dateText()
    reactor.withOutput(of: id) { ResponseWriter.append(response, context, date: date, to: &$0) }
  }

  private func dateText() -> String {
    let now = Clock.wall()
    let second = now.milliseconds / 1_000
    if date.second != second { date = (second, HTTPDate.text(now)) }
    return date.text
  }

  /// Does what the connection's state asks for after any change.
  private func settle(_ connection: HTTPConnection, sends: Bool = true) {
    guard connection.streaming == nil else { return pump(connection) }
    if sends, connection.pending.first?.response != nil { return sendAnswers(connection) }
    if connection.takesNoMore {
      reactor.pauseReading(connection.id)
      if connection.pending.isEmpty {
        connections[connection.id] = nil
        return reactor.close(connection.id, afterFlush: true)
      }
    } else if connection.parser.wantsContinue && connection.pending.isEmpty && connection.turn != .waiting {
      reactor.send(connection.id, ResponseWriter.continueLine)
      connection.parser.continueWasSent()
      connection.waitsSince = reactor.now
    }
    schedule(connection)
  }

  // MARK: - Time

  private func schedule(_ connection: HTTPConnection) {
    let due = connection.deadline(limits)
    guard due < connection.scheduled else { return }
    connection.scheduled = due
    deadlines.push(due, connection.id)
  }

  private func expire(_ connection: HTTPConnection) {
    let waiting = reactor.bufferedOutput(of: connection.id)
    if connection.streaming != nil || connection.isPaused || connection.parser.phase == .idle {
      if waiting > 0 ? waiting != connection.outputSeen : connection.streaming != nil {
        // The peer reads, if slowly.
        connection.outputSeen = waiting
        connection.waitsSince = reactor.now
      } else {
        connections[connection.id] = nil
        reactor.close(connection.id, afterFlush: waiting == 0)
      }
    } else {
      let late = HTTPRefusal(.requestTimeout, "the request did not arrive in time")
      refuse(connection, connection.turn == .waiting ? UnfinishedBodies.overShare : late)
      settle(connection)
    }
  }

  /// Ends what is idle at once, the rest with its last answer, everything at the time-out.
  private func stop(at now: Moment) -> Moment {
    let until = stopsAt ?? now + limits.stopTimeout
    if stopsAt == nil {
      stopsAt = until
      reactor.close(listener)
      for connection in Array(connections.values) {
        connection.takesNoMore = true
        if connection.pending.isEmpty && connection.streaming == nil && reactor.bufferedOutput(of: connection.id) == 0 {
          connections[connection.id] = nil
          reactor.close(connection.id)
        } else {
          settle(connection)
        }
      }
    }
    if reactor.connectionCount == 0 || now >= until { control.waker.stop() }
    return until
  }
}
