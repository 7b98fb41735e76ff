import QuartetBase
import Glibc

/// The listening sockets of one address. A host name may have several, or none yet.
struct Listener {
  var descriptors: [Int32] = []
  /// Set until it listens at a host name.
  var awaited: AwaitedName?
  let options: ConnectionOptions
  let tls: TLSOptions?
  var handshakeCount = 0
  /// Its accepted sockets in any state, including those that are closing.
  var socketCount = 0
  var socketsMax = Int.max
  /// Each handshake that it advances while others are queuing moves this on.
  var busyUntil: Moment = .zero
  /// When it last lacked a descriptor or memory to accept a connection.
  var lastExhausted: Moment?
  /// ``QuartetBase/Moment/never`` while it accepts; otherwise when it accepts again.
  var pausedUntil = Moment.never
}

/// One descriptor held back, so that a process that has used up all others can still accept a connection and close it:
/// otherwise the connection would stay ready for ever and the reactor would spin on it.
final class ReserveDescriptor {
  private var descriptor: Int32

  init() { descriptor = open("/dev/null", O_RDONLY | O_CLOEXEC) }

  deinit { release() }

  /// Runs `body` with one descriptor free; false if there was none to give.
  func lend(_ body: () -> Void) -> Bool {
    guard descriptor >= 0 else {
      descriptor = open("/dev/null", O_RDONLY | O_CLOEXEC)
      return false
    }
    release()
    body()
    descriptor = open("/dev/null", O_RDONLY | O_CLOEXEC)
    return true
  }

  private func release() {
    if descriptor >= 0 { _ = close(descriptor) }
    descriptor = -1
  }
}

extension Reactor {
  /// Connections accepted of one listener in one round.
  private static let acceptsMax = 256
  /// How long a listener rests when the kernel has no memory or descriptor for another connection.
  private static let acceptBackOff = Interval.milliseconds(100)

  /// Accepts connections on `address`; port 0 lets the system choose.
  /// - Parameters:
  ///   - backlog: connections that may wait to be accepted (the kernel bounds it by net.core.somaxconn).
  ///   - options: of every accepted connection.
  ///   - tls: with it a connection is told as `accepted` after its handshake.
  ///   - report: told where it listens, or why it does not yet. A host name is resolved in the background, again and
  ///     again until this machine has one of its addresses. Then it is called on the reactor's thread.
  /// - Returns: the listener and the address that it really has. A host name is returned as it is, and needs a port.
  public func listen(
    on address: Address, backlog: Int32 = 4_096, options: ConnectionOptions, tls: TLSOptions? = nil,
    report: @escaping ListenReport = { _ in }
  ) throws(NetworkError) -> (ListenerID, Address) {
    if let tls { try prepareHandshakes(tls) }
    let id = ListenerID()
    var listener = Listener(options: options, tls: tls)
    var actual = address
    if address.isName {
      guard address.port != 0 else { throw .invalidAddress(address.description) }
      listener.awaited = AwaitedName(address: address, backlog: backlog, report: report)
    } else {
      guard address.isLoopback || !options.isLoopbackOnly else { throw .invalidState("only a loopback address is allowed") }
      actual = try addSocket(at: address, backlog: backlog, to: &listener, id)
      report(.success([actual]))
    }
    listeners[id] = listener
    return (id, actual)
  }

  func addSocket(
    at address: Address, backlog: Int32, to listener: inout Listener, _ id: ListenerID
  ) throws(NetworkError) -> Address {
    let (descriptor, actual) = try Socket.listen(on: address, backlog: backlog)
    let code = poller.add(descriptor, .readable, tag: id.raw | Self.listenerTag)
    guard code == 0 else {
      _ = Glibc.close(descriptor)
      throw .system(call: "epoll_ctl", code: code)
    }
    listener.descriptors.append(descriptor)
    return actual
  }

