import Glibc
import QuartetBase

/// Carries one connection inside others, unopened. A relay splices two connections. Each end splices its outer
/// connection to a socket pair, whose other socket is then an ordinary connection with its own TLS.
extension Reactor {
  /// What all splices together copy in one turn, so that they cannot hold up the handler's own work.
  static let splicedBytesPerTurn: Int = 512 << 10
  /// A spliced connection is not read while more than this waits for its partner.
  static let spliceBacklogMax: Int = 128 << 10
  /// For connections that are only spliced. The bound is well above the backlog and one turn's reading.
  package static let spliceOptions = ConnectionOptions(outputBytesMax: 8 << 20)

  /// From now on, what arrives on one connection is sent on the other, including what is unread. When one ends, so does
  /// the other. The handler gets no more bytes of either.
  package func splice(_ one: ConnectionID, _ other: ConnectionID) {
    for (id, partner) in [(one, other), (other, one)] {
      guard let connection = find(id), isOpen(id) else {
        close(partner)
        continue
      }
      connection.partner = partner
      // Nobody else watches it, so a machine that has vanished would keep it open for ever.
      if connection.descriptor >= 0 { Socket.setUnacknowledgedMax(connection.descriptor, .seconds(20)) }
      noteReadable(connection)
    }
  }

  /// Makes a connection to the far end of the tunnel `outer`. It is reported like one that was dialled.
  package func connect(through outer: ConnectionID, options: ConnectionOptions, tls: TLSOptions?) -> ConnectionID {
    if let tls, (try? prepareHandshakes(tls)) == nil { close(outer) }
    guard let (inner, peer) = openInside(outer, options, state: .connecting) else { return failedConnection(ENOTCONN) }
    inner.tls = tls.map { TLSLink($0, peer: peer, listener: nil) }
    return inner.id
  }

  /// Treats what comes through the tunnel `outer` as a new connection to the listener, with all of its checks.
  package func accept(through outer: ConnectionID, on id: ListenerID) {
    guard let listener = listeners[id], makeRoomForHandshake(on: id) else { return close(outer) }
    guard let (inner, peer) = openInside(outer, listener.options, state: .open) else { return }
    admit(inner, from: peer, on: id)
  }

  /// Closes `outer` if it fails.
  private func openInside(
    _ outer: ConnectionID, _ options: ConnectionOptions, state: Connection.State
  ) -> (Connection, Address)? {
    guard let carrier = find(outer), let (near, far) = Socket.pair() else {
      close(outer)
      return nil
    }
    let pipe = adopt(near, Self.spliceOptions, state: .open)
    if let pipe { splice(outer, pipe.id) } else { close(outer) }
    guard let inner = adopt(far, options, state: state) else { return nil }
    return (inner, carrier.tls?.peer ?? localAddress(of: outer))
  }

  func forward(_ connection: Connection, to partner: ConnectionID) {
    guard spliceBudget > 0 || connection.endReason != nil else {
      // It goes first in the next turn, and is not read until then.
      connection.isShownFirst = true
      noteWritable(connection)
      return noteReadable(connection)
    }
    spliceBudget -= connection.input.count
    send(partner, connection.input.take(connection.input.count))
    if bufferedOutput(of: partner) > Self.spliceBacklogMax { pauseReading(connection.id) }
  }

  /// Passes on the last bytes of inner connections before the reactor stops.
  func flushSplices() {
    spliceBudget = Self.splicedBytesPerTurn
    for case let connection? in slots where connection.state == .open {
      guard let partner = connection.partner else { continue }
      _ = read(connection)
      forward(connection, to: partner)
    }
    flush()
  }
}
