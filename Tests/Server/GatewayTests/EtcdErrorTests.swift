import QuartetHTTP
import QuartetJSON
import Testing

@testable import QuartetGateway

/// Compares the gateway's errors with a real etcd's gRPC codes and texts. Those come from `api/v3rpc/rpctypes/error.go`
/// and `api/v3rpc/key.go` in github.com/etcd-io/etcd, branches release-3.4 and release-3.6.
@Suite struct EtcdErrorTests {
  /// The two versions of etcd's JSON gateway, which format errors differently.
  enum Generation: CaseIterable {
    /// grpc-gateway 1, up to etcd 3.5.
    case first
    /// grpc-gateway 2, from etcd 3.6 on.
    case second

    func answer(_ code: Int, _ text: String) -> [(String, JSONValue)] {
      switch self {
      case .first: [("error", .string(text)), ("message", .string(text)), ("code", .integer(code))]
      case .second: [("message", .string(text)), ("code", .integer(code))]
      }
    }
  }

  struct Refusal: Sendable {
    var path: String
    var body: String
    var code: Int
    var text: String
    init(_ path: String, _ body: String, _ code: Int, _ text: String) {
      (self.path, self.body, self.code, self.text) = (path, body, code, text)
    }
  }

  private static let put = #"{"request_put":{"key":"Zm9v"}}"#
  private static let many = Array(repeating: #"{"request_range":{"key":"Zm9v"}}"#, count: 129).joined(separator: ",")

  /// Requests that etcd refuses, given a keyspace where `foo` was put at revisions 2 and 3, and which is compacted at
  /// 3.
  static let refusals = [
    Refusal("kv/range", "{}", 3, "etcdserver: key is not provided"),
    Refusal("kv/put", #"{"value":"YQ=="}"#, 3, "etcdserver: key is not provided"),
    Refusal("kv/deleterange", "", 3, "etcdserver: key is not provided"),
    Refusal("kv/txn", #"{"compare":[{"target":"VERSION"}]}"#, 3, "etcdserver: key is not provided"),
    Refusal("kv/put", #"{"key":"YQ==","value":"YQ==","ignore_value":true}"#, 3, "etcdserver: value is provided"),
    Refusal("kv/put", #"{"key":"YQ==","lease":"7","ignore_lease":true}"#, 3, "etcdserver: lease is provided"),
    Refusal("kv/put", #"{"key":"YQ==","ignore_lease":true}"#, 3, "etcdserver: key not found"),
    Refusal("kv/txn", #"{"success":[{}]}"#, 3, "etcdserver: key not found"),
    Refusal("kv/txn", #"{"success":[\#(many)]}"#, 3, "etcdserver: too many operations in txn request"),
    Refusal("kv/txn", #"{"success":[\#(put),\#(put)]}"#, 3, "etcdserver: duplicate key given in txn request"),
    Refusal(
      "kv/range", #"{"key":"Zm9v","revision":"2"}"#, 11, "etcdserver: mvcc: required revision has been compacted"),
    Refusal(
      "kv/range", #"{"key":"Zm9v","revision":"99"}"#, 11, "etcdserver: mvcc: required revision is a future revision"),
    Refusal("kv/compaction", #"{"revision":"3"}"#, 11, "etcdserver: mvcc: required revision has been compacted"),
    Refusal("kv/compaction", "{}", 11, "etcdserver: mvcc: required revision has been compacted"),
    Refusal("kv/compaction", #"{"revision":"-1"}"#, 11, "etcdserver: mvcc: required revision has been compacted"),
    Refusal("kv/compaction", #"{"revision":"99"}"#, 11, "etcdserver: mvcc: required revision is a future revision"),
  ]

  @Test(
    "A refusal has what either generation of etcd answers, and Quartet's explanation beside it", arguments: refusals)
  func texts(refusal: Refusal) async {
    let cluster = FakeCluster()
    for value in ["1", "2"] { cluster.put("foo", value) }
    let gateway = gateway(cluster)
    #expect(await gateway.post("kv/compaction", #"{"revision":"3"}"#).code == 200)
    let answer = await gateway.post(refusal.path, refusal.body)
    #expect(answer.code == 400)
    for generation in Generation.allCases {
      for (name, value) in generation.answer(refusal.code, refusal.text) {
        #expect(answer.json[name] == value, "\(name) of \(generation)")
      }
    }
    #expect(answer.json["explanation"]?.string?.isEmpty == false)
  }

  @Test("A sort that etcd 3.6 does not know is refused in its words")
  func sort() async {
    let answer = await gateway(FakeCluster()).post("kv/range", #"{"key":"Zm9v","sort_order":9}"#)
    #expect(answer.json["message"]?.string == "etcdserver: invalid sort option")
    #expect(answer.json["explanation"]?.string?.contains("ASCEND") == true)
  }

  @Test("The version is what etcd's clients take the API's path from; without a keyspace that path says what to ask")
  func version() async throws {
    let gateway = gateway(FakeCluster())
    let version = await gateway.get("/version")
    #expect(version.headers["content-type"] == "application/json")
    let parts = try #require(version.json["etcdserver"]?.string).split(separator: ".").map { Int($0) ?? -1 }
    #expect(parts.count == 3 && parts[0] == 3 && parts[1] >= 4, "from 3.4 on the path is /v3")
    #expect(version.json["etcdcluster"]?.string != nil)
    let lost = await gateway.answer(to: HTTPRequest(method: .post, path: "/v3/kv/range"))
    #expect(lost.code == 404 && lost.json["explanation"]?.string?.contains("/keyspaces/england/v3") == true)
    #expect(await gateway.get("/").text.contains("/keyspaces/{keyspace}/v3 in place of /v3"))
  }
}
