import QuartetBase
import QuartetHTTP
import QuartetJSON
import QuartetNetwork
import Testing

@testable import QuartetGateway

@Suite struct PlaintextTests {
  private func request(_ method: HTTPMethod, _ path: String, at local: String?) throws -> HTTPRequest {
    var request = HTTPRequest(method: method, path: path, body: Array(#"{"key":"Zm9v"}"#.utf8))
    request.local = try local.map { try Address(host: $0, port: 7_402) }
    return request
  }

  @Test(
    "What comes in on another address than loopback gets health and metrics alone, and the reason",
    arguments: ["192.0.2.1", "2001:db8::1", "::ffff:192.0.2.1", "0.0.0.0"])
  func elsewhere(_ local: String) async throws {
    let cluster = FakeCluster()
    let gateway = gateway(cluster)
    for path in ["/livez", "/readyz", "/metrics"] {
      #expect(await gateway.answer(to: try request(.get, path, at: local)).code == 200, "\(path)")
    }
    let paths = ["put", "range", "deleterange", "txn", "compaction"].map { "/keyspaces/england/v3/kv/\($0)" }
    let others = ["maintenance/status", "watch"].map { "/keyspaces/england/v3/\($0)" }
    for path in paths + others + ["/nothing", "/", "/version", "/v3/kv/put"] {
      for method in [HTTPMethod.get, .post] {
        let answer = await gateway.answer(to: try request(method, path, at: local))
        #expect(answer.code == 403, "\(path)")
        #expect(answer.json["reason"]?.string == "plaintext")
        #expect(answer.json["explanation"]?.string?.contains("without TLS") == true)
      }
    }
    #expect(await gateway.answer(to: try request(.get, "/keyspaces", at: local)).code == 403)
    #expect(cluster.calls.isEmpty)
  }

  @Test("On loopback everything is served", arguments: ["127.0.0.1", "127.3.2.1", "::1", "::ffff:127.0.0.1"])
  func loopback(_ local: String) async throws {
    let range = try request(.post, "/keyspaces/england/v3/kv/range", at: local)
    let answer = await gateway(FakeCluster()).answer(to: range)
    #expect(answer.code == 200)
  }
}
