import QuartetHTTP
import QuartetJSON
import Testing

@testable import QuartetGateway

@Suite struct UnchangingRunTests {
  private static func delete(_ key: String) -> String { #"{"request_delete_range":{"key":"\#(base64(key))"}}"# }
  private static func range(_ more: String) -> String { #"{"request_range":{"key":"\#(base64("a"))"\#(more)}}"# }
  private static func compare(_ key: String, _ rest: String) -> String { #"{"key":"\#(base64(key))",\#(rest)}"# }

  /// Transactions that change nothing, given the keys `a` (put at revisions 2 and 4) and `b` (put at revision 3).
  static let unchanging = [
    "{}",
    #"{"success":[\#(range(""))]}"#,
    #"{"success":[\#(range(#","range_end":"AA==","limit":"1""#)),\#(range(#","revision":"2""#))]}"#,
    #"{"success":[\#(range(#","range_end":"AA==","count_only":true"#)),\#(delete("c")),\#(range(#","keys_only":true"#))]}"#,
    #"{"compare":[\#(compare("a", #""target":"CREATE","create_revision":"0""#))],"success":[{"request_put":{"key":"YQ=="}}]}"#,
    #"{"compare":[\#(compare("a", #""target":"MOD","result":"LESS","mod_revision":"4""#))],"#
      + #""success":[{"request_put":{"key":"YQ=="}}],"failure":[\#(range(""))]}"#,
    #"{"compare":[\#(compare("a", #""target":"VALUE","value":"\#(base64("3"))""#)),"#
      + #"\#(compare("b", #""result":"GREATER","version":"0""#)),\#(compare("a", #""result":"EQUAL","version":"2""#))],"#
      + #""success":[\#(range(""))],"failure":[{"request_put":{"key":"YQ=="}}]}"#,
    #"{"compare":[\#(compare("c", #""target":"VALUE","result":"NOT_EQUAL","value":"""#))],"#
      + #""success":[{"request_put":{"key":"YQ=="}}],"failure":[\#(delete("c"))]}"#,
  ]

  private func filled() -> FakeCluster {
    let cluster = FakeCluster()
    for (key, value) in [("a", "1"), ("b", "2"), ("a", "3")] { cluster.put(key, value) }
    return cluster
  }

  /// Returns the response's JSON without its `header` fields, which depend on the node and revision.
  private func content(_ response: HTTPResponse) -> JSONValue {
    var json = response.json
    json.setMember("header", to: nil)
    guard let responses = json["responses"]?.array else { return json }
    json.setMember(
      "responses",
      to: .array(
        responses.map { response in
          .object(
            (response.members ?? []).map { member in
              var value = member.value
              value.setMember("header", to: nil)
              return JSONMember(member.name, value)
            })
        }))
    return json
  }

  @Test(
    "A transaction that changes nothing is answered as the store would, and the revision stays", arguments: unchanging)
  func transactions(body: String) async {
    let cluster = filled()
    let gateway = gateway(cluster)
    let answer = await gateway.post("kv/txn", body)
    #expect(answer.json["header"]?["revision"]?.string == "4")
    #expect(!cluster.calls.contains { $0.kind == .write })
    // With a request id, the transaction must go through the Raft log, and so gets a new revision.
    let logged = await gateway.post("kv/txn", body, ["X-Request-ID": "a"])
    #expect(logged.json["header"]?["revision"]?.string == "5")
    #expect(content(answer) == content(logged))
    #expect(answer.code == 200)
  }

  @Test("A delete of nothing leaves the revision; a delete of something, a put and a branch that writes move it")
  func moves() async {
    let gateway = gateway(filled())
    func revision(_ path: String, _ body: String) async -> String? {
      await gateway.post(path, body).json["header"]?["revision"]?.string
    }
    #expect(await revision("kv/deleterange", #"{"key":"Yw=="}"#) == "4")
    #expect(await revision("kv/put", #"{"key":"YQ==","ignore_lease":true}"#) == "5")
    #expect(await revision("kv/deleterange", #"{"key":"YQ==","range_end":"Zw==","prev_kv":true}"#) == "6")
    #expect(await revision("kv/deleterange", #"{"key":"YQ==","range_end":"Zw=="}"#) == "6")
    #expect(await revision("kv/txn", Self.unchanging[4]) == "7")
    #expect(await revision("kv/range", #"{"key":"YQ=="}"#) == "7")
  }

  @Test("The state at the revision that an answer tells can be read, and has the write that was answered")
  func readable() async {
    let gateway = gateway(filled())
    for (path, body) in [
      ("kv/put", #"{"key":"Yw==","value":"Yw=="}"#), ("kv/txn", Self.unchanging[1]),
      ("kv/deleterange", #"{"key":"ZA=="}"#),
    ] {
      let revision = await gateway.post(path, body).json["header"]?["revision"]?.string ?? ""
      let read = await gateway.post("kv/range", #"{"key":"Yw==","revision":"\#(revision)"}"#)
      #expect(read.json["kvs"]?[0]?["value"]?.string == "Yw==", "after \(path)")
    }
  }
}
