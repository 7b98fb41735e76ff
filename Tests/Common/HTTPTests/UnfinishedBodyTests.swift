import QuartetBase
import QuartetHTTP
import QuartetNetwork
import QuartetTestSupport
import Testing

@Suite("Each caller has a share of the unfinished bodies")
struct UnfinishedBodyTests {
  /// An HTTP request whose body has not been sent completely.
  private struct Upload {
    let socket: PlainSocket
    private let deadline: Moment = Clock.now() + .hangLimit

    /// Sends the header. The server counts the body before it answers `100 Continue`.
    init(to address: Address, as caller: String?) throws {
      socket = try PlainSocket(port: address.port, until: deadline)
      let name = caller.map { "X-Name: a/token/\($0)\r\n" } ?? ""
      let head = "POST / HTTP/1.1\r\nHost: a\r\n\(name)Expect: 100-continue\r\nContent-Length: 9000\r\n\r\n"
      try socket.send(Array(head.utf8), until: deadline)
    }

    func send(_ count: Int) throws { try socket.send([UInt8](repeating: 0x20, count: count), until: deadline) }

    func status() throws -> Int? {
      Int(String(decoding: (try socket.receive(until: deadline) ?? []).dropFirst(9).prefix(3), as: UTF8.self))
    }
  }

  private func serving(_ limits: HTTPLimits, _ body: (Address) throws -> Void) throws {
    let server = HTTPServer(
      address: .loopback(port: 0), limits: limits, proving: { $0.headers["x-name"].flatMap { Principal($0) } },
      handler: { request, responder in
        responder.respond(HTTPResponse(.ok, body: [UInt8](repeating: 0x20, count: Int(request.path.dropFirst()) ?? 0)))
      })
    let address = try server.start()
    defer { server.stop() }
    try body(address)
  }

  /// Returns when the server has read everything that was sent to it before.
  private func settle(_ address: Address) throws {
    _ = try RawConnection.exchange(address, "GET / HTTP/1.1\r\nHost: a\r\nConnection: close\r\n\r\n")
  }

  private func begin(_ address: Address, as caller: String?, bytes: Int) throws -> Upload {
    let upload = try Upload(to: address, as: caller)
    try #require(try upload.status() == 100)
    try upload.send(bytes)
    try settle(address)
    return upload
  }

  @Test("A caller that holds too many bytes is refused, and takes no room from another", arguments: ["greedy", nil])
  func bytes(caller: String?) throws {
    var limits = HTTPLimits()
    limits.bodyBytesMax = 9_000
    limits.unfinishedBytesMax = caller == nil ? 10_000 : 20_000
    limits.unfinishedOfCaller.bytes = 10_000
    limits.unfinishedOfUnproven.bytes = 10_000
    try serving(limits) { address in
      let first = try begin(address, as: caller, bytes: 8_000)
      #expect(try begin(address, as: caller, bytes: 8_000).status() == 503)
      for upload in [try begin(address, as: "desk", bytes: 8_000), first] {
        try upload.send(1_000)
        #expect(try upload.status() == 200)
      }
    }
  }

  @Test("A caller that holds too many bodies is refused until one has ended", arguments: ["greedy", nil])
  func count(caller: String?) throws {
    var limits = HTTPLimits()
    limits.unfinishedOfCaller.count = 1
    limits.unfinishedOfUnproven.count = 1
    try serving(limits) { address in
      let first = try begin(address, as: caller, bytes: 0)
      #expect(try Upload(to: address, as: caller).status() == 503)
      #expect(try Upload(to: address, as: "desk").status() == 100)
      try first.send(9_000)
      #expect(try first.status() == 200)
      #expect(try Upload(to: address, as: caller).status() == 100)
    }
  }

  @Test("A caller's large uploads take turns, and hold up no other caller", arguments: [true, false])
  func turns(isFinished: Bool) throws {
    var limits = HTTPLimits()
    limits.largeBodyBytes = 9_000
    limits.unfinishedOfCaller.bytes = 10_000
    limits.turnTimeout = .hangLimit
    try serving(limits) { address in
      var first: Upload? = try begin(address, as: "greedy", bytes: 8_000)
      let second = try Upload(to: address, as: "greedy")
      try settle(address)
      #expect(try Upload(to: address, as: "desk").status() == 100)
      if isFinished {
        try first?.send(1_000)
        #expect(try first?.status() == 200)
      } else {
        first = nil
      }
      #expect(try second.status() == 100)
      try second.send(9_000)
      #expect(try second.status() == 200)
      withExtendedLifetime(first) {}
    }
  }

  @Test("A large upload whose turn does not come is refused unread")
  func noTurn() throws {
    var limits = HTTPLimits()
    limits.largeBodyBytes = 9_000
    limits.unfinishedOfCaller.bytes = 10_000
    limits.turnTimeout = .milliseconds(1)
    limits.bodyTimeout = .hangLimit
    try serving(limits) { address in
      let first = try begin(address, as: "greedy", bytes: 0)
      #expect(try Upload(to: address, as: "greedy").status() == 503)
      try first.send(9_000)
      #expect(try first.status() == 200)
      #expect(try Upload(to: address, as: "greedy").status() == 100)
    }
  }

  @Test("At the limit a new connection takes the place of an idle one, and never of an upload")
  func idleConnections() throws {
    var limits = HTTPLimits()
    limits.connectionsMax = 3
    try serving(limits) { address in
      let deadline = Clock.now() + .hangLimit
      let upload = try Upload(to: address, as: "desk")
      try #require(try upload.status() == 100)
      let idle = try (0..<2).map { _ in try PlainSocket(port: address.port, until: deadline) }
      #expect(
        try RawConnection.exchange(address, "GET / HTTP/1.1\r\nHost: a\r\nConnection: close\r\n\r\n").statuses == [200])
      try upload.send(9_000)
      #expect(try upload.status() == 200)
      withExtendedLifetime(idle) {}
    }
  }

  @Test(
    "A caller that reads nothing leaves half of the room for answers to the others", arguments: ["keep-alive", "close"])
  func unreadAnswers(connection: String) throws {
    var limits = HTTPLimits()
    limits.answerBytesMax = 100 << 20
    try serving(limits) { address in
      let deadline = Clock.now() + .hangLimit
      var sockets: [PlainSocket] = []
      let statuses = try ["booking", "booking", "desk"].map { caller in
        let socket = try PlainSocket(port: address.port, until: deadline)
        sockets.append(socket)
        let fields = "Connection: \(connection)\r\nX-Name: a/token/\(caller)\r\n"
        try socket.send(Array("GET /\(40 << 20) HTTP/1.1\r\nHost: a\r\n\(fields)\r\n".utf8), until: deadline)
        return String(decoding: (try socket.receive(until: deadline) ?? []).dropFirst(9).prefix(3), as: UTF8.self)
      }
      #expect(statuses == ["200", "503", "200"])
      withExtendedLifetime(sockets) {}
    }
  }
}
