public import QuartetBase

/// Who told the client something: the supplier in a node's certificate, as an index that is cheap to use on each reply.
struct Source: Hashable, Sendable {
  /// The client's own caller, or a node without TLS. What it says is never forgotten.
  static let local: Source = Source(index: 0)

  let index: Int
}

/// Remembers which suppliers gave the client each era and address, so that it can forget what only a refused one gave.
/// Otherwise an invented era would block the client until it restarts.
extension ClientMachine {
  mutating func source(ofSupplier label: String) -> Source {
    if let known = sources[label] { return known }
    let new: Source = Source(index: sources.count + 1)
    sources[label] = new
    return new
  }

  /// Closes the connections to a supplier's nodes, and forgets the eras and addresses that no other supplier gave. The
  /// machine's owner must refuse the supplier's certificates from now on.
  public mutating func forget(supplier label: String, at now: Moment, into effects: inout [ClientEffect]) {
    guard !isClosed, let source = sources[label] else { return }
    for slot in routes.indices {
      routes[slot].forget(source)
      beginEpoch(slot)
    }
    addressSources = addressSources.mapValues { $0.subtracting([source]) }
    let forgotten: Set<String> = Set(addressSources.filter(\.value.isEmpty).keys)
    for address in forgotten { addressSources[address] = nil }

    // Relays are closed too, because the node at either end may be affected. They reopen when a call needs them.
    let closing: [Int] = nodes.indices.filter {
      nodes[$0].source == source || nodes[$0].relay != nil || forgotten.contains(nodes[$0].address)
    }
    for node in nodes.indices where nodes[node].relay == nil { nodes[node].forget(addresses: forgotten) }
    for node in closing where nodes[node].state != .down {
      drop(node, "supplier \(label) is refused", at: now, into: &effects)
    }
    for node in nodes.indices where nodes[node].isUsable { askForMap(node, at: now, into: &effects) }
    reviewDials(at: now, into: &effects)
  }
}
