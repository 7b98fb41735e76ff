import Glibc
package import QuartetBase
import Synchronization

/// Drives TLS handshakes, which turn a connected socket into an authenticated connection. The handler is not told that
/// a connection is open until its handshake has succeeded.
extension Reactor {
  /// The limit on concurrent handshakes per listener.
  ///
  /// It must not be too low, because further connections wait in the kernel's accept backlog, where health probes would
  /// queue behind slow clients. It must not be too high, because unauthenticated clients could then use up the
  /// process's file descriptors.
  static var defaultHandshakesMax: Int { min(max(Int(getdtablesize()) / 16, 256), 1_024) }
  /// At the handshake limit, a connection that has not sent a complete ClientHello within this time is closed to make
  /// room.
  private static let silenceMax = Interval.seconds(1)

  /// The peer's verified identity. Nil if the connection is plaintext or closed, or if the peer presented no
  /// certificate.
  public func identity(of id: ConnectionID) -> TLSIdentity? { find(id)?.tls?.identity }

  func prepareHandshakes(_ options: TLSOptions) throws(NetworkError) {
    let thread = if let handshakes { handshakes } else { try Handshakes(waking: waker) }
    handshakes = thread
    options.credentials.reportRevocations(to: thread.news)
  }

  func beginHandshake(_ connection: Connection, _ link: TLSLink) {
    connection.state = .handshaking
    link.handshakeBegun = Clock.now()
    handshaking.append(connection)
    if let listener = link.listener {
      listeners[listener]?.handshakeCount += 1
    } else {
      handshakes?.compute(connection.id, link, received: [])
    }
    updateInterest(connection)
  }

  /// To be called when a connection leaves the state `handshaking`.
  func endHandshake(_ connection: Connection) {
    if let place = handshaking.firstIndex(where: { $0 === connection }) { handshaking.remove(at: place) }
    if let listener = connection.tls?.listener { listeners[listener]?.handshakeCount -= 1 }
  }

  /// Returns false if the listener has no such connection.
  func closeSilentHandshake(on listener: ListenerID) -> Bool {
    let before = Clock.now() - Self.silenceMax
    for connection in handshaking {
      guard let link = connection.tls, link.handshakeBegun <= before else { break }
      guard link.listener == listener, !link.hasSent, !link.isAway else { continue }
      cutOff(
        connection, TLSError("the other side did not start its handshake in time, and other connections are waiting"))
      return true
    }
    return false
  }

  func readHandshake(_ connection: Connection, _ link: TLSLink) {
    withUnsafeTemporaryAllocation(byteCount: 16 << 10, alignment: 16) { memory in
      switch Socket.receive(connection.descriptor, into: memory) {
      case .moved(let amount):
        if !link.hasReceived { signalQueuing(connection, link, firstByte: memory[0]) }
        link.hasReceived = true
        handshakes?.compute(connection.id, link, received: Array(memory[..<amount]))
        updateInterest(connection)
      case .wouldBlock: break
      case .ended: tearDown(connection, .ended)
      case .failed(let code): tearDown(connection, .broken(code: code))
      }
    }
  }

  func noteClosedInHandshake(_ connection: Connection, _ link: TLSLink, _ reason: CloseReason) {
    endHandshake(connection)
    link.isGone.store(true, ordering: .relaxed)
    // Report no TLS failure for a local close, or for a client that connected and sent nothing, such as a TCP health
    // check.
    guard reason != .local, reason != .stopped, link.hasReceived || link.listener == nil else { return }
    // Choose the error message by how long the handshake lasted. A peer that runs without TLS closes the connection at
    // once, whereas a later close suggests a network problem.
    guard now - link.handshakeBegun < .milliseconds(1_500) else {
      return noteFailure(
        connection, TLSError("the handshake stalled and was broken off: check the MTU, packet loss and CPU load"))
    }
    let hint = link.hasReceived ? "" : "; it may be running without TLS"
    noteFailure(connection, TLSError("the other side broke off the handshake\(hint)"))
  }

