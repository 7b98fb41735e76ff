import QuartetBase
import QuartetHTTP
import QuartetNetwork
import Synchronization

/// Counts and times the server's responses by operation.
final class RequestMetrics: Sendable {
  private struct OperationMetrics {
    var durations: LatencyHistogram = LatencyHistogram()
    var errors: Int = 0
  }

  /// Series start at zero, because Prometheus has no rate for their first sample.
  private struct State {
    var byStatus: [Int: Int] = [200: 0, 500: 0, 503: 0]
    var byOperation: [String: OperationMetrics] = Dictionary(
      uniqueKeysWithValues: labels.map { ($0, OperationMetrics()) })
  }

  private static let operations: Set<String> = Set(FHIROperation.all.map { "$" + $0.name })
  private static let labels: Set<String> = operations.union([
    "poll", "board", "bundle", "read", "search", "write", "$match", "$everything", "$" + SafetySummaryEndpoint.name,
    "unknown",
  ])

  private let state: Mutex<State> = Mutex(State())

  func record(_ incoming: IncomingRequest, status: Int) {
    let duration: Interval = Clock.now() - incoming.responder.arrival
    let operation: String? = Self.operation(of: incoming)
    state.withLock { state in
      state.byStatus[status, default: 0] += 1
      guard let operation else { return }
      state.byOperation[operation, default: OperationMetrics()].durations.record(duration)
      if status >= 500 { state.byOperation[operation]?.errors += 1 }
    }
  }

  /// Returns a request's `operation` label, or nil for probes, static files and streams. Labels come from a fixed set,
  /// so that they contain no ids and callers cannot create new time series.
  private static func operation(of incoming: IncomingRequest) -> String? {
    if incoming.poll != nil { return "poll" }
    switch incoming.route {
    case .fhir: return incoming.request.method == .options ? nil : fhirOperation(of: incoming.request)
    case .boardQueues, .boardCall, .boardSession, .boardReport: return "board"
    default: return nil
    }
  }

  private static func fhirOperation(of request: HTTPRequest) -> String {
    let path: [String] = (request.pathSegments ?? []).dropFirst(2).filter { !$0.isEmpty }
    let isRead: Bool = request.method == .get || request.method == .head
    let last: String = path.last ?? ""
    switch FHIRRoute(path) {
    case .base: return "bundle"
    case .type where last == "metadata": return "read"
    case .type, .compartment: return isRead ? "search" : "write"
    case .searchByForm: return "search"
    case .resource, .history, .version: return isRead ? "read" : "write"
    case .match, .everything, .safety: return last
    case .operation: return operations.contains(last) ? last : "unknown"
    case .unknown: return "unknown"
    }
  }

  func write(to text: inout PrometheusText) {
    let state: State = state.withLock { $0 }
    text.begin("serve_answers_total", .counter, "Responses by HTTP status.")
    for (status, count) in state.byStatus.sorted(by: <) { text.sample(["status": "\(status)"], count) }
    let operations: [(key: String, value: OperationMetrics)] = state.byOperation.sorted { $0.key < $1.key }
    text.begin("serve_request_duration_seconds", .histogram, "Latency by operation.")
    for (operation, figures) in operations { figures.durations.write(["operation": operation], to: &text) }
    text.begin("serve_request_errors_total", .counter, "Responses with a 5xx status, by operation.")
    for (operation, figures) in operations { text.sample(["operation": operation], figures.errors) }
  }
}
