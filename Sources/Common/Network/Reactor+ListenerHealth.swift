package import QuartetBase

/// Distinguishes a listener that is busy with TLS handshakes from one that cannot accept connections at all. Both look
/// the same to a waiting client.
extension Reactor {
  /// A handshake step that has spent this long with the handshake thread must have been queued, because computing one
  /// takes only milliseconds.
  private static let queuingTime: Interval = .milliseconds(100)
  /// With at least this many handshakes in progress, a wait of `queuingTime` marks the listener as busy.
  ///
  /// With fewer handshakes, the threshold is higher (`shortQueueTime`, at which the peers' health probes are delayed),
  /// and the listener stays marked for a shorter time. Short queues are normal when nodes start, and marking a node
  /// needlessly makes clients slower to fail over from it.
  private static let manyHandshakes: Int = 16
  private static let shortQueueTime: Interval = .milliseconds(500)
  private static let observationPeriod: Interval = .seconds(2)
  /// With at least this many queued handshake steps, `signalQueuing` sends new clients a byte to show that the server
  /// is alive.
  private static let longQueue: Int = 8
  /// The type of a TLS record with handshake messages (RFC 8446 §5.1).
  private static let handshakeRecord: UInt8 = 22

  /// Whether handshakes are queuing at the listener, and it is working through them.
  package func isBusy(_ listener: ListenerID) -> Bool {
    now < busyUntil(listener)
  }

  private func busyUntil(_ listener: ListenerID) -> Moment { listeners[listener]?.busyUntil ?? .zero }

  /// True if handshake steps are queued, but the handshake thread has finished none during the observation period.
  package var areHandshakesStuck: Bool {
    now - lastHandshakeStep >= Self.observationPeriod && hasStep(waitingFor: Self.observationPeriod)
  }

  /// When the listener last lacked a descriptor or memory to accept a connection.
  package func lastExhaustion(of listener: ListenerID) -> Moment? { listeners[listener]?.lastExhausted }

  /// Sends a sign of life to a client whose handshake has to wait in a long queue.
  ///
  /// The kernel accepts connections for a frozen process too, so a client that hears nothing would soon dial other
  /// nodes. TLS has no "please wait" message. But a ServerHello record always starts with the same byte, so that byte
  /// is sent early.
  func signalQueuing(_ connection: Connection, _ link: TLSLink, firstByte: UInt8) {
    guard link.listener != nil, firstByte == Self.handshakeRecord, !areHandshakesStuck,
      handshaking.count(where: { $0.tls?.isAway == true }) >= Self.longQueue
    else { return }
    let result = withUnsafeBytes(of: Self.handshakeRecord) { Socket.send(connection.descriptor, $0) }
    if case .moved(1) = result { link.hasSentFirstByte = true }
  }

  func noteStep(of link: TLSLink, completes: Bool) {
    guard let listener = link.listener, let count = listeners[listener]?.handshakeCount else { return }
    // Near the handshake limit, new connections queue in the kernel's accept backlog, where their wait cannot be
    // measured. So treat the listener as busy.
    let hasBacklog = completes && count >= handshakesMax * 3 / 4
    let isLong = count >= Self.manyHandshakes
    let limit = isLong ? Self.queuingTime : Self.shortQueueTime
    guard hasBacklog || now - link.handedOver >= limit || hasStep(waitingFor: limit) else { return }
    let end = now + (isLong ? Self.observationPeriod : Self.shortQueueTime)
    if end > busyUntil(listener) { listeners[listener]?.busyUntil = end }
  }

  private func hasStep(waitingFor time: Interval) -> Bool {
    handshaking.contains { connection in
      guard let link = connection.tls else { return false }
      return link.isAway && now - link.handedOver >= time
    }
  }
}
