public import QuartetBase
import QuartetWire

extension ClientMachine {
  /// Call this instead of sending ``ClientEvent/closed(_:reason:)`` if the client or the node rejected the other's
  /// certificate.
  ///
  /// Retrying does not fix a rejected certificate. So pending calls fail as `unauthorised` once connections to all
  /// nodes have failed, most of them for this reason. The client keeps reconnecting, because its certificate files may
  /// be renewed.
  /// - Parameter isListed: the client's list of refused suppliers is the cause. Calls for that address then fail at once.
  public mutating func refused(
    _ link: LinkID, reason: String, isListed: Bool = false, at now: Moment, into effects: inout [ClientEffect]
  ) {
    guard !isClosed, let node = links[link] else { return }
    closed(link, reason, at: now, into: &effects)
    reviewDials(at: now, into: &effects)
    guard nodes[node].relay == nil else { return }
    nodes[node].wasRefused = true
    nodes[node].isOfRefusedSupplier = isListed
    if isListed { releaseParked(at: now, into: &effects) }
    let known = nodes.filter { !$0.isRetired }
    guard known.allSatisfy({ $0.failures > 0 }), known.count(where: \.wasRefused) * 2 > known.count else { return }
    for id in calls.keys.sorted() where id.rawValue < Self.ownCalls {
      // Name the first refusing node, so that the message stays the same and a log can suppress repeats.
      var target = known.first(where: \.wasRefused) ?? nodes[node]
      if case .ask(_, .address(let address, _))? = calls[id]?.body {
        target = known.first { $0.address == address } ?? target
      }
      guard let outcome = calls[id]?.outcome else { continue }
      var failure = CallFailure(
        code: .unauthorised, outcome: outcome, message: "no connection to \(target.address): \(target.problem)")
      failure.isOfCertificates = true
      finish(id, failure, at: now, into: &effects)
    }
  }

  /// Adds to a timeout's message that a node rejects the certificate, even if other connections work. Certificates are
  /// checked only when a connection opens, so during a rolling restart an expired one is rejected only by the nodes that
  /// have restarted.
  func appendCertificateRefusal(to failure: inout CallFailure) {
    guard nodes.contains(where: \.isUsable),
      let refusing = nodes.first(where: { $0.wasRefused && $0.state != .ready && !$0.isRetired })
    else { return }
    failure.message += "; no connection to \(refusing.address): \(refusing.problem)"
  }
}
