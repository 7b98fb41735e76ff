import QuartetBase
import QuartetWire

/// Sends an unanswered read to further nodes.
///
/// A node whose reader threads hang still answers other requests, so its connection stays open and the read never
/// completes there. The client therefore keeps sending copies (hedging) until the read finishes or times out.
extension ClientMachine {
  /// - Parameter waiting: the unanswered requests of `node`, in the order in which they were sent.
  /// - Returns: when the next of those requests will be late.
  mutating func hedge(_ waiting: [UInt64], on node: Int, at now: Moment, into effects: inout [ClientEffect]) -> Moment {
    let patience = patience(with: node, at: now)
    for number in waiting {
      guard let request = outstanding[number] else { continue }
      guard now - request.sentAt >= patience else { return request.sentAt + patience }
      guard case .call(let id) = request.purpose, let call = calls[id], case .read(_, let read, nil) = call.body
      else { continue }
      calls[id]?.noteTried(node)
      guard now - call.lastSent >= (call.hedges == 0 ? patience : pause(afterHedges: call.hedges)) else { continue }
      // If the whole cluster is slow, more copies make it slower. So limit the number of hedged reads, unless this node
      // is suspected to have failed or this read has been hedged before.
      guard nodes[node].isSuspect || call.hedges > 0 || hedges < Self.hedgesMax else { continue }
      guard let other = nextNode(for: id, read, at: now) else { continue }
      calls[id]?.hedges += 1
      hedges += 1
      transmit(id, to: other, at: now, into: &effects)
    }
    return .never
  }

  /// The wait before a hedged read's next copy. It grows by half of `hedgeAfter` each time, up to four times
  /// `hedgeAfter`.
  private func pause(afterHedges count: Int) -> Interval { configuration.hedgeAfter * Int64(2 + min(count, 6)) / 2 }

  private mutating func nextNode(for id: CallID, _ read: ReadRequest, at now: Moment) -> Int? {
    guard var call = calls[id] else { return nil }
    call.tried |= call.holders
    if let untried = candidate(for: call, read, at: now) { return untried }
    searchForAnotherNode(at: now)
    // No untried node is left. Try again those that refused the read or lost their connection, since they may have
    // recovered.
    call.tried = call.holders
    calls[id]?.tried = call.holders
    return candidate(for: call, read, at: now)
  }
}
