import QuartetBase
import QuartetWire

/// Explains why a call timed out, from what the client knows about the nodes.
extension ClientMachine {
  func timeoutFailure(of call: PendingCall) -> CallFailure {
    var failure = CallFailure(code: .deadlineExceeded, outcome: call.outcome, message: timeoutMessage(for: call))
    if let node = wantedNode(of: call) {
      if nodes[node].isTurningAway { failure.turnedAway = nodes[node].problem }
    } else {
      appendCertificateRefusal(to: &failure)
    }
    return failure
  }

  private func timeoutMessage(for call: PendingCall) -> String {
    // A write that is queued until a session opens was never sent, so it has no error of its own. Report the last error
    // of the request that opens the session instead.
    let opening = call.place == .queued ? call.slot.flatMap { routes[$0].opening }.flatMap { calls[$0] } : nil
    let refusal: CallFailure? = call.lastRefusal ?? opening?.lastRefusal
    let hasOtherCause: Bool = refusal.map { ![.unavailable, .notLeader, .connectionLost].contains($0.code) } ?? false
    if !hasOtherCause, let message = quorumLossMessage(for: call) { return message }

    let cause: String = refusal.map { "last error, from \($0.node): \($0.message)" } ?? reasonForNoAnswer(to: call)
    return "no answer within \(Self.rounded(call.timeout)); \(cause)"
  }

  /// Returns nil unless the call has waited longer than an election takes, and no responsive node knows a leader.
  private func quorumLossMessage(for call: PendingCall) -> String? {
    guard call.needsMajority, wantedNode(of: call) == nil, call.timeout >= Self.cutOffAfter else { return nil }
    guard let slot = call.slot, routes[slot].leaderlessAt != nil else { return nil }
    let responsive: [KnownNode] = nodes.filter { $0.isUsable && !$0.isSilent }
    guard !responsive.isEmpty, responsive.allSatisfy({ $0.leaderless.contains(slot) }) else { return nil }
    // Nodes that do not respond at all may have a quorum among themselves, on the other side of a partition.
    let mayBePartitioned: Bool = nodes.contains { !$0.isRetired && $0.isSilent }
    return "\(routes[slot].keyspace) has no quorum (waited \(Self.rounded(call.timeout)))"
      + (mayBePartitioned ? ", or this machine is cut off from it" : "")
  }

  /// Rounds to a tenth of a second, because a call gets only what is left of its caller's timeout, such as 9,999 ms.
  private static func rounded(_ timeout: Interval) -> String {
    let tenths: Int64 = (timeout.milliseconds + 50) / 100
    guard tenths >= 10 else { return "\(timeout.milliseconds) ms" }
    return tenths.isMultiple(of: 10) ? "\(tenths / 10) s" : "\(tenths / 10).\(tenths % 10) s"
  }

  /// Returns the node that the caller chose by name or address, or nil if any node may answer.
  private func wantedNode(of call: PendingCall) -> Int? {
    switch call.body {
    case .read(_, _, let name?), .ask(_, .named(let name)): node(named: name)
    case .ask(_, .address(let address, _)): nodes.firstIndex { $0.address == address }
    default: nil
    }
  }

  private func reasonForNoAnswer(to call: PendingCall) -> String {
    if let wanted = wantedNode(of: call), nodes[wanted].state != .ready {
      return "the node cannot be reached: \(nodes[wanted].problem)"
    }
    guard !nodes.contains(where: \.isUsable) else {
      guard let slot = call.slot, let reporter = routes[slot].leaderlessAt else { return "no node answered" }
      return "\(reporter) knows no leader of '\(routes[slot].keyspace)': it may be cut off from the majority"
    }
    // Only four nodes are listed. Put those that refused the certificate first, since waiting will not fix that.
    let known = nodes.filter { !$0.isRetired }
    let reasons = (known.filter(\.wasRefused) + known.filter { !$0.wasRefused }).prefix(4).map { node in
      "\(node.name.isEmpty ? node.address : node.name): \(node.isForeign ? "another cluster" : node.problem)"
    }
    return "no node can be reached (\(reasons.joined(separator: "; ")))"
  }
}
