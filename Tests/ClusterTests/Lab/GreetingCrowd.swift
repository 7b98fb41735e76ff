import QuartetBase
import QuartetNetwork
import QuartetTestSupport
import QuartetWire

/// Many clients that connect to one node over TLS at once. Each retries until the node answers its hello.
final class GreetingCrowd: ReactorHandler {
  private let reactor: Reactor
  private let count: Int
  private let address: Address
  private let tls: TLSOptions
  private var answered: Set<ConnectionID> = []
  private var nextDial = Moment.zero
  private let deadline = Clock.now() + .hangLimit

  init(of count: Int, at address: String, as credentials: TLSCredentials) throws {
    reactor = try Reactor()
    self.count = count
    self.address = try Address(parsing: address)
    tls = TLSOptions(credentials)
  }

  /// Blocks, and returns how many were answered.
  func run() -> Int {
    reactor.run(self)
    return answered.count
  }

  func accepted(_ connection: ConnectionID, on listener: ListenerID, from peer: Address) {}

  func connected(_ connection: ConnectionID) {
    var writer = ByteWriter()
    writer.raw(ConnectionPreamble(role: .client).encoded)
    let hello = ClientHello(versions: Versions.protocolRange, name: "crowd")
    QuartetWire.Frame.append(ClientRequest(number: 1, body: .hello(hello)), to: &writer)
    reactor.send(connection, writer.bytes)
  }

  func received(_ connection: ConnectionID, bytes: inout InputBuffer) {
    guard let payload = try? bytes.nextFrame(max: QuartetWire.Frame.maximum) else { return }
    if case .hello? = try? ClientReply(decoding: payload).body { answered.insert(connection) }
  }

  func closed(_ connection: ConnectionID, reason: CloseReason) {
    if reason != .stopped { answered.remove(connection) }
  }

  func turn(at now: Moment) -> Moment {
    if answered.count == count || now >= deadline { reactor.stop() }
    guard now >= nextDial else { return nextDial }
    for _ in reactor.connectionCount..<count {
      _ = reactor.connect(to: address, options: ConnectionOptions(outputBytesMax: 1 << 20), tls: tls)
    }
    nextDial = now + .milliseconds(200)
    return nextDial
  }
}
