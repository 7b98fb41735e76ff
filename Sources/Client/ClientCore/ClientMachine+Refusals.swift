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
    guard nodes[node].relay == nil else { return }
    nodes[node].wasRefused = true
    let known = nodes.filter { !$0.isRetired }
    guard known.allSatisfy({ $0.failures > 0 }), known.count(where: \.wasRefused) * 2 > known.count else { return }
    for id in calls.keys.sorted() where id.rawValue < Self.ownCalls {
      var target = nodes[node]
      if case .ask(_, .address(let address))? = calls[id]?.body {
        target = known.first { $0.address == address } ?? target
      }
      end(id, .unauthorised, "no connection to \(target.address): \(target.problem)", at: now, into: &effects)
    }
  }
}
