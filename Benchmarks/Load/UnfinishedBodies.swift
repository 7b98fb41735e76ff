import QuartetBase
import QuartetNetwork
import Synchronization

/// Exhausts a caller's quota at each HTTP gateway, by starting large requests and never finishing their bodies. Refused
/// requests are started again.
final class UnfinishedBodies: Sendable {
  /// A gateway lets one caller have 32 MiB of requests in flight, so 33 requests of 1 MiB each just exceed the quota.
  private static let connectionsPerGateway: Int = 33
  private static let bodyBytes: Int = 1 << 20
  private static let pause: Interval = .seconds(1)

  private let isEnding = Atomic<Bool>(false)
  /// The gateways that have not refused a request yet.
  private let unfilled: Mutex<Set<Address>>
  private let thread = Mutex<WorkerThread?>(nil)

  /// Whether every gateway has refused one of the requests.
  var hasMetShare: Bool { unfilled.withLock { $0.isEmpty } }

  init(at gateways: [String], as files: TLSFiles) throws {
    let addresses = try gateways.map { try Address(parsing: $0) }
    unfilled = Mutex(Set(addresses))
    let handler = try ConnectionHandler(self, addresses, TLSOptions(try TLSCredentials(files)))
    let worker = try WorkerThread(name: "unfinished-bodies") { handler.reactor.run(handler) }
    thread.withLock { $0 = worker }
  }

  func end() {
    isEnding.store(true, ordering: .releasing)
    thread.withLock { $0.take() }?.join()
  }

  private final class ConnectionHandler: ReactorHandler {
    let reactor: Reactor
    private let owner: UnfinishedBodies
    private let gateways: [Address]
    private let tls: TLSOptions
    private let request: [UInt8]
    private var open: [ConnectionID: Address] = [:]
    private var nextRound: Moment = .zero

    init(_ owner: UnfinishedBodies, _ gateways: [Address], _ tls: TLSOptions) throws {
      reactor = try Reactor()
      self.owner = owner
      self.gateways = gateways
      self.tls = tls
      let head = "POST /keyspaces/england/v3/kv/put HTTP/1.1\r\nhost: stolen\r\ncontent-length: \(bodyBytes)\r\n\r\n"
      request = Array(head.utf8) + [UInt8](repeating: UInt8(ascii: " "), count: bodyBytes - 1)
    }

    func turn(at now: Moment) -> Moment {
      if owner.isEnding.load(ordering: .acquiring) {
        for connection in open.keys { reactor.close(connection, afterFlush: false) }
        reactor.stop()
      } else if now >= nextRound {
        nextRound = now + pause
        for gateway in gateways { fill(gateway) }
      }
      return nextRound
    }

    private func fill(_ gateway: Address) {
      for _ in open.values.count(where: { $0 == gateway })..<connectionsPerGateway {
        let options = ConnectionOptions(outputBytesMax: 2 * bodyBytes)
        let connection = reactor.connect(to: gateway, options: options, tls: tls)
        open[connection] = gateway
        reactor.send(connection, request)
      }
    }

    func received(_ connection: ConnectionID, bytes: inout InputBuffer) {
      let isRefusal = bytes.take(bytes.count).starts(with: "HTTP/1.1 503".utf8)
      guard isRefusal, let gateway = open[connection] else { return }
      owner.unfilled.withLock { _ = $0.remove(gateway) }
    }

    func closed(_ connection: ConnectionID, reason: CloseReason) { open[connection] = nil }
    func accepted(_ connection: ConnectionID, on listener: ListenerID, from peer: Address) {}
    func connected(_ connection: ConnectionID) {}
    func failed(_ connection: ConnectionID, with peer: Address, on listener: ListenerID?, error: TLSError) {}
  }
}
