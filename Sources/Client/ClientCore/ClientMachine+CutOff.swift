import QuartetBase
import QuartetWire

/// Fails calls early if a network partition separates the client, and the nodes that it reaches, from the quorum.
///
/// A node that refuses connections does not count as partitioned. Its machine is reachable, so it may be restarting,
/// which is worth waiting for.
extension ClientMachine {
  private static let reachInterval = Interval.milliseconds(200)
  /// Once a call has waited this long, the client asks every connected node who leads.
  private static let askAllAfter = Interval.milliseconds(500)
  /// How long a call waits before it may fail because of a partition. This leaves time for two elections.
  static let cutOffAfter = Interval.milliseconds(1_500)
  /// Calls with a longer timeout than this default never fail early, because their callers evidently prefer to wait.
  private static let cutOffTimeoutMax = Interval.seconds(10)

  /// Records that a connection failed because the node's machine was unreachable. Call it before
  /// ``ClientEvent/closed(_:reason:)``.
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
    checkForReplacement(at: now, into: &effects)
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
    let reasons = routes.indices.map(partitionMessage)
    // Fail the newest calls first. Failing an older write first would make room for a queued write, which would then be
    // sent just before it is failed too.
    for id in overdue.sorted(by: >) {
      guard let slot = calls[id]?.slot, let reason = reasons[slot] else { continue }
      end(id, .unavailable, reason, at: now, into: &effects)
    }
  }

  /// Returns the error message for a partition. Returns nil unless at least half of the nodes are unreachable and none
  /// of the connected ones knows a leader of the keyspace.
  private func partitionMessage(_ slot: Int) -> String? {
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
  var needsMajority: Bool {
    switch body {
    case .write: true
    case .read(_, let request, _): request.consistency == .linearizable
    case .ask: false
    }
  }
}
