import QuartetBase
package import QuartetWire

/// The machine that a node runs on. A hypervisor pauses all its processes together with their clock.
package enum NodeMachine: Hashable, Sendable {
  case unknown
  /// The whole cluster runs on it, so nothing is written while it is paused.
  case ofWholeCluster
  case identified(UInt64)

  package init(id: UInt64?, nodes: [ClusterMap.Node]) {
    let isWholeCluster = nodes.allSatisfy { HostAndPort($0.peer)?.isLoopback == true }
    self = isWholeCluster ? .ofWholeCluster : id.map(Self.identified) ?? .unknown
  }

  /// Whether a pause of this machine could hide writes from the node, and also stop the clock of `other`.
  func mayPause(with other: UInt64) -> Bool {
    switch self {
    case .unknown: true
    case .ofWholeCluster: false
    case .identified(let id): id == other
    }
  }
}
