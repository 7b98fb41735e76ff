/// What a node knows about its own client port, without asking its peers.
package struct ClientPortState: Equatable, Sendable {
  /// Why the node cannot take new clients.
  package enum ClientPortFault: CaseIterable, Sendable {
    case invalidCertificate
    case notListening
    case stuckHandshakes
    case connectionLimit

    var text: String {
      switch self {
      case .invalidCertificate: "a certificate in its chain is expired or not yet valid. Renew it, or fix the clock"
      case .notListening: "the node is not listening on its client address. Correct that address"
      case .stuckHandshakes: "the node's TLS thread is stuck. Restart the node"
      case .connectionLimit: "it has too many connections. Raise service.max-connections or the open file limit"
      }
    }
  }

  let obstacle: ClientPortFault?
  /// Whether the node is working through a queue of TLS handshakes.
  let isBusy: Bool

  package init(obstacle: ClientPortFault? = nil, isBusy: Bool = false) {
    self.obstacle = obstacle
    self.isBusy = isBusy
  }
}
