import QuartetBase
import QuartetHTTP
import QuartetJSON
import QuartetNetwork
import Synchronization
import Testing

@testable import QuartetGateway

@Suite("What the gateway does with odd requests")
struct GuardTests {
  @Test(
    "A request from a foreign web page is refused, also if its name leads to this machine",
    arguments: [
      ("127.0.0.1:7402", "https://pages.example", 403), ("127.0.0.1:7402", "null", 403), ("127.0.0.1:7402", "", 403),
      ("localhost:7402", "http://localhost:3000", 403), ("pages.example:7402", "http://pages.example:7402", 403),
      ("127.pages.example:7402", "http://127.pages.example:7402", 403),
      ("127.0.0.1:7402", "http://127.0.0.1:7402", 200), ("LocalHost:7402", "http://localhost:7402", 200),
      ("127.0.0.1:7402", nil, 200), ("proxy.example", nil, 200),
    ] as [(String, String?, Int)])
  func origin(host: String, origin: String?, code: Int) async throws {
    var request = HTTPRequest(
      method: .post, path: "/keyspaces/england/v3/kv/put", headers: ["host": host],
      body: Array(#"{"key":"Zm9v"}"#.utf8))
    if let origin { request.headers.append("origin", origin) }
    request.local = .loopback(port: 7_402)
    let cluster = FakeCluster()
    let answer = await gateway(cluster).answer(to: request)
    #expect(answer.code == code)
    #expect(cluster.calls.isEmpty == (code == 403))
    #expect((answer.json["reason"] == "foreignOrigin") == (code == 403))
  }

  @Test("A body is read no further than its limit of values, and the largest transaction fits")
  func values() async {
    let gateway = gateway(FakeCluster())
    // The array is unterminated, so a parser that did not stop at the limit would report a syntax error instead.
    let answer = await gateway.post("kv/put", #"{"key":["# + String(repeating: "0,", count: 20_000))
    #expect(answer.code == 400)
    #expect(answer.json["explanation"]?.string?.contains("more than 10000 values") == true)

    let range =
      #"{"request_range":{"key":"YQ==","range_end":"Yg==","limit":1,"revision":0,"sort_order":0,"sort_target":0,"#
      + #""serializable":false,"keys_only":false,"count_only":false,"min_mod_revision":0,"max_mod_revision":0,"#
      + #""min_create_revision":0,"max_create_revision":0},"request_put":null,"request_delete_range":null}"#
    let compare = #"{"result":0,"target":0,"key":"YQ==","version":0,"range_end":""}"#
    let (ranges, compares) = (Self.longestList(of: range), Self.longestList(of: compare))
    #expect(
      await gateway.post("kv/txn", #"{"compare":\#(compares),"success":\#(ranges),"failure":\#(ranges)}"#).code == 200)
  }

  private static func longestList(of element: String) -> String {
    "[\([String](repeating: element, count: Limits.transactionOperationsMax).joined(separator: ","))]"
  }

  @Test("Health is answered without a task, so busy threads do not delay it", arguments: ["/livez", "/readyz"])
  func health(path: String) {
    let code = Mutex<Int?>(nil)
    gateway(FakeCluster()).handle(HTTPRequest(method: .get, path: path)) { answer in code.withLock { $0 = answer.code }
    }
    #expect(code.withLock { $0 } == 200)
  }

  @Test("A stale answer says so if it may be older than its age")
  func leastAge() async {
    let gateway = gateway(FakeCluster())
    let body = #"{"key":"Zm9v","serializable":true}"#
    #expect(await gateway.post("kv/range", body).json["header"]?["age_is_least"] == nil)
    // The fake cluster acts as if it had no leader when a read accepts data more than a minute old.
    #expect(await gateway.post("kv/range", body, ["X-Max-Age-Ms": "90000"]).json["header"]?["age_is_least"] == true)
  }

  @Test("An empty or reversed range within a transaction has no keys", arguments: ["Yg==", "YQ=="], [true, false])
  func emptyRange(end: String, writes: Bool) async {
    let gateway = gateway(FakeCluster())
    _ = await gateway.post("kv/put", #"{"key":"Yg=="}"#)
    let range = #"{"request_range":{"key":"Yg==","range_end":"\#(end)"}}"#
    let put = writes ? #",{"request_put":{"key":"Yw=="}}"# : ""
    let answer = await gateway.post("kv/txn", #"{"success":[\#(range)\#(put)],"failure":[\#(range)]}"#)
    #expect(answer.code == 200)
    #expect(answer.json["responses"]?[0]?["response_range"]?.members?.map(\.name) == ["header"])
  }
}
