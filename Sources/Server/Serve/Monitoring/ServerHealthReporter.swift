import QuartetBase
import QuartetHTTP
import QuartetLogging
import Synchronization

/// The result of one readiness check.
struct ReadinessReport: Sendable {
  /// Why the server is not ready, or nil.
  var problem: String?
  /// The nations in which operations fail, each with the reason.
  var troubles: [(nation: Nation, text: String)] = []

  func works(in nation: Nation) -> Bool { problem == nil && !troubles.contains { $0.nation == nation } }

  var response: HTTPResponse {
    let lines: [String] = [problem.map { "not ready: \($0)" } ?? "ready"] + troubles.map(\.text)
    return .text(problem == nil ? .ok : .serviceUnavailable, lines.map { $0 + "\n" }.joined())
  }
}

extension FHIRServer {
  /// What the nodes have answered when asked for their status.
  package struct NodeStatusReplies: Sendable {
    /// The reason why each keyspace refuses writes for lack of space, by keyspace name.
    package var lackOfRoom: [String: String] = [:]
    package var nodes: [(name: String, supplier: String, failure: String?)] = []

    package init() {}
  }
}

/// Turns the server's periodic health checks into log lines and metrics. Failed requests would not reveal an outage,
/// because a partitioned server soon stops receiving requests.
final class ServerHealthReporter: Sendable {
  private enum OutageSubject: Hashable, Sendable {
    case node(String)
    case allNodes
    case nation(Nation)
    case readiness
  }

  private let tracker: Mutex<OutageTracker<OutageSubject>> = Mutex(OutageTracker())
  private let latest: Mutex<ReadinessReport?> = Mutex(nil)

  func note(_ survey: FHIRServer.NodeStatusReplies, at now: Moment) -> [LogLine] {
    tracker.withLock { tracker in
      for node in survey.nodes {
        let title: String = "node \(node.name) (supplier \(node.supplier))"
        tracker.observe(
          .node(node.name), problem: node.failure.map { "cannot reach \(title): \($0)" },
          recovery: "regained contact with \(title)", at: now)
      }
      let reachesNone: Bool = !survey.nodes.isEmpty && survey.nodes.allSatisfy { $0.failure != nil }
      tracker.observe(
        .allNodes, problem: reachesNone ? "cannot reach any node: check this server's network and certificate" : nil,
        recovery: "regained contact with the cluster", at: now)
      return tracker.takeLines()
    }
  }

  func note(_ report: ReadinessReport, at now: Moment) -> [LogLine] {
    latest.withLock { $0 = report }
    return tracker.withLock { tracker in
      tracker.observe(
        .readiness, problem: report.problem.map { "this server is not ready: \($0)" },
        recovery: "this server is ready again",
        at: now)
      // Track individual nations only while the server is ready. Otherwise their state is unknown.
      for nation in Nation.allCases where report.problem == nil {
        tracker.observe(
          .nation(nation), problem: report.troubles.first { $0.nation == nation }?.text,
          recovery: "operations work in '\(nation)' again", at: now)
      }
      return tracker.takeLines()
    }
  }

  func write(to text: inout PrometheusText) {
    guard let report = latest.withLock({ $0 }) else { return }
    text.single("serve_ready", .gauge, "Whether the last readiness check succeeded.", report.problem == nil ? 1 : 0)
    text.begin("serve_nation_available", .gauge, "Whether the nation passed the last readiness check.")
    for nation in Nation.allCases { text.sample(["nation": "\(nation)"], report.works(in: nation) ? 1 : 0) }
  }
}
