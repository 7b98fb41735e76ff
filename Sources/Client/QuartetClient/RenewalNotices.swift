import QuartetBase
import QuartetNetwork
import QuartetWire

/// Presents the client's renewed certificate to the connected nodes. Nodes see a certificate only during a handshake,
/// so they would otherwise keep warning that the old one is about to expire.
///
/// Each node gets a short connection of its own, so that no call in flight is disturbed.
struct RenewalNotices {
  private static let checkInterval: Interval = .seconds(1)
  private static let options: ConnectionOptions = ConnectionOptions(outputBytesMax: 64 << 10, inputBytesMax: 64 << 10)

  private let credentials: TLSCredentials
  /// The client's direct connections, each with its address and the certificate that was last presented there.
  private var open: [ConnectionID: (address: Address, shown: TLSContext)] = [:]
  private var notices: Set<ConnectionID> = []
  private(set) var nextCheck: Moment = .zero

  init(_ credentials: TLSCredentials) { self.credentials = credentials }

  mutating func opened(_ connection: ConnectionID, to address: Address) {
    open[connection] = (address, credentials.context)
  }

  mutating func closed(_ connection: ConnectionID) {
    open[connection] = nil
    notices.remove(connection)
  }

  /// Closes a notice's connection when the node replies, because any reply proves that it has accepted the certificate.
  mutating func received(on connection: ConnectionID, _ reactor: Reactor) {
    if notices.remove(connection) != nil { reactor.close(connection) }
  }

  mutating func check(_ reactor: Reactor, at now: Moment) {
    guard now >= nextCheck else { return }
    nextCheck = now + Self.checkInterval
    // Reload the files only if a certificate is close to expiry, because a disk read on this thread delays all calls.
    let (before, date) = (credentials.context, Clock.wall())
    if (before.chain + before.roots.certificates).contains(where: { $0.validity.warning(at: date) != nil }) {
      _ = try? credentials.reload()
    }
    let context = credentials.context
    for (connection, link) in open where link.shown !== context {
      open[connection]?.shown = context
      let notice = reactor.connect(to: link.address, options: Self.options, tls: TLSOptions(credentials))
      notices.insert(notice)
      var greeting = ByteWriter()
      greeting.raw(ConnectionPreamble(role: .client).encoded)
      let hello = ClientHello(versions: Versions.protocolRange, name: "renewed certificate")
      QuartetWire.Frame.append(ClientRequest(number: 1, body: .hello(hello)), to: &greeting)
      reactor.send(notice, greeting.bytes)
    }
  }
}
