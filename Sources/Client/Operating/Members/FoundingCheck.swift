import QuartetBase
package import QuartetClient
import QuartetWire

/// Keeps `cluster init` from founding a second cluster on blank nodes that were meant to join the first.
package enum FoundingCheck {
  package static func run(_ founders: [ClusterFile.Node], _ client: QuartetClient) async throws {
    var statuses: [NodeStatus] = []
    for node in founders { statuses.append(try await client.status(at: node.client)) }
    // The founding is being repeated, and keeps the record that is there.
    guard statuses.allSatisfy(\.cluster.isZero) else { return }
    if let refused = statuses.first(where: \.facts.isRefusedByCluster) {
      throw refusal("the peers of \(refused.node) belong to a cluster already")
    }
    // A node that has only just started has not met its peers yet.
    let listed = Set(statuses.flatMap { $0.detail?.members ?? [] }).filter { peer in
      !peer.client.isEmpty && !statuses.contains { $0.node == peer.name }
    }
    let peers = await ClusterView.answers(client, listed.sorted { $0.name < $1.name }.map { ClusterFile.Node($0) })
    if let member = peers.first(where: { $0.status?.node == $0.name && $0.status?.cluster.isZero == false }) {
      throw refusal("the nodes' settings list \(member.name), which belongs to a cluster already")
    }
  }

  private static func refusal(_ reason: String) -> OperatingError {
    OperatingError(
      .notApplied, "clusterExists",
      "nothing was founded: \(reason). A blank node joins it by 'quartet cluster replace' or 'quartet cluster add'. "
        + "For a separate cluster, take the other cluster's nodes out of the settings and restart")
  }
}
