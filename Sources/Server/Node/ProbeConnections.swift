import QuartetBase
import QuartetGateway
import QuartetNetwork
import QuartetReplica
import QuartetWire

/// Carries out probes, on one connection to each peer's client port.
struct ProbeConnections {
  private struct Target {
    let node: NodeID
    var pending: ClientProbe?
    var isEstablished: Bool = false
  }

  private static let options = ConnectionOptions(outputBytesMax: 64 << 10, inputBytesMax: 64 << 10)

  private var targets: [ConnectionID: Target] = [:]
  /// Random, so that a tunnel that compresses still needs full packets for it.
  private let message: [UInt8] = (0..<ClientProbe.byteCount).map { _ in UInt8.random(in: 0...255) }

  func owns(_ connection: ConnectionID) -> Bool { targets[connection] != nil }

  mutating func begin(_ probe: ClientProbe, _ reactor: Reactor, tls: TLSOptions?) throws(NetworkError) {
    if let open = targets.first(where: { $0.value.node == probe.node })?.key {
      guard probe.needsNewConnection else {
        targets[open]?.pending = probe
        return reactor.send(open, message)
      }
      targets[open] = nil
      reactor.close(open)
    }
    let address = try Address(parsing: probe.address)
    let connection = reactor.connect(to: address, options: Self.options.loopbackOnly(if: tls == nil), tls: tls)
    targets[connection] = Target(node: probe.node, pending: probe)
    reactor.send(connection, ConnectionPreamble(role: .probe).encoded + message)
  }

  mutating func connected(_ connection: ConnectionID) { targets[connection]?.isEstablished = true }

  mutating func received(_ connection: ConnectionID, _ bytes: inout InputBuffer) -> ReplicaEvent? {
    guard bytes.count >= message.count, let probe = targets[connection]?.pending else { return nil }
    targets[connection]?.pending = nil
    return .probed(probe, failure: bytes.take(bytes.count) == message ? nil : "another program answers there")
  }

  /// A node that accepts the connection and then ends it passes. It has too many clients, or refuses this node's own
  /// certificate. If it has crashed, the next probe fails.
  mutating func ended(_ connection: ConnectionID, reason: String) -> ReplicaEvent? {
    guard let target = targets.removeValue(forKey: connection), let probe = target.pending else { return nil }
    return .probed(probe, failure: target.isEstablished ? nil : reason)
  }
}

extension NodeLoop {
  func begin(_ probe: ClientProbe) {
    do {
      try probes.begin(probe, reactor, tls: tlsOptions(toReach: probe.node))
    } catch {
      events.append(.probed(probe, failure: "\(error)"))
    }
  }

  func echoProbe(_ connection: ConnectionID, _ bytes: inout InputBuffer) {
    let isNode = context.tls == nil || reactor.identity(of: connection)?.name.kind == .node
    let unanswered = bytes.count + reactor.bufferedOutput(of: connection)
    guard isNode, unanswered <= 2 * ClientProbe.byteCount else { return reactor.close(connection) }
    // The peer's next probe then makes a handshake, and fails as a client's would.
    guard context.tls?.gatewayState.dateProblem == nil else { return reactor.close(connection) }
    reactor.send(connection, bytes.take(bytes.count))
  }
}