  /// Processes the results from the handshake thread, and closes connections whose certificates have been revoked.
  func takeHandshakeNews() {
    guard let handshakes else { return }
    for news in handshakes.news.takeAll() {
      switch news {
      case .stepped(let id, let result):
        if let connection = find(id), let link = connection.tls { stepped(connection, link, result) }
      case .revoked: for case let connection? in slots { closeIfRevoked(connection) }
      }
    }
  }

  private func stepped(_ connection: Connection, _ link: TLSLink, _ result: Result<Bool, TLSError>) {
    link.isAway = false
    lastHandshakeStep = Clock.now()
    link.timeAway = link.timeAway + (lastHandshakeStep - link.handedOver)
    noteStep(of: link, completes: (try? result.get()) == true)
    link.handedOver = lastHandshakeStep
    takeOutput(of: link)
    if link.sealed.count > 0, !link.hasSent {
      link.hasSent = true
      if link.hasSentFirstByte {
        link.sealed.bytes.removeFirst()
        bufferedOutput -= 1
      }
    }
    noteWritable(connection)
    switch result {
    case .success(false): break
    case .success(true):
      endHandshake(connection)
      connection.state = .open
      link.identity = link.session.identity
      // Check again: the peer's certificate may have been revoked since the handshake thread verified it.
      closeIfRevoked(connection)
      guard connection.state == .open else { return }
      if let listener = link.listener {
        acceptedNews.append((connection, listener, link.peer))
      } else {
        connectedNews.append(connection)
      }
      // Data may have come together with the last message of the handshake.
      decrypt(connection, link)
    case .failure(let error):
      endHandshake(connection)
      noteFailure(connection, error)
      // Flush before closing, so that the peer receives the TLS alert with the reason.
      beginFlushing(connection)
    }
  }

  private func closeIfRevoked(_ connection: Connection) {
    guard let link = connection.tls,
      let error = link.identity?.revocationError(among: link.options.credentials.revocations)
    else { return }
    cutOff(connection, error)
  }

  /// The time at which each unfinished handshake last made progress. A handshake that is waiting for the local
  /// handshake thread reports the current time.
  package var handshakeProgress: [(connection: ConnectionID, at: Moment, isAnswered: Bool)] {
    handshaking.compactMap { connection in
      connection.tls.map { (connection.id, $0.isAway ? now : min($0.handedOver, now), $0.hasReceived) }
    }
  }

  /// The next time at which to check for handshakes that have timed out.
  var handshakeDeadline: Moment {
    handshaking.first?.tls.map { max($0.handshakeBegun + handshakeTimeout, nextHandshakeCheck) } ?? .never
  }

  func expireHandshakes() {
    guard handshakeDeadline <= now else { return }
    nextHandshakeCheck = now + Self.closingGrain
    for connection in handshaking {
      guard let link = connection.tls else { continue }
      // Give incoming handshakes longer. When many clients connect at once, their machines are slow too, and a client
      // that is disconnected would only dial again.
      let timeout = handshakeTimeout * (link.listener != nil ? 4 : link.options.hasOwnTimeout ? 12 : 1)
      guard link.handshakeDeadline(timeout: timeout) <= now else { continue }
      cutOff(connection, TLSError("the handshake did not complete within \(timeout)"))
    }
  }

  /// Called when a dialled plaintext connection has ended. Reports a failure to the handler if the peer replied with
  /// the alert that means "TLS required".
  func noteDemandForTLS(_ connection: Connection) {
    let alert = TLSAlert.notTLS
    guard connection.tls == nil, let peer = connection.dialled, connection.input.count == alert.count,
      connection.input.take(alert.count) == alert
    else { return }
    let error = TLSError(
      "the other side requires TLS, but no certificate is configured here: see 'quartet help tls'", isRefusal: true)
    failureNews.append((connection.id, peer, nil, error))
  }

  func noteFailure(_ connection: Connection, _ error: TLSError) {
    guard let link = connection.tls, !link.hasFailed else { return }
    link.hasFailed = true
    failureNews.append((connection.id, link.peer, link.listener, error))
  }

  func cutOff(_ connection: Connection, _ error: TLSError) {
    noteFailure(connection, error)
    tearDown(connection, .broken(code: EPROTO))
  }
}
