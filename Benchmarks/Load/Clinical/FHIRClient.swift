import QuartetBase
import QuartetBenchmarking
import QuartetClient
import QuartetJSON
import QuartetNetwork
import Synchronization

struct FHIRRequest: WrittenRequest {
  /// The request path. It is relative to `/fhir/R4/` unless it begins with a slash.
  let path: String
  /// Selects which bearer token is sent. All requests for one ambulance call use the same value.
  var caller: Int = 0
  /// The operation's parameters for a POST, or nil for a GET.
  var parameters: [JSONValue]?
  var purpose: String?
  var token: String?
  let id: Identifier = Identifier.random()

  func append(to bytes: inout [UInt8], for server: ServerURL, timeout: Interval) {
    let base: String = server.pathPrefix + (path.hasPrefix("/") ? "" : "/fhir/R4/")
    bytes += "\(parameters == nil ? "GET" : "POST") \(base)\(path) HTTP/1.1\r\n".utf8
    bytes += "Host: \(server.authority)\r\n".utf8
    if let token { bytes += "Authorization: Bearer \(token)\r\n".utf8 }
    if let purpose { bytes += "X-Purpose: \(purpose)\r\n".utf8 }
    guard let parameters else { return bytes += "\r\n".utf8 }
    let body: [UInt8] = (["resourceType": "Parameters", "parameter": .array(parameters)] as JSONValue).serialized()
    bytes += "Content-Type: application/fhir+json\r\nX-Request-ID: \(id)\r\n".utf8
    bytes += "Content-Length: \(body.count)\r\n\r\n".utf8 + body
  }
}

/// A FHIR client that retries as the manual recommends: after a 503 or a lost response, it resends the same request to
/// any server until the timeout. A 429 is not retried, because a load test must reveal load shedding.
final class FHIRClient: Sendable {
  struct Failure: Error, CustomStringConvertible {
    /// The HTTP status, or nil if no response arrived.
    var status: Int?
    /// The label under which the report counts this failure.
    var reason: String
    var detail: String = ""
    /// True if any attempt may have been applied.
    var mayBeApplied: Bool = false

    /// True if the request should be retried. A reverse proxy returns 502 or 504 when its server is down.
    var isRetried: Bool { [nil, 502, 503, 504].contains(status) }
    var description: String { "a FHIR request failed: \(reason)" + (detail.isEmpty ? "" : ": \(detail)") }
  }

  /// Slightly longer than a server's own timeout (five seconds by default), after which it returns 503.
  private static let attemptTimeout: Interval = .seconds(6)
  private static let retryPause: Interval = .milliseconds(200)

  let pool: HTTPPool
  private let tokens: [String]
  private let timeout: Interval
  private let retries: Atomic<Int> = Atomic(0)

  init(_ pool: HTTPPool, tokens: [String], timeout: Interval) {
    self.pool = pool
    self.tokens = tokens
    self.timeout = timeout
  }

  /// Returns the number of retries since the last call.
  func takeRetries() -> Int { retries.exchange(0, ordering: .relaxed) }

  func send(_ request: FHIRRequest, scheduled: Moment = Clock.now()) async throws(Failure) -> [UInt8] {
    let deadline: Moment = scheduled + timeout
    var request: FHIRRequest = request
    request.token = tokens.isEmpty ? nil : tokens[request.caller % tokens.count]
    var failure = Failure(reason: Task.isCancelled ? "cancelled" : Gate.Arrival.overdue)
    for attempt in 0... {
      guard Clock.now() < deadline, !Task.isCancelled else { break }
      if attempt > 0 { retries.add(1, ordering: .relaxed) }
      let mayBeApplied: Bool = failure.mayBeApplied
      switch await pool.exchange(request, until: min(deadline, Clock.now() + Self.attemptTimeout)) {
      case .success(let answer) where answer.status == 200: return answer.body
      case .success(let answer): failure = Self.failure(of: answer)
      case .failure(.notSent(let cause)): failure = Failure(reason: "no connection", detail: cause)
      case .failure(.lost(let cause)): failure = Failure(reason: "no answer", detail: cause, mayBeApplied: true)
      }
      if mayBeApplied { failure.mayBeApplied = true }
      guard failure.isRetried else { break }
      try? await Run.sleep(until: min(deadline, Clock.now() + Self.retryPause))
    }
    throw failure
  }

  private static func failure(of answer: HTTPAnswer) -> Failure {
    let details: JSONValue? = (try? JSONValue(parsing: answer.body))?["issue"]?[0]?["details"]
    let hint: String =
      [401, 403].contains(answer.status) ? ". The tokens in --token-file need the roles call-handling and dispatch" : ""
    return Failure(
      status: answer.status, reason: "\(answer.status) \(details?["coding"]?[0]?["code"]?.string ?? "")",
      detail: (details?["text"]?.string ?? "") + hint, mayBeApplied: answer.status >= 500)
  }
}
