import QuartetBase
import QuartetClient
import QuartetNetwork
import QuartetNode
import QuartetTestSupport
import QuartetTopology
import QuartetWire
import Testing

@testable import QuartetServerSupport

@Suite struct TLSAdmissionTests {
  @Test(
    "A node that has a leader takes no control rows from a node that is no member, and none that lift a revocation",
    .hangLimit)
  func stranger() async throws {
    let directory = try LabFiles.temporaryDirectory()
    defer { try? LabFiles.remove(directory) }
    let pki = try LabCertificates(in: directory)
    let port = try LabCluster.freeBasePort(nodes: 1)
    let settings = """
      name = "wales-1"
      nation = "wales"
      supplier = "A"
      data = "\(directory)/data"
      [listen]
      client = "127.0.0.1:0"
      peer = "0.0.0.0:0"
      http = "127.0.0.1:0"
      [diagnostics]
      log-level = "error"
      [storage]
      reserve = 1MiB
      [[node]]
      name = "wales-2"
      nation = "wales"
      supplier = "B"
      client = "127.0.0.1:\(port)"
      peer = "127.0.0.1:\(port + 1)"
      http = "127.0.0.1:\(port + 2)"
      \(LabCertificates.settings(try pki.issue("a", "node/wales/wales-1")))
      """
    let node = try NodeServer.start(try NodeConfiguration(parsing: settings))
    defer {
      node.stop()
      _ = node.wait()
    }
    let own = ClusterMap.Node(
      name: "wales-1", nation: "wales", supplier: "A", client: "\(node.client)", peer: "127.0.0.1:\(node.peer.port)",
      http: "\(node.http)")
    let genesis = try await ClusterFounder(nodes: [own], tls: pki.person).found()
    let client = try QuartetClient(nodes: [own.client], options: .init(timeout: .hangLimit, tls: pki.person))
    defer { client.close() }
    _ = try await client.keyspace("system").put("led", "yes")

    let hash = try Certificate.all(in: pki.person.certificate)[0].keyHash
    let rows = ControlCopy(revision: Revision(1_000_000), rows: [.init(key: Key("c/revoked/\(hash)"), value: [])])
    func revision() async throws -> Revision? { try await client.status(at: own.client).detail.controlRevision }
    func send(from name: String) async throws {
      var writer = ByteWriter()
      writer.raw(ConnectionPreamble(role: .peer).encoded)
      QuartetWire.Frame.append(PeerFrame.admission(genesis, rows), to: &writer)
      let sender = try pki.issue("b", "node/wales/\(name)")
      let end = try await RawConnection(to: own.peer, as: sender, sending: writer.bytes, hangsUp: true).end()
      #expect(end.node != nil && end.failure.isEmpty)
    }
    try await send(from: "wales-9")
    #expect(try await revision() == .zero)

    _ = try await client.keyspace("system").put(Key("c/revoked/\(Digest.zero)"), "{}")
    let revoked = try await eventually("the row is read") { try await revision().flatMap { $0 > .zero ? $0 : nil } }
    // Advance the revision. If the node accepted the peer's metadata and then reloaded its own, the revision would show
    // it.
    _ = try await client.keyspace("system").put("led", "again")
    try await send(from: "wales-2")
    #expect(try await revision() == revoked)
  }
}
