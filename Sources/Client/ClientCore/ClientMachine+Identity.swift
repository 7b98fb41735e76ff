public import QuartetBase
import QuartetWire

/// Makes sure that an answer counts only for the node that gave it. An address can lead to another node, for example
/// after a change of DNS records or port forwards.
extension ClientMachine {
  /// Records whose certificate a connection has shown. Call it before sending ``ClientEvent/connected(_:)``.
  public mutating func noteCertificate(of holder: Principal, on link: LinkID) {
    guard let node = links[link] else { return }
    nodes[node].certificate = holder
    nodes[node].source = source(ofSupplier: holder.supplier)
    nodes[node].noteSupplier(listedAs: nodes[node].supplier)
  }

  /// Compares the name that a node gives with its certificate, and both with the node that the caller expects. Returns
  /// a description of the difference, or nil if there is none.
  func mismatch(of node: Int, named name: String, expecting expected: ClusterMap.Node?) -> String? {
    var subject: String { "the node at \(nodes[node].address)" }
    let certificate: Principal? = nodes[node].certificate
    if let certificate, certificate != Principal(supplier: certificate.supplier, kind: .node, name: name) {
      return "\(subject) calls itself '\(name)', but has the certificate of \(certificate)"
    }
    guard let expected else { return nil }
    guard name == expected.name else { return "\(subject) is '\(name)', not '\(expected.name)'" }
    // Each supplier's authority can issue a certificate for any node name.
    guard let certificate, certificate.supplier != Principal.label(ofSupplier: expected.supplier) else { return nil }
    return "\(subject) has the certificate of \(certificate), but '\(name)' belongs to supplier \(expected.supplier)"
  }

  /// Returns true if the node is the one that the call is meant for. Otherwise it ends the call with the mismatch.
  mutating func acceptsNode(
    _ node: Int, named name: String, for id: CallID, at now: Moment, into effects: inout [ClientEffect]
  ) -> Bool {
    guard let call: PendingCall = calls[id] else { return false }
    var expected: ClusterMap.Node?
    if case .ask(_, .address(_, let wanted)) = call.body { expected = wanted }
    guard let reason: String = mismatch(of: node, named: name, expecting: expected) else { return true }
    var failure: CallFailure = CallFailure(code: .invalidArgument, outcome: call.outcome, message: reason)
    failure.isOtherNode = true
    finish(id, failure, at: now, into: &effects)
    return false
  }
}

extension ClientReply {
  /// The name that the node gives in the body of this reply, if it has one.
  var claimedName: String? {
    switch body {
    case .status(let status): status.node
    case .identity(let identity): identity.node
    default: nil
    }
  }
}
