/// What a node knows about its own client port, without asking its peers.
package struct ClientPortState: Equatable, Sendable {
  /// Why the node cannot take new clients.
  package enum Obstacle: CaseIterable, Sendable {
    case invalidCertificate
    case notListening
    case stuckHandshakes
    case connectionLimit

    var text: String {
      switch self {
      case .invalidCertificate: "a certificate of its chain is not valid now. Renew it, or correct the clock"
      case .notListening: "it does not listen at its client address. Correct that address"
      case .stuckHandshakes: "its TLS thread hangs. Restart the node"
      case .connectionLimit: "it has too many connections. Raise service.max-connections or its limit of open files"
      }
    }
  }

  let obstacle: Obstacle?
  /// Whether the node is working through a queue of TLS handshakes.
  let isBusy: Bool

  package init(obstacle: Obstacle? = nil, isBusy: Bool = false) {
    self.obstacle = obstacle
    self.isBusy = isBusy
  }
}
