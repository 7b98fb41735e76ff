import QuartetBase
import QuartetWire

/// Detects that the client's cluster was restored or replaced, and fails the calls that would wait for it in vain.
///
/// The client never switches to the other cluster, because a restore may have undone what its caller has read. It keeps
/// dialling its own nodes, so calls work again if they return.
extension ClientMachine {
  /// The id of another cluster that has a leader, and so a quorum, while no node of the client's own cluster answers.
  var replacement: Identifier? {
    guard isOwnClusterGone else { return nil }
    return nodes.first { $0.isForeign && $0.state == .ready && $0.namesLeader }?.cluster
  }

  /// An own node counts as gone only once a redial has failed, because a connection to a running node may just break.
  private var isOwnClusterGone: Bool {
    !cluster.isZero
      && nodes.allSatisfy { node in
        if node.state == .ready { return node.isForeign || node.isBlank }
        return node.isForeign || node.isRetired || node.failures >= 2
      }
  }

  /// Asks the remaining nodes for their maps, to learn whether they have founded another cluster and elected a leader.
  mutating func checkForReplacement(at now: Moment, into effects: inout [ClientEffect]) {
    guard isOwnClusterGone else { return }
    for node in nodes.indices where nodes[node].state == .ready { askForMap(node, at: now, into: &effects) }
  }

  mutating func failCallsIfReplaced(at now: Moment, into effects: inout [ClientEffect]) {
    guard let other = replacement else { return }
    let message: String =
      "the cluster was restored or replaced: its id has changed from \(cluster) to \(other). "
      + "Restart this program, or make a new client and read everything again"
    // Newest first, so that failing a write does not make room for a queued one to be sent.
    for id in calls.keys.sorted(by: >) where id.rawValue < Self.ownCalls {
      guard let call = calls[id] else { continue }
      if case .ask(_, .address) = call.body { continue }
      var failure = CallFailure(code: .unavailable, outcome: call.outcome, message: message)
      failure.isClusterReplaced = true
      finish(id, failure, at: now, into: &effects)
    }
  }
}
