import QuartetBase

/// The slowest response on one connection in the last five to ten seconds of its use.
struct RecentLatency: Sendable {
  private static let period: Interval = .seconds(5)

  private var current: Interval?
  private var previous: Interval = .zero
  private var periodEnds: Moment = .zero

  /// Nil before the first response.
  var slowest: Interval? { current.map { max($0, previous) } }

  mutating func record(_ latency: Interval, at now: Moment) {
    if now >= periodEnds { (previous, current, periodEnds) = (current ?? .zero, nil, now + Self.period) }
    current = max(current ?? .zero, latency)
  }
}

/// Limits the copies of requests that a client sends before `hedgeAfter`, to a burst and then one for ten calls.
/// Without a limit, a cluster that slows down under load would get more load.
struct CopyBudget: Sendable {
  private static let callsPerCopy: Int = 10
  private static let capacity: Int = 32 * callsPerCopy

  private var credit: Int = capacity

  func allows(_ copies: Int) -> Bool { credit >= copies * Self.callsPerCopy }
  mutating func noteCall() { credit = min(credit + 1, Self.capacity) }
  mutating func noteCopy() { credit = max(credit - Self.callsPerCopy, 0) }
}

/// Decides how long a node may be slow before the client also tries another node or a relay.
extension ClientMachine {
  private static let patienceMin: Interval = .milliseconds(150)

  /// Returns three times the node's slowest recent response, from 150 ms to `hedgeAfter`. The peak is used and not the
  /// mean, because a healthy node under load pauses regularly, as for checkpoints.
  ///
  /// A relayed connection always gets `hedgeAfter`: replacing it closes it, which loses the requests that it carries.
  func patience(with node: Int, at now: Moment) -> Interval {
    guard let slowest = nodes[node].latency.slowest, nodes[node].relay == nil, !isAnyNodeBusy(at: now),
      copyBudget.allows(nodes[node].live)
    else { return configuration.hedgeAfter }
    return min(max(slowest * 3, Self.patienceMin), configuration.hedgeAfter)
  }

  /// Probes a node that has been silent since `start`, and marks it as suspect if it leaves the probe unanswered. A slow
  /// request alone proves nothing, because it may be waiting for a quorum on a healthy node.
  /// - Returns: when to check again.
  mutating func checkSilence(of node: Int, since start: Moment, at now: Moment, into effects: inout [ClientEffect])
    -> Moment
  {
    let patience: Interval = patience(with: node, at: now)
    let probeAfter: Interval = patience * 2 / 5
    nodes[node].silentSince = start
    guard now >= start + probeAfter else { return start + probeAfter }
    askForMap(node, at: now, into: &effects)
    let probeExpires: Moment = nodes[node].askedForMapAt + patience - probeAfter
    let end: Moment = min(max(start + patience, probeExpires), start + configuration.hedgeAfter)
    guard now >= end else { return end }
    nodes[node].isSuspect = true
    return .never
  }
}
