import QuartetBase
import QuartetClient
import QuartetNetwork
import QuartetTopology
import QuartetWire

/// A node that is to join, as it describes itself.
struct Newcomer {
  let node: NodeDescription
  let store: Identifier
  let isBlank: Bool
  let serves: Bool

  init(at text: String, _ client: QuartetClient) async throws {
    guard let address = try? Address(parsing: text) else {
      throw CommandFailure.usage("'\(text)' is no address: give the node's client address, such as 10.1.3.2:7400")
    }
    let status: NodeStatus
    do {
      status = try await client.status(at: text)
    } catch {
      throw CommandFailure(
        .unavailable, "unavailable",
        "no node answers at \(text): start it there with an empty data directory, then repeat (\(error.message))")
    }
    guard let detail = status.detail, let id = NodeID(status.node), let nation = Nation(status.nation),
      let supplier = Supplier(status.supplier)
    else { throw CommandFailure.refused("the program at \(text) is too old to join a cluster: upgrade it") }
    // A node that listens on all its addresses is reached where this command reached it.
    func reachable(_ listed: String?) -> String {
      guard let own = listed.flatMap({ try? Address(parsing: $0) }) else { return "" }
      guard ["0.0.0.0", "::"].contains(own.host) else { return own.description }
      return (try? Address(host: address.host, port: own.port).description) ?? ""
    }
    let own = detail.members.first { $0.name == status.node }
    node = NodeDescription(
      id: id, nation: nation, supplier: supplier, clientAddress: text, peerAddress: reachable(own?.peer),
      httpAddress: reachable(own?.http))
    store = status.store
    isBlank = status.cluster.isZero
    serves = status.notServing.isEmpty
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
