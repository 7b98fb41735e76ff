import QuartetBase
public import QuartetNetwork
import Synchronization

/// One connection to a server, with TLS or without. It sends bytes exactly as they are given and records what happens.
public final class RawConnection: Sendable {
  /// Bytes to send after the earlier parts, once the server's output contains `awaits`.
  public struct Part: Sendable {
    let awaits: String
    let bytes: [UInt8]

    public init(awaits: String = "", bytes: [UInt8]) {
      self.awaits = awaits
      self.bytes = bytes
    }
  }

  public struct Record: Sendable {
    /// Who the server is, according to its certificate.
    public var node: TLSIdentity?
    public var received: [UInt8] = []
    /// Why TLS failed. It is empty otherwise.
    public var failure = ""
    /// Nil while the connection is open.
    public var reason: CloseReason?
    /// Whether an exchange ended because the server did not close the connection in time.
    public var gaveUp = false

    public var isClosed: Bool { reason != nil }
    public var text: String { String(decoding: received, as: UTF8.self) }
  }

  private let state = Mutex(Record())
  public var record: Record { state.withLock { $0 } }

  private init() {}

  /// Connects on a thread of its own. Without `hangsUp` it stays until the server closes the connection.
  public init(to address: String, as files: TLSFiles?, sending bytes: [UInt8] = [], hangsUp: Bool = false) throws {
    let tls = try files.map { TLSOptions(try TLSCredentials($0)) }
    let handler = try Handler(self, [Part(bytes: bytes)], hangsUp: hangsUp, giveUpAt: .never)
    handler.connect(to: try Address(parsing: address), tls: tls)
    _ = try WorkerThread(name: "raw") { handler.reactor.run(handler) }
  }

  /// Sends `parts` and blocks the caller's thread until the server closes the connection, or until the hang limit.
  public static func exchange(_ address: Address, _ parts: [Part]) throws -> Record {
    let connection = RawConnection()
    let handler = try Handler(connection, parts, hangsUp: false, giveUpAt: Clock.now() + .hangLimit)
    handler.connect(to: address, tls: nil)
    handler.reactor.run(handler)
    return connection.record
  }

  public static func exchange(_ address: Address, _ text: String) throws -> Record {
    try exchange(address, [Part(bytes: Array(text.utf8))])
  }

  private final class Handler: ReactorHandler {
    let reactor: Reactor
    private let owner: RawConnection
    private var parts: [Part]
    private let hangsUp: Bool
    private let giveUpAt: Moment

    init(_ owner: RawConnection, _ parts: [Part], hangsUp: Bool, giveUpAt: Moment) throws {
      reactor = try Reactor()
      self.owner = owner
      self.parts = parts
      self.hangsUp = hangsUp
      self.giveUpAt = giveUpAt
    }

    func connect(to address: Address, tls: TLSOptions?) {
      sendParts(on: reactor.connect(to: address, options: ConnectionOptions(outputBytesMax: 64 << 20), tls: tls))
    }

    private func sendParts(on connection: ConnectionID) {
      while let part = parts.first, part.awaits.isEmpty || owner.record.text.contains(part.awaits) {
        reactor.send(connection, part.bytes)
        parts.removeFirst()
      }
    }

    func accepted(_ connection: ConnectionID, on listener: ListenerID, from peer: Address) {}

    func connected(_ connection: ConnectionID) {
      let node = reactor.identity(of: connection)
      owner.state.withLock { $0.node = node }
      if hangsUp { reactor.close(connection, afterFlush: true) }
    }

    func received(_ connection: ConnectionID, bytes: inout InputBuffer) {
      let taken = bytes.take(bytes.count)
      owner.state.withLock { $0.received += taken }
      sendParts(on: connection)
    }

    func failed(_ connection: ConnectionID, with peer: Address, on listener: ListenerID?, error: TLSError) {
      owner.state.withLock { $0.failure = "\(error)" }
    }

    func closed(_ connection: ConnectionID, reason: CloseReason) {
      owner.state.withLock { $0.reason = reason }
      reactor.stop()
    }

    func turn(at now: Moment) -> Moment {
      if now >= giveUpAt {
        owner.state.withLock { $0.gaveUp = true }
        reactor.stop()
      }
      return giveUpAt
    }
  }
}
