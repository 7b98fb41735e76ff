import QuartetBase
import QuartetClient
import QuartetNetwork
import QuartetNode
import QuartetTopology
import QuartetWire
import Testing

@Suite struct TLSAdmissionTests {
  @Test("A node that has a leader takes no control rows from a node that is no member", .timeLimit(.minutes(2)))
  func stranger() async throws {
    let directory = try LabFiles.temporaryDirectory()
    defer { try? LabFiles.remove(directory) }
    let pki = try LabCertificates(in: directory)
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
    let client = try QuartetClient(nodes: [own.client], options: .init(timeout: .seconds(60), tls: pki.person))
    defer { client.close() }
    _ = try await client.keyspace("system").put("led", "yes")

    let hash = try Certificate.all(in: pki.person.certificate)[0].keyHash
    let rows = ControlCopy(revision: Revision(1_000_000), rows: [.init(key: Key("c/revoked/\(hash)"), value: [])])
    var writer = ByteWriter()
    writer.raw(ConnectionPreamble(role: .peer).encoded)
    QuartetWire.Frame.append(PeerFrame.admission(genesis, rows), to: &writer)
    let stranger = try pki.issue("b", "node/wales/wales-9")
    let end = try await RawConnection(to: own.peer, as: stranger, sending: writer.bytes, hangsUp: true).end()
    #expect(end.node != nil && end.failure.isEmpty)
    #expect(try await client.status(at: own.client).detail?.controlRevision == .zero)
  }
}
