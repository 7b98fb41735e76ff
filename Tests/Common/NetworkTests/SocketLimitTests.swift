import QuartetBase
import QuartetNetwork
import QuartetTestSupport
import Testing

@Suite struct SocketLimitTests {
  @Test("Closing connections count towards a listener's limit, and give way to new ones")
  func closingConnections() throws {
    let script = try Script()
    let (listener, address) = try script.reactor.listen(on: .loopback(port: 0), options: .roomy)
    script.reactor.limit(listener, toSockets: 4)
    // These peers never close their side, so each connection lingers.
    let peers = try (0..<40).map { _ in try PlainSocket(port: address.port, until: Clock.now() + .hangLimit) }
    var most = 0
    script.onAccepted = { [unowned script] connection in
      most = max(most, script.reactor.connectionCount)
      script.reactor.close(connection, afterFlush: true)
      if script.accepted.count == peers.count { script.reactor.stop() }
    }
    script.run()
    #expect(most == 4)
  }
}
