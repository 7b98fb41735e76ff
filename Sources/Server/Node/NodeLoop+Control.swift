import QuartetBase
import QuartetNetwork
import QuartetReplica
import QuartetWire

/// Applies changes in the cluster metadata to the node's connections and files.
extension NodeLoop {
  func follow(_ view: ControlView) {
    let wanted = view.peers.map { peer in
      (node: peer.node, addresses: peer.addresses.compactMap { dialable($0, of: peer.node) })
    }
    peers.follow(wanted, reactor)
    refreshCertificateChecks()
    guard view.isReplaced else { return }
    context.log.error(ControlView.replacedText)
    for connection in clients.all(but: []) { reactor.close(connection, afterFlush: true) }
  }

  private func dialable(_ text: String, of node: NodeID) -> (text: String, address: Address)? {
    do {
      return (text, try Address(parsing: text))
    } catch {
      context.log.warning("\(node) cannot be dialled at '\(text)': \(error)")
      return nil
    }
  }

  /// Joins this new node, which belongs to no cluster yet, to a running cluster.
  func join(_ genesis: Genesis, _ control: ControlCopy) {
    guard !isFounding, record.genesis == nil else { return }
    isFounding = true
    var joining = record
    joining.control = control
    context.logQueue.put(.found(genesis, joining))
  }
}
