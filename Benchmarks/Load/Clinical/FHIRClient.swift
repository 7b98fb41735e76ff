import QuartetBase
import QuartetBenchmarking
import QuartetClient
import QuartetJSON
import QuartetNetwork
import QuartetOperating
import QuartetSystem
import Synchronization

struct FHIRRequest: WrittenRequest {
  let path: String
  /// Chooses the token. All requests of one call have the same.
  var caller: Int = 0
  /// Nil for a read.
  var parameters: [JSONValue]?
  var purpose: String?
  var token: String?
  let id: Identifier = Identifier.random()

  func append(to bytes: inout [UInt8], for server: ServerURL, timeout: Interval) {
    bytes += "\(parameters == nil ? "GET" : "POST") \(server.pathPrefix)/fhir/R4/\(path) HTTP/1.1\r\n".utf8
    bytes += "Host: \(server.authority)\r\n".utf8
    if let token { bytes += "Authorization: Bearer \(token)\r\n".utf8 }
    if let purpose { bytes += "X-Purpose: \(purpose)\r\n".utf8 }
    guard let parameters else { return bytes += "\r\n".utf8 }
    let body: [UInt8] = (["resourceType": "Parameters", "parameter": .array(parameters)] as JSONValue).serialized()
    bytes += "Content-Type: application/fhir+json\r\nX-Request-ID: \(id)\r\n".utf8
    bytes += "Content-Length: \(body.count)\r\n\r\n".utf8 + body
  }
}

/// Calls the FHIR servers as the manual asks of a service: after a 503 or a lost answer, it sends the same request to
/// any server, until the timeout. A 429 is not retried, because shed load is what a load test must show.
final class FHIRClient: Sendable {
  struct Failure: Error, CustomStringConvertible {
    /// It is nil if no answer came.
    var status: Int?
    /// The name under which the report counts it.
    var reason: String
    var detail: String = ""
    /// Whether any attempt may have had its effect.
    var mayBeApplied: Bool = false

    /// A reverse proxy answers 502 or 504 for a server that is gone.
    var isRetried: Bool { [nil, 502, 503, 504].contains(status) }
    var description: String { "a FHIR request failed: \(reason)" + (detail.isEmpty ? "" : ": \(detail)") }
  }

  /// A server answers 503 after its own timeout, which is five seconds by default.
  private static let attemptTimeout: Interval = .seconds(6)
  private static let retryPause: Interval = .milliseconds(200)

  let pool: HTTPPool
  private let tokens: [String]
  private let timeout: Interval
  private let retries: Atomic<Int> = Atomic(0)

  init(_ options: RunOptions, _ cluster: QuartetCluster) async throws {
    let local: [ServerURL] = cluster.nodes.compactMap(\.serve).map { ServerURL(address: $0, usesTLS: false) }
    let servers: [ServerURL] = options.fhirServers.isEmpty ? local : options.fhirServers
    guard !servers.isEmpty else { throw UsageError("the cluster file names no FHIR server: give --fhir URL") }
    let ownTokens: [String] = cluster.isOwn && cluster.tls != nil ? [try cluster.createToken()] : []
    tokens = try options.tokenFile.map(Self.readTokens) ?? ownTokens
    timeout = options.operationTimeout

    for server in options.fhirServers { try await Self.probe(server, options, cluster) }
    let tls = try ClientTLS.Context(authority: options.fhirAuthority, own: tokens.isEmpty ? cluster.tls : nil)
    pool = try await HTTPPool(servers: servers, tls: tls, connections: options.connectionCount(of: .quartet))
  }

  private static func readTokens(_ path: String) throws -> [String] {
    // The path is not repeated, because people give the token itself by mistake.
    let text: String
    do {
      text = TypedText.decode(try LocalFiles.contents(of: path, limit: 1 << 20))
    } catch {
      throw Problem("cannot read the file of --token-file: \(SystemText.error(error.code))")
    }
    let lines: [[Substring]] = text.split(whereSeparator: \.isNewline).map { $0.split(whereSeparator: \.isWhitespace) }
    let tokens: [String] = lines.joined().map(String.init)
    guard !tokens.isEmpty, lines.allSatisfy({ $0.count <= 1 }),
      tokens.joined().utf8.allSatisfy({ (0x21...0x7E).contains($0) })
    else { throw Problem("'\(path)' must have one token on each line, and nothing else") }
    return tokens
  }

  /// Checks a URL before any token or call goes there. It shows the cluster's certificate, which the server of another
  /// cluster refuses: the guard against sealing has looked at the cluster file's cluster only.
  private static func probe(_ server: ServerURL, _ options: RunOptions, _ cluster: QuartetCluster) async throws {
    let mismatch: String =
      "Does it serve the cluster of \(options.cluster ?? "the cluster file")? If not, give --cluster FILE"
    if server.usesTLS, cluster.tls == nil { throw Problem("\(server) has TLS, but the cluster has none. \(mismatch)") }
    let tls = try ClientTLS.Context(authority: options.fhirAuthority, own: cluster.tls)
    let pool = try await HTTPPool(servers: [server], tls: tls, connections: 1)
    defer { pool.close() }
    switch await pool.exchange(FHIRRequest(path: "metadata"), until: Clock.now() + attemptTimeout) {
    case .success(let answer):
      guard [200, 401, 403].contains(answer.status) else { throw Problem("\(server): \(failure(of: answer))") }
    case .failure(.lost(let cause)), .failure(.notSent(let cause)):
      throw Problem("\(server) gave no answer: \(cause). \(mismatch)")
    }
  }

  /// Waits until the servers accept every token. They learn of a new one within a second.
  func awaitAdmission(to path: String) async throws {
    let deadline: Moment = Clock.now() + .seconds(5)
    try await Polling.retry(until: deadline, every: .milliseconds(200)) {
      for attempt in 0..<max(1, tokens.count) * pool.serverCount {
        _ = try await send(FHIRRequest(path: path, caller: attempt / pool.serverCount))
      }
    }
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
      [401, 403].contains(answer.status) ? ". --token-file needs the roles call-handling and dispatch" : ""
    return Failure(
      status: answer.status, reason: "\(answer.status) \(details?["coding"]?[0]?["code"]?.string ?? "")",
      detail: (details?["text"]?.string ?? "") + hint, mayBeApplied: answer.status >= 500)
  }
}
