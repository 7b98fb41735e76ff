import QuartetBase
import Testing

@testable import QuartetNetwork

@Suite struct TLSReactorTests {
  private let script: Script
  private let authority: TestAuthority
  private let server: TLSOptions
  private let client: TLSOptions
  private let address: Address
  private var reactor: Reactor { script.reactor }

  init() throws {
    script = try Script()
    script.reactor.handshakeTimeout = .seconds(60)
    authority = try TestAuthority()
    server = try authority.node()
    client = try authority.options()
    address = try script.reactor.listen(on: .loopback(port: 0), options: .roomy, tls: server).1
  }

  private func run(untilClosed count: Int) {
    script.onClosed = { _, _ in if script.closed.count == count { reactor.stop() } }
    script.run()
    #expect(reactor.bufferedOutput == 0)
  }

  @Test("What is sent before the handshake is echoed without a further packet, and both sides are known")
  func echo() {
    let message = (0..<5_000).map { UInt8(truncatingIfNeeded: $0) }
    let clients = Set((0..<100).map { _ in reactor.connect(to: address, options: .roomy, tls: client) })
    for id in clients { reactor.send(id, message) }
    var echoed = 0
    script.onReceived = { id, bytes in
      #expect(reactor.identity(of: id)?.name.kind == (clients.contains(id) ? .node : .service))
      guard clients.contains(id) else { return reactor.send(id, bytes.take(bytes.count)) }
      guard bytes.count >= message.count else { return }
      if bytes.take(bytes.count) == message { echoed += 1 }
      reactor.close(id)
    }
    run(untilClosed: 200)
    #expect(echoed == 100)
    #expect(script.failures.isEmpty)
  }

  @Test("A reader that pauses gets megabytes whole, and then the end")
  func large() {
    let block = (0..<1_021).map { UInt8(truncatingIfNeeded: $0) }
    var message: [UInt8] = []
    for _ in 0..<20_000 { message += block }
    let reader = reactor.connect(to: address, options: .roomy, tls: client)
    script.onAccepted = { reactor.send($0, message) }
    script.onDrained = { reactor.close($0, afterFlush: true) }
    var received: [UInt8] = []
    script.onReceived = { id, bytes in
      bytes.take(bytes.count, appendingTo: &received)
      reactor.pauseReading(id)
    }
    script.onTurn = { now in
      if script.turns % 5 == 0 { reactor.resumeReading(reader) }
      return now
    }
    run(untilClosed: 2)
    #expect(Digest(of: received) == Digest(of: message))
    #expect(script.closed[reader] == [.ended])
  }

  @Test("A refused client is never shown to the handler, and both ends are told why")
  func refused() throws {
    let expired = try authority.options("service/late", Validity(fromDay: -9, days: -1))
    reactor.send(reactor.connect(to: address, options: .roomy, tls: expired), [1, 2, 3])
    script.onReceived = { _, _ in Issue.record("bytes of a refused connection were shown") }
    run(untilClosed: 2)
    #expect(script.accepted.isEmpty)
    #expect(script.failures.count { $0.contains("expired at") } == 2)
  }

  @Test("A client in plaintext is told that TLS is demanded")
  func plaintext() {
    reactor.send(reactor.connect(to: address, options: .roomy), Array("hello".utf8))
    script.onReceived = { _, _ in }
    run(untilClosed: 2)
    #expect(
      script.failures == [
        "the other side does not speak TLS", "the other side demands TLS, and no certificate is set here",
      ])
  }

  @Test("A handshake that stands still is ended")
  func timeout() {
    reactor.handshakeTimeout = .milliseconds(50)
    reactor.send(reactor.connect(to: address, options: .roomy), [22, 3, 1])
    run(untilClosed: 2)
    #expect(script.failures == ["the handshake was not complete within 50ms"])
  }

  @Test("Silent connections are bounded, and do not keep a client out")
  func crowd() {
    for _ in 0..<Reactor.handshakesMax + 20 { _ = reactor.connect(to: address, options: .roomy) }
    _ = reactor.connect(to: address, options: .roomy, tls: client)
    var most = 0
    script.onTurn = { _ in
      most = max(most, reactor.handshaking.count { $0.dialled == nil })
      return .never
    }
    script.onAccepted = { _ in reactor.stop() }
    script.run()
    #expect(most == Reactor.handshakesMax)
  }

  @Test("Peers go first, then handshakes that are begun, then the newest; closed ones cost nothing")
  func order() {
    var queue = HandshakeQueue<String>()
    for step in ["old", "begun 1", "peer", "new", "begun 2", "gone"] {
      queue.add(step, isUrgent: step == "peer", isBegun: step.hasPrefix("begun"))
    }
    let taken = (0..<6).map { _ in queue.next { $0 == "gone" } }
    #expect(taken == ["peer", "begun 1", "begun 2", "new", "old", nil])
  }

  @Test("A revocation closes that key's connections and no others")
  func revocation() throws {
    let revoked = reactor.connect(to: address, options: .roomy, tls: client)
    let other = reactor.connect(to: address, options: .roomy, tls: try authority.options())
    script.onAccepted = { _ in
      if script.accepted.count == 2 { server.credentials.revoked = [client.credentials.context.chain[0].keyHash] }
    }
    run(untilClosed: 2)
    #expect(script.closed[revoked] == [.ended])
    #expect(script.closed[other] == [.stopped])
    #expect(script.failures == ["the certificate of service booking (supplier a) is revoked"])
  }
}
