import QuartetBase
import QuartetWire

/// Ends calls early where the network has cut the client and its nodes off from the majority.
///
/// A node that refuses connections does not count as cut off. Its machine is reached, and a restart is worth the wait.
extension ClientMachine {
  private static let reachInterval = Interval.milliseconds(200)
  /// A call that has waited so long makes the client ask all nodes.
  private static let askAllAfter = Interval.milliseconds(500)
  /// Longer than two elections.
  private static let cutOffAfter = Interval.milliseconds(1_500)
  /// A caller that sets more than the default time-out prefers to wait.
  private static let cutOffTimeoutMax = Interval.seconds(10)

  /// Before ``ClientEvent/closed(_:reason:)``, when the node's machine was not reached.
  public mutating func noteUnreachable(_ link: LinkID) {
    if let node = links[link] { nodes[node].unreachableLink = link }
  }

  mutating func watchReach(at now: Moment) {
    guard !isReachWatched, !calls.isEmpty, nodes.contains(where: { $0.state == .ready }) else { return }
    isReachWatched = true
    agenda.add(.reach, at: now + Self.reachInterval * (isAnyNodeBusy(at: now) ? 5 : 1))
  }

  mutating func checkReach(at now: Moment, into effects: inout [ClientEffect]) {
    isReachWatched = false
    watchReach(at: now)
    let busy = routes.indices.map { isLeaderBusy($0, at: now) }
    var isAnyLate = false
    var overdue: [CallID] = []
    for (id, call) in calls where id.rawValue < Self.ownCalls && call.timeout <= Self.cutOffTimeoutMax {
      let waited = call.timeout - (call.deadline - now)
      guard waited >= Self.askAllAfter, call.needsMajority else { continue }
      if let slot = call.slot, busy[slot] { continue }
      isAnyLate = true
      if waited >= Self.cutOffAfter { overdue.append(id) }
    }
    guard isAnyLate else { return }
    for node in nodes.indices where nodes[node].isUsable { askForMap(node, at: now, into: &effects) }
    guard !overdue.isEmpty else { return }
    let reasons = routes.indices.map(whyCutOff)
    // The newest first: the end of an older write would let a queued one be sent.
    for id in overdue.sorted(by: >) {
      guard let slot = calls[id]?.slot, let reason = reasons[slot] else { continue }
      end(id, .unavailable, reason, at: now, into: &effects)
    }
  }

  /// nil unless half of the nodes or more are silent, and none of the rest knows a leader.
  private func whyCutOff(_ slot: Int) -> String? {
    let members = listedNodes.compactMap(node(named:)).map { nodes[$0] }
    let silent = members.filter(\.isSilent)
    let heard = members.filter { $0.isUsable && !$0.isSilent }
    guard silent.count * 2 >= listedNodes.count, !heard.isEmpty, heard.allSatisfy({ $0.leaderless.contains(slot) })
    else { return nil }
    return "cut off from the majority: no leader of '\(routes[slot].keyspace)' is known at "
      + "\(heard.map(\.name).joined(separator: ", ")), and there is no answer from "
      + "\(silent.map(\.name).joined(separator: ", "))"
  }
}

extension PendingCall {
  fileprivate var needsMajority: Bool {
    switch body {
    case .write: true
    case .read(_, let request, _): request.consistency == .linearizable
    case .ask: false
    }
  }
}
