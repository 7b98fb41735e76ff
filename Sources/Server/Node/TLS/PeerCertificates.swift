import QuartetBase
import QuartetNetwork
import Synchronization

/// Checks peers' certificates against the cluster's members. The check runs on the handshake thread, so that a refused
/// peer gets a TLS alert.
final class PeerCertificates: Sendable {
  typealias NationAndSupplier = (nation: Nation, supplier: String)

  private let members = Mutex<[String: NationAndSupplier]>([:])

  func expect(_ standings: [String: NationAndSupplier]) { members.withLock { $0 = standings } }

  /// - Parameter callee: the node that is dialled; nil for the listener.
  func options(_ credentials: TLSCredentials, callee: NodeID? = nil) -> TLSOptions {
    TLSOptions(credentials, isUrgent: true) { name in
      if let callee, name.name != callee.name { return "the certificate belongs to \(name), not to node \(callee)" }
      return Self.objection(to: name, member: self.members.withLock { $0[name.name] })
    }
  }

  /// Returns why a peer's certificate is refused, or nil. An unknown node is accepted, because it may have joined while
  /// this node was unreachable. Its hello message is checked later.
  static func objection(to name: TLSName, member: NationAndSupplier?) -> String? {
    guard name.kind == .node else { return "the certificate belongs to \(name), not to a node" }
    return member.flatMap { name.mismatch(node: name.name, nation: "\($0.nation)", supplier: $0.supplier) }
  }
}
