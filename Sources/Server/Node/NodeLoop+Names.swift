import QuartetBase
import QuartetNetwork
import QuartetTopology
import QuartetWire

/// Warns about addresses that the node cannot use, and resolves host names for older clients that do not support them.
extension NodeLoop {
  func cannotDial(_ connection: ConnectionID, problem: AddressProblem) {
    if let event = probes.ended(connection, reason: "\(problem)") { events.append(event) }
    guard let node = peers.cannotDial(connection, problem) else { return }
    context.log.warning(NodeWarnings.dialFailure(node, problem))
  }

  var addressWarnings: [String] {
    context.listenStates.warnings + peers.addressProblems.map(NodeWarnings.dialFailure)
      + [context.certificateWarning].compactMap { $0 }
  }

  /// Replaces the host names in a cluster map with the IP addresses that this node uses for them. Clients of protocol
  /// versions 1 and 2 cannot dial a host name.
  func withoutHostNames(_ reply: ClientReply) -> ClientReply {
    guard case .cluster(var map) = reply.body else { return reply }
    for place in map.nodes.indices {
      guard let name = try? Address(parsing: map.nodes[place].client), let literal = reactor.addressInUse(for: name)
      else { continue }
      map.nodes[place].client = literal.description
    }
    return ClientReply(number: reply.number, header: reply.header, body: .cluster(map))
  }
}

extension NodeContext {
  var certificateWarning: String? {
    guard let certificate = tls?.credentials.context.chain.first,
      let http = HostAndPort(configuration.advertised.httpAddress)
    else { return nil }
    return Certificate.addressWarning(having: certificate.addresses, lacks: http)
  }
}
