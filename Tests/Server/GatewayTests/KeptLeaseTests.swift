import QuartetBase
import QuartetClient
import QuartetHTTP
import QuartetModel
import QuartetTesting
import QuartetWire
import Testing

@testable import QuartetGateway

@Suite struct KeptLeaseTests {
  private struct OneKeyspace: Stores {
    let keyspace = MemoryKeyspace("england")
    func store(_ name: String) -> any KeyValueStore { keyspace }
    func cluster(timeout: Interval) async throws(QuartetError) -> ClusterMap {
      throw QuartetError(code: .unavailable, outcome: .notApplied, message: "there is no cluster")
    }
  }

  @Test("ignore_lease keeps a lease that the key gets between the gateway's read and its write")
  func race() async throws {
    let stores = OneKeyspace()
    let keyspace = stores.keyspace
    try await keyspace.put("a", "old")
    let lease = try await keyspace.grantLease(.seconds(60)).id
    keyspace.intercept { call in
      guard case .write = call else { return .normal }
      keyspace.intercept(nil)
      await #expect(throws: Never.self) { try await keyspace.put("a", "leased", lease: lease) }
      return .normal
    }
    let gateway = Gateway(stores: stores, node: FakeCluster.nodeName, limits: GatewayLimits()) { $0(.well, true) }
    let body = #"{"key":"\#(base64("a"))","value":"\#(base64("new"))","ignore_lease":true}"#
    #expect(await gateway.post("kv/put", body).code == 200)
    let row = try await keyspace.get("a").value
    #expect(row?.value == "new" && row?.lease == lease)
  }
}
