import Glibc
import QuartetBase

/// Tunnels a connection through a relay, which cannot read it.
///
/// To splice two connections is to copy bytes between them in both directions. The relay splices its connections to the
/// two endpoints. Each endpoint splices its outer connection to one end of a socket pair, and uses the other end as an
/// ordinary connection with its own TLS.
extension Reactor {
  /// The byte budget of all splices for one event loop iteration, so that they cannot starve the handler's own work.
  static let splicedBytesPerTurn: Int = 512 << 10
  /// Back-pressure: reading from a spliced connection pauses while its partner has more than this many bytes to send.
  static let spliceBacklogMax: Int = 128 << 10
  /// Options for connections that are only spliced. The output limit is well above `spliceBacklogMax` plus the bytes
  /// read in one event loop iteration.
  package static let spliceOptions = ConnectionOptions(outputBytesMax: 8 << 20)

  /// Forwards all input of each connection to the other, including bytes that are already buffered. When one closes, so
  /// does the other. The handler receives no more bytes from either.
  package func splice(_ one: ConnectionID, _ other: ConnectionID) {
    for (id, partner) in [(one, other), (other, one)] {
      guard let connection = find(id), isOpen(id) else {
        close(partner)
        continue
      }
      connection.partner = partner
      // Time out unacknowledged data. Nothing else monitors a spliced connection, so it would stay open for ever if the
      // other machine vanished.
      if connection.descriptor >= 0 { Socket.setUnacknowledgedMax(connection.descriptor, .seconds(20)) }
      noteReadable(connection)
    }
  }

  /// Opens a connection through the tunnel `outer`. The handler gets the same events as for a dialled connection.
  package func connect(through outer: ConnectionID, options: ConnectionOptions, tls: TLSOptions?) -> ConnectionID {
    if let tls, (try? prepareHandshakes(tls)) == nil { close(outer) }
    guard let (inner, peer) = openInnerConnection(outer, options, state: .connecting) else {
      return failedConnection(ENOTCONN)
    }
    inner.tls = tls.map { TLSLink($0, peer: peer, listener: nil) }
    return inner.id
  }

  /// Treats what comes through the tunnel `outer` as a new connection to the listener, with all of its checks.
  /// - Returns: the new connection, or nil if it is refused.
  @discardableResult
  package func accept(through outer: ConnectionID, on id: ListenerID) -> ConnectionID? {
    guard let listener = listeners[id], makeRoom(on: id) else {
      close(outer)
      return nil
    }
    guard let (inner, peer) = openInnerConnection(outer, listener.options, state: .open, for: id) else { return nil }
    admit(inner, from: peer, on: id)
    return inner.id
  }

  /// Splices `outer` to a new socket pair, and returns the inner connection with the peer's address. Closes `outer` on
  /// failure.
  private func openInnerConnection(
    _ outer: ConnectionID, _ options: ConnectionOptions, state: Connection.State, for listener: ListenerID? = nil
  ) -> (Connection, Address)? {
    guard let carrier = find(outer), let (near, far) = Socket.pair() else {
      close(outer)
      return nil
    }
    let pipe = adopt(near, Self.spliceOptions, state: .open, for: listener)
    if let pipe { splice(outer, pipe.id) } else { close(outer) }
    guard let inner = adopt(far, options, state: state, for: listener) else { return nil }
    return (inner, carrier.tls?.peer ?? localAddress(of: outer))
  }

  func forward(_ connection: Connection, to partner: ConnectionID) {
    guard spliceBudget > 0 || connection.endReason != nil else {
      // The copy budget is used up. Forward the buffered bytes in the next loop iteration, and read no more until then.
      connection.isShownFirst = true
      noteWritable(connection)
      return noteReadable(connection)
    }
    spliceBudget -= connection.input.count
    send(partner, connection.input.take(connection.input.count))
    if bufferedOutput(of: partner) > Self.spliceBacklogMax { pauseReading(connection.id) }
  }

  /// Forwards the remaining bytes of spliced connections before the reactor stops.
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
