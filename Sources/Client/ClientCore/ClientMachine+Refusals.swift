public import QuartetBase
import QuartetWire

extension ClientMachine {
  /// In place of ``ClientEvent/closed(_:reason:)``, when client and node do not accept each other's certificates.
  ///
  /// Waiting does not mend that. So calls end as `unauthorised` once every node has failed, and most of them for this
  /// reason. The client goes on connecting, because its files may be renewed.
  public mutating func refused(_ link: LinkID, reason: String, at now: Moment, into effects: inout [ClientEffect]) {
    guard !isClosed, let node = links[link] else { return }
    closed(link, reason, at: now, into: &effects)
    reviewDials(at: now, into: &effects)
    guard nodes[node].relay == nil else { return }
    nodes[node].wasRefused = true
    let known = nodes.filter { !$0.isRetired }
    guard known.allSatisfy({ $0.failures > 0 }), known.count(where: \.wasRefused) * 2 > known.count else { return }
    for id in calls.keys.sorted() where id.rawValue < Self.ownCalls {
      // Always the same node, so that a log can recognise repeats.
      var target = known.first(where: \.wasRefused) ?? nodes[node]
      if case .ask(_, .address(let address))? = calls[id]?.body {
        target = known.first { $0.address == address } ?? target
      }
      guard let outcome = calls[id]?.outcome else { continue }
      var failure = CallFailure(
        code: .unauthorised, outcome: outcome, message: "no connection to \(target.address): \(target.problem)")
      failure.isOfCertificates = true
      finish(id, failure, at: now, into: &effects)
    }
  }

  /// Completes the failure of a call that ran out of time with a cause that waiting does not mend.
  func addLastingCause(to failure: inout CallFailure) {
    let isConnected = nodes.contains(where: \.isUsable)
    if !isConnected, let other = nodes.first(where: { $0.isForeign && $0.state == .ready }) {
      failure.isOfOtherCluster = true
      failure.message +=
        ". The cluster id has changed from \(cluster) to \(other.cluster): after a restore, restart this program"
    } else if isConnected, let refusing = nodes.first(where: { $0.wasRefused && $0.state != .ready && !$0.isRetired }) {
      // Connections outlast a certificate, so during a rolling restart only some of the nodes refuse it.
      failure.message += "; no connection to \(refusing.address): \(refusing.problem)"
    }
  }
}