  /// Bounds the listener's sockets. At the limit a new connection takes the place of one that is closing or has not
  /// begun its handshake, or else waits in the kernel's backlog.
  package func limit(_ listener: ListenerID, toSockets count: Int) { listeners[listener]?.socketsMax = count }

  /// Returns false if the listener cannot take another connection now.
  func makeRoom(on id: ListenerID) -> Bool {
    guard let listener = listeners[id] else { return false }
    if listener.handshakeCount >= handshakesMax { return closeSilentHandshake(on: id) }
    guard listener.socketCount >= listener.socketsMax else { return true }
    // A lingering connection has written all its output, so its peer loses the least.
    for state in [Connection.State.lingering, .flushing] {
      guard let place = closing.firstIndex(where: { $0.state == state && $0.listener == id }) else { continue }
      tearDown(closing.remove(at: place), .local)
      return true
    }
    return closeSilentHandshake(on: id)
  }

  /// Accepts no more on `listener`; its connections stay.
  public func close(_ listener: ListenerID) {
    guard let gone = listeners.removeValue(forKey: listener) else { return }
    for descriptor in gone.descriptors { _ = Glibc.close(descriptor) }
    for connection in handshaking where connection.tls?.listener == listener { tearDown(connection, .local) }
  }

  /// Accepts what waits; true if more may wait.
  func acceptAll(_ id: ListenerID) -> Bool {
    (listeners[id]?.descriptors ?? []).count { acceptAll(id, at: $0) } > 0
  }

  private func acceptAll(_ id: ListenerID, at descriptor: Int32) -> Bool {
    guard let listener = listeners[id], listener.pausedUntil == .never else { return false }
    for _ in 0..<Self.acceptsMax {
      guard makeRoom(on: id) else {
        // The handler may make room when it hears of the new connections.
        if acceptedNews.isEmpty { pause(id) }
        return false
      }
      let (made, peer) = Socket.accept(descriptor)
      if made >= 0 {
        Socket.setNoDelay(made)
        guard let connection = adopt(made, listener.options, state: .open, for: id) else { continue }
        admit(connection, from: Address(peer), on: id)
        continue
      }
      switch -made {
      case EAGAIN:
        return false
      case ECONNABORTED, EPROTO, EPERM, ENETDOWN, ENOPROTOOPT, EHOSTDOWN, ENONET, EHOSTUNREACH, EOPNOTSUPP, ENETUNREACH:
        // That connection's own trouble (accept(2)); the next may be well.
        continue
      case EMFILE, ENFILE:
        listeners[id]?.lastExhausted = now
        if refuseOne(at: descriptor) { continue }
        pause(id)
        return false
      default:
        listeners[id]?.lastExhausted = now
        pause(id)
        return false
      }
    }
    return true
  }

  func admit(_ connection: Connection, from peer: Address, on id: ListenerID) {
    guard let tls = listeners[id]?.tls else { return acceptedNews.append((connection, id, peer)) }
    let link = TLSLink(tls, peer: peer, listener: id)
    connection.tls = link
    beginHandshake(connection, link)
  }

  /// Takes one waiting connection and closes it at once, so that its peer learns that it is not served.
  private func refuseOne(at descriptor: Int32) -> Bool {
    var refused = false
    let lent = reserve.lend {
      let (made, _) = Socket.accept(descriptor)
      guard made >= 0 else { return }
      _ = Glibc.close(made)
      refused = true
    }
    return lent && refused
  }

  private func pause(_ id: ListenerID) {
    guard let listener = listeners[id] else { return }
    listeners[id]?.pausedUntil = Clock.now() + Self.acceptBackOff
    for descriptor in listener.descriptors { poller.change(descriptor, [], tag: id.raw | Self.listenerTag) }
  }

  func resume(_ id: ListenerID) {
    guard let listener = listeners[id] else { return }
    listeners[id]?.pausedUntil = .never
    for descriptor in listener.descriptors { poller.change(descriptor, .readable, tag: id.raw | Self.listenerTag) }
  }
}
