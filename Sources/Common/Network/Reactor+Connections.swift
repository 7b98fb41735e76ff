package import QuartetBase
import Glibc

extension Reactor {
  /// Starts connecting to `address`. Success is told as `connected`, failure as `closed`; bytes sent before wait.
  /// There is no time-out but the kernel's (about two minutes): close what takes too long.
  /// A host name is resolved anew, and all its addresses are tried.
  /// - Parameter tls: with it `connected` means that the other side's certificate is accepted. Whether it accepts ours
  ///   shows only by its first answer.
  public func connect(to address: Address, options: ConnectionOptions, tls: TLSOptions? = nil) -> ConnectionID {
    if let tls, (try? prepareHandshakes(tls)) == nil { return failedConnection(EAGAIN) }
    if address.isName { return dial(name: address, options: options, tls: tls) }
    guard address.isLoopback || !options.isLoopbackOnly else {
      let id = failedConnection(EACCES)
      undialledNews.append((id, .notLoopback(host: address.host)))
      return id
    }
    let made = Socket.dial(address)
    guard made >= 0 else { return failedConnection(-made) }
    guard let connection = adopt(made, options, state: .connecting) else {
      return failedConnection(ENOMEM)
    }
    connection.dialled = address
    connection.tls = tls.map { TLSLink($0, peer: address, listener: nil) }
    return connection.id
  }

  func failedConnection(_ code: Int32) -> ConnectionID {
    let id = ConnectionID(slot: 0)
    closedNews.append((id, .connectFailed(code: code)))
    return id
  }

  func finishConnecting(_ connection: Connection) {
    let code = Socket.pendingError(connection.descriptor)
    guard code == 0 else { return tearDown(connection, .connectFailed(code: code)) }
    if let link = connection.tls { return beginHandshake(connection, link) }
    connection.state = .open
    connectedNews.append(connection)
    updateInterest(connection)
    if connection.output.count > 0 { noteWritable(connection) }
  }

  /// Takes a socket over; nil, closing it, if the kernel or the reactor has no room for it.
  func adopt(
    _ descriptor: Int32, _ options: ConnectionOptions, state: Connection.State, for listener: ListenerID? = nil
  ) -> Connection? {
    guard let slot = freeSlots.popLast() ?? newSlot() else {
      _ = Glibc.close(descriptor)
      return nil
    }
    Socket.apply(options, to: descriptor)
    let connection = Connection(id: ConnectionID(slot: slot), options: options, descriptor: descriptor, state: state)
    connection.registered = connection.interest
    guard poller.add(descriptor, connection.registered, tag: connection.id.raw) == 0 else {
      freeSlots.append(slot)
      _ = Glibc.close(descriptor)
      return nil
    }
    slots[slot] = connection
    connectionCount += 1
    connection.listener = listener
    if let listener { listeners[listener]?.socketCount += 1 }
    return connection
  }

  func newSlot() -> Int? {
    guard slots.count < ConnectionID.slotsMax else { return nil }
    slots.append(nil)
    return slots.count - 1
  }

  func find(_ id: ConnectionID) -> Connection? {
    guard id.slot < slots.count, let connection = slots[id.slot], connection.id == id else { return nil }
    return connection
  }

  /// The connection if the handler may still use it.
  private func usable(_ id: ConnectionID) -> Connection? {
    guard let connection = find(id) else { return nil }
    switch connection.state {
    case .open, .connecting, .handshaking: return connection
    case .flushing, .lingering, .closed: return nil
    }
  }

  /// The address of this machine that the other side reached; `0.0.0.0:0` if the connection is gone.
  public func localAddress(of id: ConnectionID) -> Address { Socket.localAddress(of: find(id)?.descriptor ?? -1) }

  /// Queues `bytes`; they are written at the end of the turn. Nothing happens if the connection is gone.
  public func send(_ id: ConnectionID, _ bytes: [UInt8]) {
    withOutput(of: id) { $0.append(contentsOf: bytes) }
  }

  /// The same for what a reused writer holds.
  package func send(_ id: ConnectionID, contentsOf writer: ByteWriter) {
    withOutput(of: id) { $0.append(contentsOf: writer.written) }
  }

  /// Lets `write` append to the connection's output without a copy. What stands there must stay; within `write` the
  /// same connection must not be used otherwise.
  /// - Returns: nil, without calling `write`, if the connection is gone.
  @discardableResult
  public func withOutput<Result>(of id: ConnectionID, _ write: (inout [UInt8]) -> Result) -> Result? {
    guard let connection = usable(id) else { return nil }
    let before = connection.output.bytes.count
    let result = write(&connection.output.bytes)
    precondition(connection.output.bytes.count >= before, "output was removed: \(before) bytes before")
    bufferedOutput += connection.output.bytes.count - before
    let waiting = connection.waiting
    if waiting > connection.options.outputBytesMax {
      tearDown(connection, .outputOverflow)
    } else if waiting > 0 {
      if waiting > connection.options.outputBytesLow { connection.isAboveLowMark = true }
      if connection.state == .open { noteWritable(connection) }
    }
    return result
  }

