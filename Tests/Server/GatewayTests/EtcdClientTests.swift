import QuartetBase
import QuartetHTTP
import QuartetJSON
import QuartetModel
import Testing

@testable import QuartetGateway

@Suite("What etcd's clients expect")
struct EtcdClientTests {
  private func post(_ path: String, _ body: String, to gateway: Gateway) async -> HTTPResponse {
    await gateway.answer(to: HTTPRequest(method: .post, path: path, body: Array(body.utf8)))
  }

  private func grant(at gateway: Gateway) async throws -> String {
    try #require(await gateway.post("lease/grant", #"{"TTL":60}"#).json["ID"]?.string)
  }

  @Test("A plain /v3 serves the keyspace of the setting, and without the setting it names that")
  func plainPath() async {
    let cluster = FakeCluster()
    let body = #"{"key":"YQ==","value":"MQ=="}"#
    let refused = await post("/v3/kv/put", body, to: gateway(cluster))
    #expect(refused.code == 404 && refused.text.contains("etcd-keyspace"))

    let gateway = Gateway(
      stores: cluster, node: FakeCluster.nodeName, limits: GatewayLimits(), status: { $0(.well, true) },
      etcdKeyspace: "england")
    #expect(await post("/v3/kv/put", body, to: gateway).code == 200)
    #expect(await gateway.post("kv/range", #"{"key":"YQ=="}"#).json["kvs"]?[0]?["value"] == "MQ==")
    #expect(await post("/v3/auth/enable", "", to: gateway).code == 501)
    #expect(await post("/v3", "", to: gateway).code == 404)
    #expect(await post("/keyspaces/mars/v3/kv/put", body, to: gateway).code == 404)
  }

  @Test("The member list has each node's URL, under the id that headers give it")
  func members() async {
    let gateway = gateway(FakeCluster())
    let list = await gateway.post("cluster/member/list", "{}").json
    let urls = list["members"]?.array?.map { $0["clientURLs"]?[0]?.string }
    #expect(urls == ["http://127.0.0.1:7402", "http://[::1]:7412"])
    let header = await gateway.post("kv/range", #"{"key":"YQ=="}"#).json["header"]
    #expect(list["members"]?[0]?["ID"] == header?["member_id"])
    #expect(list["header"]?["cluster_id"] == header?["cluster_id"])
    #expect(await gateway.post("cluster/member/list", #"{"linearizable":true}"#).code == 501)
    #expect(await post("/keyspaces/mars/v3/cluster/member/list", "", to: gateway).code == 404)
  }

  @Test("Each keepalive of a body gets a line, and a put takes only one message")
  func severalMessages() async throws {
    let cluster = FakeCluster()
    let gateway = gateway(cluster)
    let id = try await grant(at: gateway)
    let answer = await gateway.post("lease/keepalive", #"{"ID":"\#(id)"} {"ID":"999"}"#)
    let results = try answer.text.split(separator: "\n").map { try JSONValue(parsing: String($0))["result"] }
    #expect(results.map { $0?["ID"]?.string } == [id, "999"])
    #expect(results.map { $0?["TTL"]?.string } == ["60", nil])

    let calls = cluster.calls.count
    let puts = await gateway.post("kv/put", #"{"key":"YQ=="}{"key":"Yg=="}"#)
    #expect(puts.code == 400 && puts.text.contains("the body has 2 messages"))
    #expect(cluster.calls.count == calls)
  }

  @Test("A key too many for a lease is refused with the lease's limit, and nothing else is blamed on the lease")
  func fullLease() async throws {
    let cluster = FakeCluster()
    let gateway = gateway(cluster)
    let id = try await grant(at: gateway)
    func put(_ number: Int) async -> HTTPResponse {
      await gateway.post("kv/put", #"{"key":"\#(base64("k\(number)"))","lease":"\#(id)"}"#)
    }
    for number in 1...LeaseState.keysMax { try #require(await put(number).code == 200) }
    let refused = await put(0)
    #expect(refused.code == 400 && refused.json["outcome"] == "notApplied")
    #expect(refused.json["message"]?.string?.hasPrefix("a lease holds at most 128 keys") == true)

    cluster.failNext([.refused(.resultTooLarge)])
    #expect(await put(1).json["message"]?.string == EtcdText.tooLarge)
  }
}
