import QuartetBase
import QuartetNetwork
import QuartetReplica
import QuartetRights
import QuartetTopology
import QuartetWire

/// Counts the relayed connections that pass through this node or end here.
struct RelayTable {
  /// The certificate holder of each relayed connection, or nil without TLS.
  private var holders: [ConnectionID: Principal?] = [:]

  /// The connections inside the tunnels that end here, by tunnel, until they carry a request.
  private var unusedTunnels: [ConnectionID: ConnectionID] = [:]
  private var tunnels: Set<ConnectionID> = []
  private var lastTunnel: Moment?

  /// True if a client that has sent a request through a relay is connected, or one began to in the last ten seconds.
  /// The grace period covers command-line clients, which connect only briefly.
  func hasRelayedClients(at now: Moment) -> Bool {
    guard let lastTunnel else { return false }
    return !tunnels.isEmpty || now - lastTunnel < .seconds(10)
  }

  mutating func noteTunnel(_ tunnel: ConnectionID, carrying inner: ConnectionID?) { unusedTunnels[tunnel] = inner }

  /// A greeting alone shows no network fault. Clients also open a relay when this node pauses briefly, and close it
  /// unused once the node answers them directly.
  mutating func note(_ request: ClientRequest, on connection: ConnectionID, at now: Moment) {
    guard !unusedTunnels.isEmpty, let tunnel = unusedTunnels.first(where: { $0.value == connection })?.key else {
      return
    }
    if case .hello = request.body { return }
    unusedTunnels[tunnel] = nil
    tunnels.insert(tunnel)
    lastTunnel = now
  }

  /// The extra file descriptors to allow for. A relayed connection needs up to two more than a direct one.
  var extraDescriptors: Int { 2 * holders.count }

  /// Registers a relayed connection, or returns false if it would exceed a limit.
  ///
  /// Relayed connections are limited to `maxConnections / 8` in total. A node's certificate is allowed half of that
  /// total, and any other certificate a quarter. A client's quota is the smaller one because the leader counts its
  /// connections against the relaying node's quota, which a single client must not use up.
  mutating func admit(_ connection: ConnectionID, of holder: Principal?, maxConnections: Int) -> Bool {
    let limit = maxConnections / 8
    let quota = max(limit / (holder?.kind == .node ? 2 : 4), 1)
    let isWithinQuota = holder == nil || holders.values.count { $0 == holder } < quota
    guard holders.count < limit, isWithinQuota else { return false }
    holders.updateValue(holder, forKey: connection)
    return true
  }

  mutating func closed(_ connection: ConnectionID) {
    holders.removeValue(forKey: connection)
    unusedTunnels[connection] = nil
    tunnels.remove(connection)
  }
}

/// Relays clients that cannot reach a leader. The client and the leader do their own TLS handshake through the relay,
/// which can neither read their connection nor speak for either of them.
extension NodeLoop {
  /// Connects a client to the peer port of the leader that it names. A refusal just closes the connection, and the
  /// client tries another node.
  func relay(_ connection: ConnectionID, _ bytes: inout InputBuffer) throws {
    guard let name = try bytes.nextFrame(max: Bounds.nameBytesMax) else { return }
    guard revocationWait == nil, let leader = NodeID(String(decoding: name, as: UTF8.self)),
      replicas.mayRelay(to: leader, at: reactor.now), let address = peers.address(of: leader), admitRelay(connection)
    else { return reactor.close(connection) }
    var tls = tlsOptions(toReach: leader)
    // Give this handshake a lower priority than those of Raft's own links.
    tls?.isUrgent = false
    let options = Reactor.spliceOptions.loopbackOnly(if: tls == nil)
    let tunnel = reactor.connect(to: try Address(parsing: address), options: options, tls: tls)
    reactor.send(tunnel, ConnectionPreamble(role: .tunnel).encoded)
    reactor.splice(connection, tunnel)
    context.log.info(
      "relaying for \(clients.caller(connection)?.principal.description ?? "a client"), which cannot reach \(leader)")
  }

  func acceptTunnel(_ connection: ConnectionID) {
    if let sender = reactor.identity(of: connection)?.name {
      guard let node = NodeID(sender.name), replicas.acceptsTunnel(from: node) else { return reactor.close(connection) }
    }
    guard admitRelay(connection) else { return reactor.close(connection) }
    let inner: ConnectionID? = reactor.accept(through: connection, on: clientListener)
    relays.noteTunnel(connection, carrying: inner)
  }

  private func admitRelay(_ connection: ConnectionID) -> Bool {
    let holder = reactor.identity(of: connection)?.name.principal
    let isAdmitted = relays.admit(connection, of: holder, maxConnections: context.configuration.service.maxConnections)
    if !isAdmitted {
      context.log.warning("refused a relayed connection: too many are open; raise max-connections to allow more")
    }
    return isAdmitted
  }
}