  /// Bytes that wait to be written; 0 if the connection is gone.
  public func bufferedOutput(of id: ConnectionID) -> Int { usable(id)?.waiting ?? 0 }

  /// Bytes that the kernel has taken so far; 0 if the connection is gone.
  package func bytesSent(on id: ConnectionID) -> Int { usable(id)?.bytesSent ?? 0 }

  /// True until the connection is closed from either side.
  public func isOpen(_ id: ConnectionID) -> Bool { usable(id) != nil }

  /// Whether TCP has connected, even if the TLS handshake is not complete.
  package func hasTCPConnection(_ id: ConnectionID) -> Bool { usable(id).map { $0.state != .connecting } ?? false }

  /// Reads no more of the connection until ``resumeReading(_:)``, so that the peer has to wait: back-pressure.
  public func pauseReading(_ id: ConnectionID) {
    guard let connection = usable(id), !connection.isReadingPaused else { return }
    connection.isReadingPaused = true
    // Epoll is told at the end of the turn: pausing and resuming within a turn costs nothing.
    if connection.state == .open { noteWritable(connection) }
  }

  /// Reads again; bytes that were left unread are shown again in the next turn.
  public func resumeReading(_ id: ConnectionID) {
    guard let connection = usable(id), connection.isReadingPaused else { return }
    connection.isReadingPaused = false
    guard connection.state == .open else { return }
    connection.isShownFirst = !connection.input.isEmpty
    noteWritable(connection)
    noteReadable(connection)
  }

  /// Closes the connection; `closed` follows, later, from the reactor. Bytes that wait are dropped, or, with
  /// `afterFlush`, written first: as long as the peer keeps reading, and at most 5 s without a byte taken.
  public func close(_ id: ConnectionID, afterFlush: Bool = false) {
    guard let connection = usable(id) else { return }
    guard afterFlush, connection.state == .open, connection.endReason == nil else {
      return tearDown(connection, .local)
    }
    beginFlushing(connection)
  }

  func beginFlushing(_ connection: Connection) {
    connection.state = .flushing
    awaitClosing(connection, for: Self.flushTimeout)
    if connection.output.count == 0, connection.tls == nil { finishFlushing(connection) } else { noteWritable(connection) }
  }

  private func awaitClosing(_ connection: Connection, for interval: Interval) {
    connection.closeDeadline = now + interval
    closingDue = min(closingDue, connection.closeDeadline)
    guard !connection.isInClosing else { return }
    connection.isInClosing = true
    closing.append(connection)
  }

  func finishFlushing(_ connection: Connection) {
    if connection.hasPeerEnded || shutdown(connection.descriptor, Int32(SHUT_WR)) != 0 {
      return tearDown(connection, .local)
    }
    connection.state = .lingering
    awaitClosing(connection, for: Self.lingerTimeout)
    updateInterest(connection)
  }

  /// Gives descriptor and slot back and remembers to tell the handler: the one place where a connection ends.
  func tearDown(_ connection: Connection, _ reason: CloseReason) {
    guard connection.state != .closed else { return }
    if connection.state == .handshaking, let link = connection.tls { noteClosedInHandshake(connection, link, reason) }
    let reason = connection.tls?.hasFailed == true ? .broken(code: EPROTO) : reason
    connection.state = .closed
    if connection.descriptor >= 0 { _ = Glibc.close(connection.descriptor) } else { endDial(of: connection) }
    connection.descriptor = -1
    dropOutput(of: connection)
    slots[connection.id.slot] = nil
    freeSlots.append(connection.id.slot)
    connectionCount -= 1
    if let listener = connection.listener { listeners[listener]?.socketCount -= 1 }
    closedNews.append((connection.id, reason))
    if let partner = connection.partner { close(partner, afterFlush: true) }
  }

  func dropOutput(of connection: Connection) {
    bufferedOutput -= connection.waiting
    connection.tls?.sealed.removeAll()
    connection.output.removeAll()
  }

  /// Ends closings and back-offs whose time has come.
  func expire() {
    for (id, listener) in listeners where listener.pausedUntil <= now { resume(id) }
    expireHandshakes()
    tendNames()
    guard closingDue <= now else { return }
    for connection in closing where connection.closeDeadline <= now {
      tearDown(connection, connection.state == .flushing ? .flushTimedOut : .local)
    }
    closing.removeAll { $0.state == .closed }
    closingDue = .never
    for connection in closing { closingDue = min(closingDue, connection.closeDeadline) }
    // Not looked at more often than this: many closings must not make every turn walk all of them.
    closingDue = closing.isEmpty ? .never : max(closingDue, now + Self.closingGrain)
  }

  /// When ``expire()`` has something to do.
  var ownDeadline: Moment {
    var deadline = min(closingDue, handshakeDeadline, namesDeadline)
    for listener in listeners.values { deadline = min(deadline, listener.pausedUntil) }
    return closedNews.isEmpty ? deadline : .zero
  }
}
