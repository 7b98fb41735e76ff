import QuartetAdministration
import QuartetBase
import QuartetRaft
import QuartetWire

/// Another store that has this node's name, in this cluster or in one that was founded later.
struct Successor: Sendable {
  let store: Identifier
  let cluster: Identifier
}

/// Decides whether to believe a peer that knows this node with another store.
///
/// A disk of an earlier cluster says that of every node, and the refusal does not name its cluster. So a node sends its
/// genesis and control rows ahead of this refusal, and the refusal counts only if those bear it out.
extension Replicas {
  /// Returns what goes ahead of a refusal. A blank node needs no proof, and a peer of protocol 1 cannot read one.
  func proof(of refusal: PeerRefusal, for hello: PeerHello) -> PeerFrame? {
    guard let genesis, refusal.isOfOtherStore, !hello.cluster.isZero, hello.versions.upperBound >= 2 else { return nil }
    return .admission(genesis, control.copy)
  }

  mutating func noteSuccessor(in offered: Genesis, _ copy: ControlCopy) {
    guard let genesis, offered == genesis || offered.createdAt.milliseconds > genesis.createdAt.milliseconds else {
      return
    }
    let row = (try? ControlRows(copy.rows))?.nodes[configuration.node]
    let founder = offered.groups.compactMap { $0.configuration.member(on: configuration.node) }.first
    guard let bound = row?.store ?? founder?.store, bound != store else { return }
    successor = Successor(store: bound, cluster: offered.cluster)
  }

  /// Returns the refusal as far as it is proven. A peer that has proven nothing is of an unknown cluster.
  func believed(_ refusal: PeerRefusal) -> PeerRefusal {
    guard let genesis, case .otherStore(let bound) = refusal else { return refusal }
    if bound != store, bound == control.rows.nodes[configuration.node]?.store { return refusal }
    guard let successor, successor.store == bound else { return .otherCluster(.zero) }
    return successor.cluster == genesis.cluster ? refusal : .otherCluster(successor.cluster)
  }
}
