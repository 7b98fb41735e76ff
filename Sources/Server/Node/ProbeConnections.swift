import QuartetBase
import QuartetGateway
import QuartetNetwork
import QuartetReplica
import QuartetWire

/// Runs the health probes of the peers' client ports. A probe sends a message that the peer must echo. The connection
/// is kept for later probes, and is replaced once a newer connection to that peer has returned an echo.
struct ProbeConnections {
  private struct Target {
    let node: NodeID
    var pending: ClientProbe?
    var isEstablished: Bool = false
    var hasEchoed: Bool = false
  }

  private static let options = ConnectionOptions(outputBytesMax: 64 << 10, inputBytesMax: 64 << 10)

  private var targets: [ConnectionID: Target] = [:]
  /// The probe's payload. It is random, so that it fills whole packets even in a network tunnel that compresses.
  private let message: [UInt8] = (0..<ClientProbe.byteCount).map { _ in UInt8.random(in: 0...255) }

  func owns(_ connection: ConnectionID) -> Bool { targets[connection] != nil }

  /// Returns the unanswered probes whose TCP connection is established.
  func accepted(_ reactor: Reactor) -> [ClientProbe] {
    targets.compactMap { reactor.hasTCPConnection($0) ? $1.pending : nil }
  }

  mutating func begin(_ probe: ClientProbe, _ reactor: Reactor, tls: TLSOptions?) throws(NetworkError) {
    // An earlier probe of this kind that is still pending has timed out, so close its connection.
    close(reactor) { $0.node == probe.node && $0.pending?.needsNewConnection == probe.needsNewConnection }
    if !probe.needsNewConnection, let open = targets.first(where: { $1.node == probe.node && $1.hasEchoed })?.key {
      targets[open]?.pending = probe
      return reactor.send(open, message)
    }
    let address = try Address(parsing: probe.address)
    let connection = reactor.connect(to: address, options: Self.options.loopbackOnly(if: tls == nil), tls: tls)
    targets[connection] = Target(node: probe.node, pending: probe)
    reactor.send(connection, ConnectionPreamble(role: .probe).encoded + message)
  }

  mutating func connected(_ connection: ConnectionID) { targets[connection]?.isEstablished = true }

  mutating func received(_ connection: ConnectionID, _ bytes: inout InputBuffer, _ reactor: Reactor) -> [ReplicaEvent] {
    guard bytes.count >= message.count, let target = targets[connection], let probe = target.pending else { return [] }
    // The first echo shows that a new connection works, so close the older connection to this peer. If a probe was
    // still waiting on the older one, report the same result for both probes.
    let replaced = target.hasEchoed ? [] : close(reactor) { $0.node == probe.node && $0.hasEchoed }
    targets[connection]?.pending = nil
    targets[connection]?.hasEchoed = true
    let failure = bytes.take(bytes.count) == message ? nil : "another program is listening at that address"
    return (replaced + [probe]).map { .probed($0, failure: failure) }
  }

  /// Closes the matching connections, and returns the probes that were pending on them.
  @discardableResult
  private mutating func close(_ reactor: Reactor, where isObsolete: (Target) -> Bool) -> [ClientProbe] {
    let obsolete = targets.filter { isObsolete($1) }
    for connection in obsolete.keys {
      targets[connection] = nil
      reactor.close(connection)
    }
    return obsolete.values.compactMap(\.pending)
  }

  /// Returns the result of the probe that was pending on a closed connection, if any.
  ///
  /// The probe passes if the peer accepted the connection before closing it, because its port is then reachable. The
  /// peer either has too many clients, which it reports itself, or refuses this node's certificate. If it has crashed
  /// instead, the next probe detects that.
  mutating func ended(_ connection: ConnectionID, reason: String) -> ReplicaEvent? {
    guard let target = targets.removeValue(forKey: connection), let probe = target.pending else { return nil }
    return .probed(probe, failure: target.isEstablished ? nil : reason)
  }
}

extension NodeLoop {
  func begin(_ probe: ClientProbe) {
    var tls = tlsOptions(toReach: probe.node)
    tls?.hasOwnTimeout = true
    do {
      try probes.begin(probe, reactor, tls: tls)
    } catch {
      events.append(.probed(probe, failure: "\(error)"))
    }
  }

  func echoProbe(_ connection: ConnectionID, _ bytes: inout InputBuffer) {
    let isNode = context.tls == nil || reactor.identity(of: connection)?.name.kind == .node
    let unanswered = bytes.count + reactor.bufferedOutput(of: connection)
    guard isNode, unanswered <= 2 * ClientProbe.byteCount else { return reactor.close(connection) }
    reactor.send(connection, bytes.take(bytes.count))
  }
}
