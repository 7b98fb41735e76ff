import QuartetBase
import QuartetReplica

/// The links that a node has dialled, ascending by peer. Each message looks for its own, and there are few.
struct OutboundLinks: Sequence {
  struct Link {
    /// This node's end, and the peer's inbound end.
    var link: LinkID
    var peerLink: LinkID
    var peer: Int
    var peerIncarnation: Int
  }

  private var links: [(node: NodeID, link: Link)] = []

  subscript(node: NodeID) -> Link? {
    get { links.first { $0.node == node }?.link }
    set {
      links.removeAll { $0.node == node }
      guard let newValue else { return }
      links.insert((node, newValue), at: links.firstIndex { node < $0.node } ?? links.count)
    }
  }

  func makeIterator() -> IndexingIterator<[(node: NodeID, link: Link)]> { links.makeIterator() }
}
