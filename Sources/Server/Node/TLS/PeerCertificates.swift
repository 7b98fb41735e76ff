import QuartetBase
import QuartetNetwork
import Synchronization

/// Which certificates peers must show. The thread of handshakes asks, so that a refused peer gets an alert.
final class PeerCertificates: Sendable {
  typealias Standing = (nation: Nation, supplier: String)

  private let members = Mutex<[String: Standing]>([:])

  func expect(_ standings: [String: Standing]) { members.withLock { $0 = standings } }

  /// - Parameter callee: the node that is dialled; nil for the listener.
  func options(_ credentials: TLSCredentials, callee: NodeID? = nil) -> TLSOptions {
    TLSOptions(credentials, isUrgent: true) { name in
      if let callee, name.name != callee.name { return "the certificate is of \(name), not of node \(callee)" }
      return Self.objection(to: name, member: self.members.withLock { $0[name.name] })
    }
  }

  /// A node that is not known here passes. It may have joined while this one was away; its hello is judged later.
  static func objection(to name: TLSName, member: Standing?) -> String? {
    guard name.kind == .node else { return "the certificate is of \(name), not of a node" }
    return member.flatMap { name.mismatch(node: name.name, nation: "\($0.nation)", supplier: $0.supplier) }
  }
}
