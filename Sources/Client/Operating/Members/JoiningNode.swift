import QuartetBase
import QuartetClient
import QuartetNetwork
import QuartetSystem
import QuartetTopology
import QuartetWire

/// A node that is about to join the cluster, as described by its own status.
struct JoiningNode {
  let node: NodeDescription
  let store: Identifier
  let isBlank: Bool
  let serves: Bool
  /// The highest feature level that the node's version supports.
  let level: UInt16

  init(at text: String, _ client: QuartetClient) async throws {
    guard let address = try? Address(parsing: text) else {
      throw OperatingError.usage("'\(text)' is not an address: give the node's client address, such as 10.1.3.2:7400")
    }
    let status: NodeStatus
    do {
      status = try await client.status(at: text)
    } catch {
      guard error.code != .invalidArgument else { throw OperatingError.refused(error.message) }
      let advice = error.code == .unauthorised ? nil : await Self.adviceOnPort(address, client)
      let start = "no node answers at \(text): start the new node with an empty data directory, then try again"
      throw OperatingError(.unavailable, "unavailable", "\(advice ?? start) (\(error.message))")
    }
    guard let id = NodeID(status.node), let nation = Nation(status.nation), let supplier = Supplier(status.supplier)
    else {
      throw OperatingError.refused("the node at \(text) reports an invalid name, nation or supplier")
    }
    // Replaces a wildcard listen address with the host at which this command reached the node.
    func reachable(_ listed: String?) -> String {
      guard let own = listed.flatMap({ try? Address(parsing: $0) }) else { return "" }
      guard ["0.0.0.0", "::"].contains(own.host) else { return own.description }
      return address.with(port: own.port).description
    }
    let own = status.detail.members.first { $0.name == status.node }
    node = NodeDescription(
      id: id, nation: nation, supplier: supplier, clientAddress: text, peerAddress: reachable(own?.peer),
      httpAddress: reachable(own?.http))
    store = status.store
    level = status.detail.featureLevel
    isBlank = status.cluster.isZero
    serves = status.notServing.isEmpty
  }

  /// Returns a hint in case the operator gave a peer or HTTP port instead of the client port. Returns nil if nothing
  /// listens at the address.
  private static func adviceOnPort(_ address: Address, _ client: QuartetClient) async -> String? {
    guard TCPProbe.answers("\(address)", within: .seconds(1)) else { return nil }
    // Peer and HTTP ports are usually the two above the client port.
    for distance in UInt16(1)...2 where address.port > distance {
      let below = address.with(port: address.port - distance)
      guard let status = try? await client.status(at: "\(below)", timeout: .seconds(1)),
        let own = status.detail.members.first(where: { $0.name == status.node })
      else { continue }
      for (kind, listed) in [("peer", own.peer), ("HTTP", own.http)]
      where (try? Address(parsing: listed))?.port == address.port {
        return "\(address.port) is the \(kind) port of \(status.node): give its client address, \(below)"
      }
    }
    return "\(address) accepts connections, but does not answer client requests. If \(address.port) is a peer or "
      + "HTTP port, give the client port"
  }

  /// Throws if a joining node presents a revoked certificate, because the membership change would wait for it for ever.
  static func refuseRevoked(
    _ nodes: [NodeDescription], _ revoked: Revocations, _ credentials: () throws -> TLSCredentials?
  ) async throws {
    guard !nodes.isEmpty, revoked != Revocations(), let caller = try credentials() else { return }
    let addresses = nodes.compactMap { try? Address(parsing: $0.clientAddress) }
    for case .node(let node) in try await TLSProbe.ask(addresses, as: caller, within: .seconds(5)) {
      guard let error = node.revocationError(among: revoked) else { continue }
      let cure = error.revokedPart == .key ? "made with --new-key" : "from an authority that is not revoked"
      throw OperatingError.refused("\(error), so the members would refuse it: give it a certificate \(cure)")
    }
  }

  func matches(_ other: NodeDescription) -> Bool {
    node.id == other.id && node.nation == other.nation && node.supplier == other.supplier
  }

  func described(labels: [NodeLabel]) -> NodeDescription {
    NodeDescription(
      id: node.id, nation: node.nation, supplier: node.supplier, labels: labels, clientAddress: node.clientAddress,
      peerAddress: node.peerAddress, httpAddress: node.httpAddress)
  }
}
