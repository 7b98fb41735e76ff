import QuartetBase
import QuartetClientCore
import QuartetWire
import Testing

@Suite("An address that leads to another node")
struct OtherNodeTests {
  private func node(_ name: String, supplier: String = "a") -> ClusterMap.Node {
    ClusterMap.Node(name: name, nation: "wales", supplier: supplier, client: "address-2", peer: "", http: "")
  }

  /// Asks at the address of node-2, whose connection shows `certificate`.
  private func ask(_ expected: ClusterMap.Node, certificate: String?) -> FakeCluster {
    let cluster = FakeCluster(seed: 1)
    cluster.servers[2].certificate = certificate.flatMap { Principal($0) }
    cluster.call(1, .ask(.cluster, of: .address(expected.client, expecting: expected)), timeout: .seconds(1))
    cluster.run(for: .seconds(2))
    return cluster
  }

  @Test("The node that was asked answers", arguments: [nil, "a/node/node-2"])
  func sameNode(certificate: String?) {
    #expect(ask(node("node-2", supplier: "A"), certificate: certificate).reply(1)?.header.node == "node-2")
  }

  @Test("Another node is named, and does not get the request", arguments: [nil, "a/node/node-2"])
  func otherName(certificate: String?) {
    let failure = ask(node("node-7"), certificate: certificate).failure(1)
    #expect(failure?.message == "the node at address-2 is 'node-2', not 'node-7'")
    #expect(failure?.isOtherNode == true && failure?.outcome == .notApplied)
  }

  @Test("Another supplier's certificate for the same name is a mismatch")
  func otherSupplier() {
    #expect(ask(node("node-2"), certificate: "b/node/node-2").failure(1)?.isOtherNode == true)
  }

  @Test(
    "A node is not believed if its certificate has another name", arguments: ["a/node/node-1", "a/service/node-2"])
  func otherCertificate(certificate: String) {
    let failure = ask(node("node-2"), certificate: certificate).failure(1)
    #expect(failure?.message.contains("calls itself 'node-2', but has the certificate of \(certificate)") == true)
  }
}
