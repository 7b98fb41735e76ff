package import QuartetBase
import QuartetHTTP
import QuartetNetwork
package import QuartetWire
import Synchronization

/// Metrics that a node's threads hand straight to its gateway. They are not part of the node's status, so adding one
/// changes no wire format.
package final class LocalMetrics: Sendable {
  package enum RequestKind: Int, CaseIterable, Sendable {
    case read
    case write
  }

  /// What the node's event loop samples a few times a second.
  package struct Gauges: Sendable {
    package var hasNetworkFault: Bool = false
    package var connections: Int = 0
    package var acceptedConnections: UInt64 = 0
    package var leaderChanges: [(keyspace: String, count: Int)] = []
    package var peers: [(name: String, supplier: String, isResponding: Bool)] = []
    package var watches: [(keyspace: String, count: Int)] = []
    package var openFiles: Int?
    package var freeInodes: UInt64?
    package var missingFiles: Int = 0

    package init() {}
  }

  private struct RequestStatistics {
    var durations: LatencyHistogram = LatencyHistogram()
    var failures: [FailureCode: UInt64] = [:]
  }

  private struct State {
    var gauges: Gauges = Gauges()
    var requests: [RequestStatistics] = RequestKind.allCases.map { _ in RequestStatistics() }
    var commits: [String: LatencyHistogram] = [:]
    var slowRequests: [String: [RequestKind: Int]] = [:]
    var fsyncs: LatencyHistogram = LatencyHistogram()
  }

  private let state: Mutex<State> = Mutex(State())

  package init() {}

  package func set(_ gauges: Gauges) { state.withLock { $0.gauges = gauges } }

  package func recordRequest(_ kind: RequestKind, failure: FailureCode?, took duration: Interval) {
    state.withLock { state in
      state.requests[kind.rawValue].durations.record(duration)
      if let failure { state.requests[kind.rawValue].failures[failure.counted, default: 0] += 1 }
    }
  }

  package func recordCommit(in keyspace: String, took duration: Interval) {
    state.withLock { $0.commits[keyspace, default: LatencyHistogram()].record(duration) }
  }

  package func recordSlowRequest(in keyspace: String, kind: RequestKind) {
    state.withLock { $0.slowRequests[keyspace, default: [:]][kind, default: 0] += 1 }
  }

  package func recordFsync(took duration: Interval) { state.withLock { $0.fsyncs.record(duration) } }

  func write(to text: inout PrometheusText) {
    let state: State = state.withLock { $0 }
    write(state.gauges, to: &text)
    text.begin("client_request_duration_seconds", .histogram, "Latency of requests on the client port.")
    for kind in RequestKind.allCases { state.requests[kind.rawValue].durations.write(["kind": "\(kind)"], to: &text) }
    text.begin("client_request_failures_total", .counter, "Requests on the client port that this node refused.")
    for kind in RequestKind.allCases {
      // Write a sample for every failure code, even if its count is 0. Prometheus would miss the first failure if the
      // counter only appeared once it had happened.
      for code in FailureCode.allCases where code.counted == code {
        text.sample(["kind": "\(kind)", "code": "\(code)"], state.requests[kind.rawValue].failures[code] ?? 0)
      }
    }
    let keyspaces: [String] = Set(state.gauges.leaderChanges.map(\.keyspace)).union(state.commits.keys).sorted()
    text.begin("slow_requests_total", .counter, "Requests that were slow because of the keys that they visited.")
    for keyspace in keyspaces {
      for kind in RequestKind.allCases {
        text.sample(["keyspace": keyspace, "kind": "\(kind)"], state.slowRequests[keyspace]?[kind] ?? 0)
      }
    }
    text.begin("commit_duration_seconds", .histogram, "Time from a leader's append until a quorum has stored it.")
    for keyspace in keyspaces {
      state.commits[keyspace, default: LatencyHistogram()].write(["keyspace": keyspace], to: &text)
    }
    text.begin("fsync_duration_seconds", .histogram, "Time to write and fsync a batch of the Raft log.")
    state.fsyncs.write(to: &text)
  }

  private func write(_ gauges: Gauges, to text: inout PrometheusText) {
    text.single(
      "client_ports_blocked", .gauge, "1 while most nodes' client ports fail the health probes from their peers.",
      gauges.hasNetworkFault ? 1 : 0)
    text.single("client_connections", .gauge, "Open connections to the client port.", gauges.connections)
    text.single("client_connections_total", .counter, "Connections that clients have made.", gauges.acceptedConnections)
    text.begin("watches_open", .gauge, "Watches that wait for changes at this node.")
    for (keyspace, count) in gauges.watches { text.sample(["keyspace": keyspace], count) }
    text.single(
      "data_files_missing", .gauge, "Open data files that are deleted, moved, replaced or overwritten.",
      gauges.missingFiles)
    if let count = gauges.openFiles {
      text.single("open_files", .gauge, "Open files and sockets of the process.", count)
    }
    text.single("open_files_limit", .gauge, "The process's limit on open files and sockets.", OpenFiles.limit)
    if let count = gauges.freeInodes { text.single("disk_free_inodes", .gauge, "Free inodes on the volume.", count) }
    text.begin("leader_changes_total", .counter, "Changes of leader that this node has seen.")
    for (keyspace, count) in gauges.leaderChanges { text.sample(["keyspace": keyspace], count) }
    text.begin("peer_responding", .gauge, "Whether the peer is connected and has sent a message recently.")
    for peer in gauges.peers {
      text.sample(["peer": peer.name, "peer_supplier": peer.supplier], peer.isResponding ? 1 : 0)
    }
  }
}

extension FailureCode {
  /// The code under which this failure is counted, so that one series shows all overload, and one all reused ids.
  fileprivate var counted: FailureCode {
    switch self {
    case .overRate: .overloaded
    case .undone: .requestReused
    default: self
    }
  }
}
