import QuartetHTTP
import QuartetBase
import Synchronization

/// Counts requests and how long they took, by route.
final class HTTPMetrics: Sendable {
  private struct State {
    var codes: [Route: [Int: UInt64]] = [:]
    var durations: [Route: LatencyHistogram] = [:]
  }

  private let state = Mutex(State())

  init() {}

  func count(_ route: Route, status: Int, took duration: Interval) {
    state.withLock { state in
      state.codes[route, default: [:]][status, default: 0] += 1
      state.durations[route, default: LatencyHistogram()].record(duration)
    }
  }

  func write(to text: inout PrometheusText) {
    let (codes, durations) = state.withLock { ($0.codes, $0.durations) }
    text.begin("http_requests_total", .counter, "HTTP requests answered, by route and status.")
    for route in Route.allCases {
      // Prometheus has no rate for a series' first sample, so the statuses that every route can give start at zero.
      for (code, count) in (codes[route] ?? [:]).merging([200: 0, 503: 0], uniquingKeysWith: +).sorted(by: <) {
        text.sample(["route": route.rawValue, "code": "\(code)"], count)
      }
    }
    text.begin("http_request_duration_seconds", .histogram, "HTTP request latency, by route.")
    for route in Route.allCases { durations[route, default: LatencyHistogram()].write(["route": route.rawValue], to: &text) }
  }
}
