import QuartetBase
import QuartetGateway
import QuartetNetwork
import QuartetReplica

/// Names the callers of slow requests in the log and in status, on any thread. Neither shows a key or a value.
struct SlowRequestReporter: Sendable {
  private let log: NodeLog
  private let warnings: LastingWarnings
  private let metrics: LocalMetrics
  private let hasNames: Bool

  init(_ context: NodeContext) {
    log = context.log
    warnings = context.warnings
    metrics = context.metrics
    hasNames = context.tls != nil
  }

  func warn(of caller: String, _ kind: SlowRequest.Kind, in keyspace: String) {
    warnings.keep(
      "\(caller) sends slow \(kind.rawValue)s to '\(keyspace)': see 'A caller sends slow requests' in RECOVERY.md",
      at: Clock.now())
  }

  func record(of caller: String, _ kind: SlowRequest.Kind, in keyspace: String, keys: Int, took duration: Interval) {
    metrics.recordSlowRequest(in: keyspace, kind: kind == .transaction ? .write : .read)
    // Without TLS each connection is another caller, so all of them share one rate limit.
    log.warning(
      "slow request: a \(kind.rawValue) of \(caller) in '\(keyspace)' has visited \(keys) keys in "
        + "\(duration.milliseconds) ms",
      fact: "slow \(kind) \(keyspace) \(hasNames ? caller : "")")
  }

  /// Takes an HTTP request that the gateway has read in pages.
  func notePagedRange(of caller: String, in keyspace: String, keys: Int, took duration: Interval) {
    guard SlowRequest.isSlowRead(keysVisited: keys, duration: duration) else { return }
    warn(of: caller, .range, in: keyspace)
    record(of: caller, .range, in: keyspace, keys: keys, took: duration)
  }
}

extension NodeLoop {
  func report(_ request: SlowRequest) {
    let reporter = SlowRequestReporter(context)
    let keyspace = replicas.keyspace(of: request.group)
    let caller: String? =
      switch request.requester {
      case .name(let name): name
      case .connection(let number): clients.description(of: number)
      }
    if let caller { reporter.warn(of: caller, request.kind, in: keyspace) }
    guard request.isFirstReport else { return }
    reporter.record(
      of: caller ?? "a client that has disconnected", request.kind, in: keyspace, keys: request.keysVisited,
      took: request.duration)
  }
}
