import QuartetBase
import QuartetGateway
import QuartetReplica

extension NodeLoop {
  /// Names the caller of a slow request in the log and in status. Neither shows a key or a value.
  func report(_ request: SlowRequest, at now: Moment) {
    let keyspace: String = replicas.keyspace(of: request.group)
    let caller: String? =
      switch request.requester {
      case .name(let name): name
      case .connection(let number): clients.description(of: number)
      }
    let name: String = caller ?? "a client that has disconnected"
    if caller != nil {
      context.warnings.keep(
        "\(name) sends slow \(request.kind.rawValue)s to '\(keyspace)': see 'A caller sends slow requests' in RECOVERY.md",
        at: now)
    }
    guard request.isFirstReport else { return }
    context.metrics.recordSlowRequest(in: keyspace, kind: request.kind == .transaction ? .write : .read)
    // Without TLS each connection is another caller, so all of them share one rate limit.
    let rateLimited: String = if case .name = request.requester { name } else { "" }
    context.log.warning(
      "slow request: a \(request.kind.rawValue) of \(name) in '\(keyspace)' has visited \(request.keysVisited) keys in "
        + "\(request.duration.milliseconds) ms",
      fact: "slow \(request.kind) \(keyspace) \(rateLimited)")
  }
}
