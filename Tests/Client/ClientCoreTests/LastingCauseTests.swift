import QuartetBase
import QuartetClientCore
import QuartetWire
import Testing

@Suite("A call that runs out of time names a cause that waiting does not mend")
struct LastingCauseTests {
  private let cluster: FakeCluster = FakeCluster(seed: 1) { configuration in
    configuration.addresses = ["address-0", "address-1", "address-2"]
  }

  init() {
    cluster.elect(0)
    cluster.put(1)
    cluster.run(for: .seconds(2))
  }

  @Test("One node refuses the certificate, while older connections to the others stay open")
  func rollingRestart() throws {
    for server in cluster.servers.indices { cluster.hang(server) }
    cluster.servers[0].isFirewalled = true
    var effects: [ClientEffect] = []
    let link = try #require(cluster.links(of: 0).first)
    cluster.machine.refused(link, reason: "it expired", at: cluster.now, into: &effects)
    cluster.get(2, of: 1, timeout: .milliseconds(300))
    cluster.run(for: .seconds(1))
    #expect(cluster.failure(2)?.message.hasSuffix("no connection to address-0: it expired") == true)
  }
}
