import QuartetBase
import QuartetNetwork
import Testing

@Suite struct SpliceTests {
  @Test("A tunnel passes more than its buffers hold to a slow reader, in order, and ends with its inner connection")
  func tunnel() throws {
    let script = try Script()
    let reactor = script.reactor
    let (listener, address) = try reactor.listen(on: .loopback(port: 0), options: Reactor.spliceOptions)
    let block = (0..<251).map { UInt8($0) }
    var message = block
    while message.count < 12 << 20 { message += message }
    let outer = reactor.connect(to: address, options: Reactor.spliceOptions)
    let client = reactor.connect(through: outer, options: .roomy, tls: nil)
    reactor.send(client, message)

    var received: [UInt8] = []
    script.onAccepted = { id in
      switch script.accepted.count {
      case 1: reactor.splice(id, reactor.connect(to: address, options: Reactor.spliceOptions))
      case 2: reactor.accept(through: id, on: listener)
      default: reactor.pauseReading(id)
      }
    }
    // Keep the receiver paused for 2,000 loop iterations. Without back-pressure, a spliced connection would overflow.
    script.onTurn = { now in
      guard script.turns > 2_000, script.accepted.count == 3 else { return now }
      reactor.resumeReading(script.accepted[2])
      return .never
    }
    script.onReceived = { _, bytes in
      bytes.take(bytes.count, appendingTo: &received)
      if received.count == message.count { reactor.close(client) }
    }
    script.onClosed = { _, _ in if reactor.connectionCount == 0 { reactor.stop() } }
    script.run()
    let isWhole = received == message
    #expect(isWhole)
  }
}
