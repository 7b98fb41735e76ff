import QuartetBase
import QuartetHTTP
import QuartetJSON
import QuartetNetwork
import QuartetTestSupport
import Testing

@testable import QuartetGateway

/// Returns all that a server sends until it closes the connection. It waits on a thread of its own, because the server's
/// answers need the few threads that tests run on.
private func exchange(_ address: Address, _ request: [UInt8]) async throws -> String {
  try await onThread { try RawConnection.exchange(address, [RawConnection.Part(bytes: request)]).text }
}

private func exchange(_ address: Address, _ text: String) async throws -> String {
  try await exchange(address, Array(text.utf8))
}

@Suite struct ServerRoundTripTests {
  @Test("Behind a server, pipelined requests are answered in order, with their ids echoed")
  func roundTrip() async throws {
    let gateway = gateway(FakeCluster())
    let server = HTTPServer(address: .loopback(port: 0)) { gateway.handle($0, $1) }
    let address = try server.start()
    defer { server.stop() }
    func post(_ path: String, _ body: String, _ more: String) -> String {
      "POST /keyspaces/england/v3/\(path) HTTP/1.1\r\nHost: a\r\nContent-Length: \(body.utf8.count)\r\n\(more)\r\n\(body)"
    }
    let text = try await exchange(
      address,
      post("kv/range", #"{"key":"Zm9v"}"#, "X-Request-ID: one\r\n") + "GET /livez HTTP/1.1\r\nHost: a\r\n\r\n"
        + "HEAD /metrics HTTP/1.1\r\nHost: a\r\n\r\n"
        + post("kv/nothing", "", "Connection: close\r\n"))
    let answers = text.split(separator: "HTTP/1.1 ").map { String($0) }
    try #require(answers.map { $0.prefix(3) } == ["200", "200", "200", "501"])
    #expect(answers[0].contains("x-request-id: one\r\n"))
    #expect(answers[0].contains(#""keyspace":"england""#))
    #expect(answers[1].hasSuffix("\r\n\r\nok\n"))
    #expect(answers[3].contains(#""outcome":"notApplied"}"#))
  }

  @Test("No header is refused for its encoding")
  func latin1() async throws {
    let gateway = gateway(FakeCluster())
    let server = HTTPServer(address: .loopback(port: 0)) { gateway.handle($0, $1) }
    let address = try server.start()
    defer { server.stop() }
    func answer(_ field: String, _ byte: UInt8) async throws -> String {
      let head = "POST /keyspaces/england/v3/kv/put HTTP/1.1\r\nHost: a\r\nConnection: close\r\n"
      return try await exchange(
        address, Array("\(head)\(field): Si".utf8) + [byte] + Array("n\r\nContent-Length: 14\r\n\r\n{\"key\":\"Zm9v\"}".utf8))
    }
    #expect(try await answer("User-Agent", 0x92).hasPrefix("HTTP/1.1 200"))
    #expect(try await answer("X-Actor", 0xE2).hasPrefix("HTTP/1.1 200"))
    #expect(try await answer("X-Actor", 0x92).hasPrefix("HTTP/1.1 200"))
  }

  @Test("What the server itself refuses has every error's shape, and is notApplied only if each copy meets it")
  func refusals() async throws {
    func refusal(_ text: String, connectionsMax: Int = 1) async throws -> [String?] {
      var limits = HTTPLimits()
      limits.connectionsMax = connectionsMax
      limits.bodyBytesMax = 10
      limits.headerTimeout = .milliseconds(50)
      // It answers nothing.
      let server = HTTPServer(
        address: .loopback(port: 0), limits: limits, refusing: Gateway.response(to:)
      ) { _, _ in }
      let address = try server.start()
      defer { server.stop() }
      let answer = try await exchange(address, text)
      let head = try #require(answer.firstRange(of: "\r\n\r\n"))
      let json = try JSONValue(parsing: Array(answer[head.upperBound...].utf8))
      #expect(json["error"]?.string != nil && json["message"] == json["error"] && json["explanation"]?.string != nil)
      return [String(answer.dropFirst(9).prefix(3)), json["code"]?.number?.text, json["outcome"]?.string]
    }
    let post = "POST / HTTP/1.1\r\nHost: a\r\nContent-Length:"
    #expect(try await refusal("\(post) 11\r\n\r\n") == ["413", "3", "notApplied"])
    #expect(try await refusal("BAD\r\n\r\n") == ["400", "3", "notApplied"])
    #expect(try await refusal("POST / HT") == ["408", "4", "unknown"])
    #expect(try await refusal("\(post) 0\r\n\r\n") == ["500", "13", "unknown"])
    #expect(try await refusal("", connectionsMax: 0) == ["503", "14", "unknown"])
  }
}
