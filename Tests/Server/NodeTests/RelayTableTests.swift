import QuartetBase
import QuartetClient
import QuartetTestSupport
import QuartetTesting
import QuartetWire
import Testing

@testable import QuartetNetwork
@testable import QuartetNode

@Suite struct RelayTableTests {
  @Test("Relays have a limit, of which a node gets half and a service a quarter")
  func limits() throws {
    var table = RelayTable()
    let ids = (0..<6).map { ConnectionID(slot: $0) }
    let holders = try ["service/x", "service/x", "node/n", "node/n", "service/y", "service/z"].map {
      try #require(Principal("a/\($0)"))
    }
    let admitted = zip(ids, holders).map { table.admit($0, of: $1, maxConnections: 32) }
    #expect(admitted == [true, false, true, true, true, false])
    table.closed(ids[0])
    let isAdmittedNow = table.admit(ids[5], of: holders[5], maxConnections: 32)
    #expect(isAdmittedNow)
  }

  @Test("Status reports a relay only if it has carried more than a greeting", .hangLimit, arguments: [false, true])
  func warning(isUsed: Bool) async throws {
    let node = try await Quartet.ephemeral()
    defer { node.stop() }
    var bytes = ByteWriter()
    bytes.raw(ConnectionPreamble(role: .tunnel).encoded + ConnectionPreamble(role: .client).encoded)
    let hello = ClientHello(versions: Versions.protocolRange, name: "relayed")
    QuartetWire.Frame.append(ClientRequest(number: 1, body: .hello(hello)), to: &bytes)
    if isUsed { QuartetWire.Frame.append(ClientRequest(number: 2, body: .cluster), to: &bytes) }
    let peer = try #require(try await node.client.cluster().nodes.first).peer
    let tunnel = try RawConnection(to: peer, as: nil, sending: bytes.bytes)
    while !tunnel.record.text.contains(isUsed ? peer : "ephemeral") { try await Task.sleep(for: .milliseconds(10)) }
    let warnings = try await node.client.status(of: "ephemeral").detail.warnings
    #expect(warnings.contains { $0.contains("only through relays") } == isUsed)
  }
}
