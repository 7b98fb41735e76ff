package import QuartetBase

/// Tells a listener that is busy from one that cannot take connections. Both look the same to a client that waits.
extension Reactor {
  /// A handshake takes milliseconds to compute, so one that is with the thread for this long has been queuing.
  private static let queuingTime: Interval = .milliseconds(100)
  /// Fewer handshakes than this also occur when nodes start. Clients fail over more slowly while a node is busy, so
  /// such a short queue counts only briefly, and only once it is slow enough to make the peers' probes late.
  private static let manyHandshakes: Int = 16
  private static let shortQueueTime: Interval = .milliseconds(500)
  private static let observationPeriod: Interval = .seconds(2)
  /// So many waiting steps make a queue that a new client is told of.
  private static let longQueue: Int = 8
  /// The type of a TLS record with handshake messages (RFC 8446 §5.1).
  private static let handshakeRecord: UInt8 = 22

  /// Whether handshakes are queuing at the listener, and it is working through them.
  package func isBusy(_ listener: ListenerID) -> Bool {
    now < listeners[listener]?.busyUntil ?? .zero
  }

  /// Whether handshakes wait for their thread, and it finishes none.
  package var areHandshakesStuck: Bool {
    now - lastHandshakeStep >= Self.observationPeriod && hasStep(waitingFor: Self.observationPeriod)
  }

  /// When the listener last lacked a descriptor or memory to accept a connection.
  package func lastExhaustion(of listener: ListenerID) -> Moment? { listeners[listener]?.lastExhausted }

  /// Shows a client whose handshake must queue that this process is alive.
  ///
  /// The kernel accepts connections for a frozen process too, so without a sign every client would soon dial further
  /// nodes. TLS has no message for that. But a ServerHello always begins with the same byte, which can go ahead of it.
  func signalQueuing(_ connection: Connection, _ link: TLSLink, firstByte: UInt8) {
    guard link.listener != nil, firstByte == Self.handshakeRecord, !areHandshakesStuck,
      handshaking.count(where: { $0.tls?.isAway == true }) >= Self.longQueue
    else { return }
    let result = withUnsafeBytes(of: Self.handshakeRecord) { Socket.send(connection.descriptor, $0) }
    if case .moved(1) = result { link.hasSentFirstByte = true }
  }

  func noteStep(of link: TLSLink, completes: Bool) {
    guard let listener = link.listener, let count = listeners[listener]?.handshakeCount else { return }
    // Near the limit, the queue is in the kernel's backlog, where its age cannot be seen.
    let hasBacklog = completes && count >= handshakesMax * 3 / 4
    let isLong = count >= Self.manyHandshakes
    let limit = isLong ? Self.queuingTime : Self.shortQueueTime
    guard hasBacklog || now - link.handedOver >= limit || hasStep(waitingFor: limit) else { return }
    let end = now + (isLong ? Self.observationPeriod : Self.shortQueueTime)
    if end > listeners[listener]?.busyUntil ?? .zero { listeners[listener]?.busyUntil = end }
  }

  private func hasStep(waitingFor time: Interval) -> Bool {
    handshaking.contains { connection in
      guard let link = connection.tls else { return false }
      return link.isAway && now - link.handedOver >= time
    }
  }
}
