import QuartetNetwork
import Synchronization

/// Collects and logs the problems of the node's three listeners, such as an address that cannot be bound yet. The
/// listeners report from two threads.
final class ListenStates: Sendable {
  enum Port: String, CaseIterable {
    case client, peer
    case http = "HTTP"
  }

  private let log: NodeLog
  private let hasTLS: Bool
  private let problems = Mutex<[Port: String]>([:])

  init(log: NodeLog, hasTLS: Bool) {
    self.log = log
    self.hasTLS = hasTLS
  }

  var warnings: [String] { problems.withLock { problems in Port.allCases.compactMap { problems[$0] } } }

  func hasProblem(_ port: Port) -> Bool { problems.withLock { $0[port] != nil } }

  func report(_ port: Port, at address: Address) -> ListenReport {
    { [self] result in
      var warning: String?
      switch result {
      case .failure(let problem):
        warning =
          "the node cannot listen on its \(port.rawValue) address \(address), and will keep retrying: \(problem)"
      case .success(let bound):
        if address.isName {
          log.info("listening at \(bound.map(\.description).joined(separator: ", ")) for \(address)")
          // Debian's installer maps the host name to 127.0.1.1 in /etc/hosts, where no other machine can reach the
          // node.
          if hasTLS, bound.map(\.host) == ["127.0.1.1"] {
            log.warning("\(address.host) resolves to 127.0.1.1 here, which is loopback: take it out of /etc/hosts")
          }
        }
        if port == .http, !hasTLS { warning = bound.compactMap(NodeWarnings.plaintext).first }
      }
      if let warning { log.warning(warning) }
      problems.withLock { $0[port] = warning }
    }
  }
}
