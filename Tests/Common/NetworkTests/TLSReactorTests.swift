import Glibc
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
        "the other side does not speak TLS",
        "the other side requires TLS, but no certificate is configured here: see 'quartet help tls'",
      ])
  }

  @Test("A handshake that stands still is ended")
  func timeout() {
    reactor.handshakeTimeout = .milliseconds(50)
    reactor.send(reactor.connect(to: address, options: .roomy), [22, 3, 1])
    run(untilClosed: 2)
    #expect(script.failures == ["the handshake did not complete within 200ms"])
  }

  @Test("A handshake outlasts its timeout in this side's queue. The listener is stuck meanwhile, and then busy")
  func queued() throws {
    let gate = BlockingQueue<Void>()
    defer { gate.close() }
    var blocking = server
    blocking.objection = { _ in gate.takeFirst().flatMap { nil } }
    let (listener, address) = try reactor.listen(on: .loopback(port: 0), options: .roomy, tls: blocking)
    _ = reactor.connect(to: address, options: .roomy, tls: client)
    script.onTurn = { now in
      let queued = reactor.handshaking.first?.tls
      if reactor.handshaking.count == 1, queued?.isAway == true, queued?.listener != nil {
        reactor.handshakeTimeout = .milliseconds(1)
      }
      if reactor.areHandshakesStuck, !reactor.isBusy(listener) { gate.close() }
      return now + .milliseconds(50)
    }
    var isBusy = false
    script.onAccepted = { _ in
      isBusy = reactor.isBusy(listener) && !reactor.areHandshakesStuck
      reactor.stop()
    }
    script.run()
    #expect(isBusy && script.failures.isEmpty)
  }

  @Test("A short wait makes a listener busy only if many clients wait", arguments: [1, 40])
  func fewHandshakes(count: Int) throws {
    let (listener, address) = try reactor.listen(on: .loopback(port: 0), options: .roomy, tls: server)
    for _ in 0..<count { _ = reactor.connect(to: address, options: .roomy) }
    var isBusy: Bool?
    script.onTurn = { now in
      guard reactor.handshaking.count == count, let link = reactor.handshaking.first?.tls else { return .never }
      link.handedOver = now - .milliseconds(200)
      reactor.noteStep(of: link, completes: false)
      isBusy = reactor.isBusy(listener)
      reactor.stop()
      return .never
    }
    script.run()
    #expect(isBusy == (count > 1))
  }

  @Test("Clients in a long queue get one byte ahead, and their handshakes still complete")
  func firstByte() throws {
    let gate = BlockingQueue<Void>()
    defer { gate.close() }
    let blocked = Mailbox<Bool>(waking: reactor.waker)
    var blocking = server
    blocking.objection = { _ in
      blocked.put(true)
      return gate.takeFirst().flatMap { nil }
    }
    let address = try reactor.listen(on: .loopback(port: 0), options: .roomy, tls: blocking).1
    _ = reactor.connect(to: address, options: .roomy, tls: client)
    // These clients run on the reactor, because the handshake thread is blocked.
    var sessions: [ConnectionID: TLSSession] = [:]
    func advance(_ id: ConnectionID) {
      var output: [UInt8] = []
      #expect(throws: Never.self) { try sessions[id]?.handshake() }
      sessions[id]?.takeOutput(into: &output)
      reactor.send(id, output)
    }
    script.onTurn = { _ in
      guard sessions.isEmpty, !blocked.takeAll().isEmpty else { return .never }
      for _ in 0..<12 { sessions[reactor.connect(to: address, options: .roomy)] = TLSSession(client, isServer: false) }
      sessions.keys.forEach(advance)
      return .never
    }
    var first: [UInt8]?
    script.onReceived = { id, bytes in
      let received = bytes.take(bytes.count)
      first = first ?? received
      gate.close()
      received.withUnsafeBytes { sessions[id]?.receive($0) }
      advance(id)
    }
    script.onAccepted = { _ in if script.accepted.count == 13 { reactor.stop() } }
    script.run()
    #expect(first == [22] && script.accepted.count == 13 && reactor.bufferedOutput == 0)
  }

  @Test("Both ends find a vanished machine by TCP keep-alive within a minute")
  func keepAlive() {
    let dialled = reactor.connect(to: address, options: .roomy, tls: client)
    func option(_ id: ConnectionID, _ level: Int, _ name: Int32) -> Int32 {
      var (value, length) = (Int32(0), socklen_t(4))
      getsockopt(reactor.find(id)?.descriptor ?? -1, Int32(level), name, &value, &length)
      return value
    }
    var seconds: [Int32] = []
    script.onAccepted = { accepted in
      for id in [dialled, accepted] where option(id, Int(SOL_SOCKET), SO_KEEPALIVE) == 1 {
        let times = [TCP_KEEPIDLE, TCP_KEEPINTVL, TCP_KEEPCNT].map { option(id, Int(IPPROTO_TCP), $0) }
        seconds.append(times[0] + times[1] * times[2])
      }
      reactor.stop()
    }
    script.run()
    #expect(seconds == [60, 60])
  }

  @Test("Silent connections are bounded, and do not keep a client out")
  func crowd() {
    reactor.handshakesMax = 256
    for _ in 0..<reactor.handshakesMax + 20 { _ = reactor.connect(to: address, options: .roomy) }
    _ = reactor.connect(to: address, options: .roomy, tls: client)
    var most = 0
    script.onTurn = { _ in
      most = max(most, reactor.handshaking.count { $0.dialled == nil })
      return .never
    }
    script.onAccepted = { _ in reactor.stop() }
    script.run()
    #expect(most == reactor.handshakesMax)
  }

  @Test("Peers go first, then handshakes that are begun or starving, then the newest; closed ones cost nothing")
  func order() {
    var queue = HandshakeQueue<String>()
    for step in ["starving", "old", "begun 1", "peer", "new", "begun 2", "gone"] {
      queue.add(step, isUrgent: step == "peer", isBegun: step.hasPrefix("begun"))
    }
    let taken = (0..<7).map { _ in queue.next(dropping: { $0 == "gone" }, isStarving: { $0 == "starving" }) }
    #expect(taken == ["peer", "begun 1", "begun 2", "starving", "new", "old", nil])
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
