import Glibc
import QuartetBase
import QuartetBenchmarking
import QuartetJSON
import QuartetNetwork

/// A blocking client of etcd's JSON API. It sends a request to one node after the other until one succeeds.
///
/// Requests are hedged: a new attempt starts every `retryInterval`, and earlier attempts stay open. Cancelling them
/// early would make a slow cluster look dead. Waiting for each to time out would measure the timeout instead of the
/// cluster.
final class RetryingHTTPClient {
  static let retryInterval = Interval.milliseconds(100)
  static let attemptTimeout = Interval.seconds(5)

  struct NodeResponse {
    let node: FaultTopology.Node
    let body: JSONValue
  }

  private struct PendingAttempt {
    let connection: HTTPSConnection
    let deadline: Moment
  }

  private let context: ClientTLS.Context
  private let basePath: String
  private let reusesConnections: Bool
  private var idle: [FaultTopology.Node: HTTPSConnection] = [:]

  init(_ files: TLSFiles, basePath: String, reusesConnections: Bool = true) throws {
    context = try ClientTLS.Context(authority: files.root, own: files)
    self.basePath = basePath
    self.reusesConnections = reusesConnections
  }

  /// Returns the first answer with status 200. At the deadline it throws the last failure.
  @discardableResult
  func post(
    _ path: String, _ body: JSONValue, requestID: String? = nil, to nodes: [FaultTopology.Node], until deadline: Moment
  ) throws -> NodeResponse {
    var attempts: [PendingAttempt] = []
    var attemptCount = 0
    var nextAttempt = Clock.now()
    var failure: any Error = Problem("no answer to \(path) from \(nodes.map(\.name).joined(separator: ", "))")
    while Clock.now() < deadline {
      if Clock.now() >= nextAttempt {
        let node = nodes[attemptCount % nodes.count]
        let connection = try idle.removeValue(forKey: node) ?? HTTPSConnection(to: node, context)
        connection.begin(request(path, body, id: requestID, to: node))
        attempts.append(PendingAttempt(connection: connection, deadline: Clock.now() + Self.attemptTimeout))
        attemptCount += 1
        nextAttempt = Clock.now() + Self.retryInterval
      }
      var unanswered: [PendingAttempt] = []
      for attempt in attempts where Clock.now() < attempt.deadline {
        do {
          if let success = try advance(attempt.connection) { return success }
          unanswered.append(attempt)
        } catch {
          failure = error
        }
      }
      attempts = unanswered
      wait(for: attempts, until: min(nextAttempt, deadline))
    }
    throw failure
  }

  private func advance(_ connection: HTTPSConnection) throws -> NodeResponse? {
    guard let answer = try connection.advance() else { return nil }
    guard answer.status == 200 else {
      let text = String(decoding: answer.body, as: UTF8.self)
      throw Problem("\(connection.node.name) answered \(answer.status): \(text)")
    }
    if reusesConnections, answer.keepsAlive { idle[connection.node] = connection }
    return NodeResponse(node: connection.node, body: try JSONValue(parsing: answer.body))
  }

  private func wait(for attempts: [PendingAttempt], until deadline: Moment) {
    var interests = attempts.map(\.connection.interest)
    let milliseconds = max(1, (deadline - Clock.now()).milliseconds)
    poll(&interests, nfds_t(interests.count), Int32(milliseconds))
  }

  private func request(_ path: String, _ body: JSONValue, id: String?, to node: FaultTopology.Node) -> [UInt8] {
    let content = body.serialized(.compact)
    var head = "POST \(basePath)/\(path) HTTP/1.1\r\nHost: \(node.httpAddress)\r\n"
    head += "Content-Type: application/json\r\nContent-Length: \(content.count)\r\n"
    if let id { head += "X-Request-ID: \(id)\r\n" }
    return Array("\(head)\r\n".utf8) + content
  }
}
