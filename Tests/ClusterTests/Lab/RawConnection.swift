import QuartetBase
import QuartetNetwork
import Synchronization

/// One connection to a port of a node, with TLS or without. It sends some bytes and records what happens.
final class RawConnection: Sendable {
  struct Record: Sendable {
    var node: TLSIdentity?
    var received: [UInt8] = []
    var failure = ""
    var isClosed = false
    var text: String { String(decoding: received, as: UTF8.self) }
  }

  private final class Handler: ReactorHandler {
    let reactor: Reactor
    let owner: RawConnection
    let hangsUp: Bool

    init(_ owner: RawConnection, hangsUp: Bool) throws {
      reactor = try Reactor()
      self.owner = owner
      self.hangsUp = hangsUp
    }

    func accepted(_ connection: ConnectionID, on listener: ListenerID, from peer: Address) {}
    func turn(at now: Moment) -> Moment { .never }

    func connected(_ connection: ConnectionID) {
      let node = reactor.identity(of: connection)
      owner.state.withLock { $0.node = node }
      if hangsUp { reactor.close(connection, afterFlush: true) }
    }

    func received(_ connection: ConnectionID, bytes: inout InputBuffer) {
      let taken = bytes.take(bytes.count)
      owner.state.withLock { $0.received += taken }
    }

    func failed(_ connection: ConnectionID, with peer: Address, on listener: ListenerID?, error: TLSError) {
      owner.state.withLock { $0.failure = "\(error)" }
    }

    func closed(_ connection: ConnectionID, reason: CloseReason) {
      owner.state.withLock { $0.isClosed = true }
      reactor.stop()
    }
  }

  private let state = Mutex(Record())
  var record: Record { state.withLock { $0 } }

  /// Without `hangsUp` it stays until the node closes it.
  init(to address: String, as files: TLSFiles?, sending bytes: [UInt8] = [], hangsUp: Bool = false) throws {
    let tls = try files.map { TLSOptions(try TLSCredentials($0)) }
    let handler = try Handler(self, hangsUp: hangsUp)
    let options = ConnectionOptions(outputBytesMax: 1 << 20)
    handler.reactor.send(handler.reactor.connect(to: try Address(parsing: address), options: options, tls: tls), bytes)
    _ = try WorkerThread(name: "raw") { handler.reactor.run(handler) }
  }

  func end() async throws -> Record {
    try await eventually("the connection is closed") { record.isClosed ? record : nil }
  }

  /// One HTTP request: a POST if it has a body.
  static func http(_ address: String, _ path: String, body: String = "", header: String = "", as files: TLSFiles)
    async throws -> Record
  {
    let request =
      "\(body.isEmpty ? "GET" : "POST") \(path) HTTP/1.1\r\nhost: lab\r\nconnection: close\r\n"
      + (header.isEmpty ? "" : header + "\r\n") + "content-length: \(body.utf8.count)\r\n\r\n\(body)"
    return try await RawConnection(to: address, as: files, sending: Array(request.utf8)).end()
  }
}
