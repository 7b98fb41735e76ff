import QuartetBase
import QuartetHTTP
import QuartetNetwork
import QuartetTestSupport
import Synchronization
import Testing

private typealias Part = RawConnection.Part

extension RawConnection.Record {
  /// The status codes of all answers, in order.
  var statuses: [Int] {
    text.split(separator: "HTTP/1.1 ").dropFirst(text.hasPrefix("HTTP/1.1 ") ? 0 : 1).compactMap { Int($0.prefix(3)) }
  }
}

/// Runs `body` against a server that is stopped afterwards.
private func serving(
  limits: HTTPLimits = HTTPLimits(), _ handler: @escaping @Sendable (HTTPRequest, HTTPResponder) -> Void,
  _ body: (Address) throws -> Void
) throws {
  let server = HTTPServer(address: .loopback(port: 0), limits: limits, handler: handler)
  let address = try server.start()
  defer { server.stop() }
  try body(address)
}

/// Answers with the request's parts.
@Sendable private func echo(_ request: HTTPRequest, _ responder: HTTPResponder) {
  responder.respond(
    HTTPResponse(.ok, headers: ["X-Path": request.path, "X-Method": request.method.name], body: request.body))
}

private func get(_ path: String, _ more: String = "", version: String = "1.1") -> String {
  "GET \(path) HTTP/\(version)\r\nHost: a\r\n\(more)\r\n"
}

/// Sends `text` over a new connection, and reads nothing.
private func ask(_ address: Address, _ text: String) throws -> PlainSocket {
  let deadline = Clock.now() + .hangLimit
  let socket = try PlainSocket(port: address.port, until: deadline)
  try socket.send(Array(text.utf8), until: deadline)
  return socket
}

private let close = "Connection: close\r\n"

@Suite struct HTTPServerTests {
  @Test("A request is answered with status, fields, length, date and body, and the connection ends when asked")
  func roundTrip() throws {
    try serving(echo) { address in
      let client = try RawConnection.exchange(
        address, "POST /p HTTP/1.1\r\nHost: a\r\nContent-Length: 5\r\n\(close)\r\nhello")
      #expect(client.text.hasPrefix("HTTP/1.1 200 OK\r\nx-path: /p\r\nx-method: POST\r\ndate: "))
      #expect(client.text.hasSuffix(" GMT\r\ncontent-length: 5\r\nconnection: close\r\n\r\nhello"))
      #expect(client.reason == .ended)
    }
  }

  @Test("A request tells the address that its connection came in on")
  func local() throws {
    let server = HTTPServer(address: try Address(parsing: "127.0.0.2:0")) { request, responder in
      responder.respond(.text(.ok, "\(request.local?.description ?? "none")"))
    }
    let address = try server.start()
    defer { server.stop() }
    #expect(try RawConnection.exchange(address, get("/", close)).text.hasSuffix("\r\n\r\n127.0.0.2:\(address.port)"))
  }

  @Test("Chunked bodies arrive whole; HEAD tells the length without the body")
  func chunkedAndHead() throws {
    try serving(echo) { address in
      let client = try RawConnection.exchange(
        address,
        "PUT /c HTTP/1.1\r\nHost: a\r\nTransfer-Encoding: chunked\r\n\r\n3\r\nabc\r\n2\r\nde\r\n0\r\n\r\n"
          + "HEAD /h HTTP/1.1\r\nHost: a\r\nContent-Length: 4\r\n\(close)\r\nbody")
      #expect(client.statuses == [200, 200])
      #expect(client.text.contains("\r\ncontent-length: 5\r\n\r\nabcdeHTTP/1.1 200"))
      #expect(client.text.hasSuffix("\r\ncontent-length: 4\r\nconnection: close\r\n\r\n"))
    }
  }

  @Test("HEAD gets no body where the server itself refuses: in the request line, a field, the length, or for its time")
  func refusedHead() throws {
    var limits = HTTPLimits()
    limits.headerTimeout = .milliseconds(50)
    limits.bodyTimeout = .milliseconds(50)
    try serving(limits: limits, echo) { address in
      let cases: [(String, Int)] = [
        ("HEAD / HTTP/1.1\r\nHost: a\r\nExpect: x\r\n\r\n", 417), ("HEAD / HTTP/1.1\r\nHost: a\r\nbad\r\n\r\n", 400),
        ("HEAD a HTTP/1.1\r\n\r\n", 400), ("HEAD /" + String(repeating: "a", count: 9_000), 414),
        ("HEAD / HTTP/1.1\r\nHost: a\r\nContent-Length: 9999999\r\n\r\n", 413), ("\r\nHEAD / HT", 408),
        ("HEAD / HTTP/1.1\r\nHost: a\r\nContent-Length: 5\r\n\r\nab", 408),
      ]
      for (text, status) in cases {
        // A request before it must not decide for it.
        let client = try RawConnection.exchange(address, get("/ok") + text)
        #expect(client.statuses == [200, status])
        #expect(client.text.hasSuffix("\r\nconnection: close\r\n\r\n"), "\(status)")
        let other = try RawConnection.exchange(address, "HEAD /ok HTTP/1.1\r\nHost: a\r\n\r\n" + "BAD\r\n\r\n")
        #expect(other.statuses == [200, 400] && !other.text.hasSuffix("\r\n\r\n"))
      }
    }
  }

  @Test("A field that is not UTF-8 is read as Latin-1, and sent back as it came")
  func latin1() throws {
    let head = Array("GET / HTTP/1.1\r\nHost: a\r\n\(close)X-Name: Si".utf8)
    for (bytes, letter) in [([0xE2], "\u{e2}"), ([0xC3, 0xA2], "\u{e2}"), ([0x92], "\u{92}")] as [([UInt8], String)] {
      let seen = Mutex<HTTPHeaders>([:])
      try serving({ request, responder in
        seen.withLock { $0 = request.headers }
        var response = HTTPResponse.text(.ok, "")
        response.headers.copy("X-Name", from: request.headers)
        responder.respond(response)
      }) { address in
        let client = try RawConnection.exchange(address, [Part(bytes: head + bytes + Array("n\r\n\r\n".utf8))])
        #expect(client.statuses == [200])
        let name = Array("x-name: Si".utf8) + bytes + Array("n\r\n".utf8)
        #expect(client.received.firstRange(of: name) != nil)
      }
      let field = seen.withLock { $0.fields.last }
      #expect(field?.value == "Si" + letter + "n")
    }
  }

  @Test("HTTP/1.0 closes unless it asks to be kept alive")
  func http10() throws {
    try serving(echo) { address in
      let client = try RawConnection.exchange(
        address, get("/1", "Connection: keep-alive\r\n", version: "1.0") + get("/2", version: "1.0") + get("/3"))
      #expect(client.statuses == [200, 200])
      #expect(client.text.contains("connection: keep-alive"))
      #expect(client.text.contains("x-path: /2"))
    }
  }

  @Test("Pipelined requests are answered in their order, though answered backwards and from other threads")
  func pipelineOrder() throws {
    let held = Mutex<[(String, HTTPResponder)]>([])
    let count = 20
    var limits = HTTPLimits()
    limits.pipelinedMax = count
    try serving(limits: limits, { request, responder in
      let all = held.withLock { held in
        held.append((request.path, responder))
        return held.count == count ? held : []
      }
      guard !all.isEmpty else { return }
      held.withLock { $0 = [] }
      // A failure to start the thread lets the responders go, and they answer 500.
      _ = try? WorkerThread(name: "answers") {
        for (path, responder) in all.reversed() { responder.respond(.text(.ok, path)) }
      }
    }) { address in
      let requests = (1...count).map { get("/\($0);", $0 == count ? close : "") }.joined()
      let client = try RawConnection.exchange(address, requests)
      let bodies = client.text.split(separator: "\r\n\r\n").dropFirst().map { $0.prefix { $0 != ";" } }
      #expect(bodies == (1...count).map { "/\($0)" })
    }
  }

  @Test("More pipelined requests than may be in flight are all served, a few at a time")
  func pipelineBound() throws {
    var limits = HTTPLimits()
    limits.pipelinedMax = 3
    try serving(limits: limits, echo) { address in
      let requests = String(repeating: get("/"), count: 500) + get("/", close)
      let client = try RawConnection.exchange(address, requests)
      #expect(client.statuses.count == 501)
    }
  }

  @Test(
    "No more requests are taken than may be in flight while none is answered: one, unless more are allowed",
    arguments: [nil, 4])
  func pipelineHolds(allowed: Int?) throws {
    var limits = HTTPLimits()
    if let allowed { limits.pipelinedMax = allowed }
    let atOnce = allowed ?? 1
    let responders = BlockingQueue<HTTPResponder>()
    let surpluses = BlockingQueue<Int>()
    try serving(
      limits: limits,
      { request, responder in
        if request.path == "/probe" { responder.respond(.text(.ok, "x")) } else { responders.put(responder) }
      }
    ) { address in
      let answering = try WorkerThread(name: "answers") {
        for _ in 0..<12 / atOnce {
          let taken = (0..<atOnce).compactMap { _ in responders.takeFirst() }
          // Another connection's round trip: the server has had every chance to take one more.
          _ = try? RawConnection.exchange(address, get("/probe", close))
          surpluses.put(responders.count)
          for responder in taken { responder.respond(.text(.ok, "x")) }
        }
      }
      let client = try RawConnection.exchange(address, String(repeating: get("/"), count: 11) + get("/", close))
      responders.close()
      answering.join()
      #expect(client.statuses == Array(repeating: 200, count: 12))
      var seen: [Int] = []
      #expect(surpluses.takeAll(into: &seen))
      #expect(seen == Array(repeating: 0, count: 12 / atOnce))
    }
  }

  @Test("100 Continue is sent before the body, and after the answers to earlier requests")
  func continues() throws {
    try serving(echo) { address in
      let head = "POST /e HTTP/1.1\r\nHost: a\r\nExpect: 100-continue\r\nContent-Length: 3\r\n\(close)\r\n"
      let client = try RawConnection.exchange(
        address,
        [Part(bytes: Array((get("/first") + head).utf8)), Part(awaits: "100 Continue", bytes: Array("abc".utf8))])
      #expect(client.statuses == [200, 100, 200])
      #expect(client.text.hasSuffix("\r\n\r\nabc"))
    }
  }

  @Test("A client that ended its side after asking is answered")
  func halfClose() throws {
    let responders = BlockingQueue<HTTPResponder>()
    try serving({ _, responder in responders.put(responder) }) { address in
      let answering = try WorkerThread(name: "answers") {
        while let responder = responders.takeFirst() { responder.respond(.text(.ok, "late")) }
      }
      defer {
        responders.close()
        answering.join()
      }
      let socket = try ask(address, get("/a"))
      socket.endSending()
      var received: [UInt8] = []
      while let bytes = try socket.receive(until: Clock.now() + .hangLimit) { received += bytes }
      let answer = String(decoding: received, as: UTF8.self)
      #expect(answer.hasPrefix("HTTP/1.1 200") && answer.hasSuffix("late"))
    }
  }

  @Test("Requests that break a rule or a limit are answered with its status after those before them, and closed")
  func refusals() throws {
    var limits = HTTPLimits()
    limits.bodyBytesMax = 10
    try serving(limits: limits, echo) { address in
      let cases: [(String, Int)] = [
        ("BAD\r\n\r\n", 400), (get("/" + String(repeating: "a", count: 9_000)), 414),
        (get("/", "X: " + String(repeating: "a", count: 40_000) + "\r\n"), 431),
        ("POST / HTTP/1.1\r\nHost: a\r\nContent-Length: 11\r\n\r\n" + String(repeating: "x", count: 200_000), 413),
        ("POST / HTTP/1.1\r\nHost: a\r\nExpect: x\r\n\r\n", 417),
        ("POST / HTTP/1.1\r\nHost: a\r\nContent-Length: 1\r\nTransfer-Encoding: chunked\r\n\r\n", 400),
      ]
      for (text, status) in cases {
        let client = try RawConnection.exchange(address, get("/ok") + text + get("/never"))
        #expect(client.statuses == [200, status])
        #expect(client.reason == .ended)
      }
    }
  }

  @Test("A header and a body that stop arriving are answered 408; a connection without a request is closed")
  func timeouts() throws {
    var limits = HTTPLimits()
    limits.headerTimeout = .milliseconds(50)
    limits.bodyTimeout = .milliseconds(50)
    limits.idleTimeout = .milliseconds(80)
    try serving(limits: limits, echo) { address in
      let header = try RawConnection.exchange(address, "GET / HT")
      #expect(header.statuses == [408])
      let body = try RawConnection.exchange(address, "POST / HTTP/1.1\r\nHost: a\r\nContent-Length: 5\r\n\r\nab")
      #expect(body.statuses == [408])
      let idle = try RawConnection.exchange(address, "")
      #expect(idle.received.isEmpty && idle.reason == .ended && !idle.gaveUp)
      let kept = try RawConnection.exchange(address, get("/"))
      #expect(kept.statuses == [200])
      #expect(kept.reason == .ended && !kept.gaveUp)
    }
  }

  @Test("A request whose bytes keep coming, slowly, ends with its time all the same")
  func slowRequest() throws {
    var limits = HTTPLimits()
    limits.requestTimeout = .milliseconds(50)
    try serving(limits: limits, echo) { address in
      let client = try RawConnection.exchange(address, "POST / HTTP/1.1\r\nHost: a\r\nContent-Length: 5\r\n\r\nab")
      #expect(client.statuses == [408])
    }
  }

  @Test("Bodies that do not end hold no more than the server's bound together; small ones are taken all the same")
  func unfinishedBodies() throws {
    var limits = HTTPLimits()
    limits.unfinishedBytesMax = 10_000
    limits.bodyTimeout = .milliseconds(50)
    try serving(limits: limits, echo) { address in
      let head = "POST / HTTP/1.1\r\nHost: a\r\nContent-Length: 20000\r\n\r\n"
      func statuses(_ body: Int) throws -> [Int] {
        try RawConnection.exchange(address, head + String(repeating: "a", count: body)).statuses
      }
      let large = try statuses(12_000)
      #expect(large == [503])
      let small = try statuses(2_000)
      #expect(small == [408])
      let whole = "POST / HTTP/1.1\r\nHost: a\r\nContent-Length: 2\r\n\(close)\r\nab"
      let answered = try RawConnection.exchange(address, whole)
      #expect(answered.statuses == [200])
    }
  }

  @Test("A connection over the limit is answered 503")
  func tooMany() throws {
    var limits = HTTPLimits()
    limits.connectionsMax = 0
    try serving(limits: limits, echo) { address in
      let client = try RawConnection.exchange(address, get("/"))
      #expect(client.statuses == [503])
    }
  }

  @Test("A request whose responder is let go is answered 500")
  func forgotten() throws {
    try serving({ _, _ in }) { address in
      let client = try RawConnection.exchange(address, get("/", close))
      #expect(client.statuses == [500])
    }
  }

  @Test("A large answer arrives whole, and a second request waits for it")
  func largeAnswer() throws {
    let body = [UInt8](repeating: 120, count: 12 << 20)
    try serving({ _, responder in responder.respond(HTTPResponse(.ok, body: body)) }) { address in
      let client = try RawConnection.exchange(address, get("/1") + get("/2", close))
      #expect(client.received.count > 2 * body.count && client.received.count < 2 * body.count + 400)
    }
  }

  @Test("Peers that read nothing cannot make the server hold more than its bound; small answers are given all the same")
  func unreadAnswers() throws {
    var limits = HTTPLimits()
    limits.answerBytesMax = 1 << 20
    limits.pipelinedMax = 2
    let asked = BlockingQueue<Bool>()
    let held = Mutex<[HTTPResponder]>([])
    try serving(
      limits: limits,
      { request, responder in
        switch request.path {
        case "/held": return held.withLock { $0.append(responder) }
        // More than the kernel takes for a peer that does not read.
        case "/unread": responder.respond(HTTPResponse(.ok, body: [UInt8](repeating: 120, count: 48 << 20)))
        case "/large": responder.respond(HTTPResponse(.ok, body: [UInt8](repeating: 120, count: 2 << 20)))
        default: responder.respond(.text(.ok, "small"))
        }
        asked.put(true)
      }
    ) { address in
      func status(_ path: String) throws -> [Int] { try RawConnection.exchange(address, get(path, close)).statuses }
      func statusOnceFree() throws -> [Int] {
        for _ in 0..<1_000 { if try status("/large") == [200] { return [200] } }
        return try status("/large")
      }
      #expect(try status("/large") == [200])
      _ = asked.takeFirst()
      // One answer waits to be read; then one waits behind a request that has no answer yet.
      for requests in [get("/unread"), get("/held") + get("/large")] {
        let silent = try ask(address, requests)
        _ = asked.takeFirst()
        #expect(try status("/large") == [503])
        #expect(try status("/small") == [200])
        for _ in 0..<2 { _ = asked.takeFirst() }
        silent.close()
        held.withLock { $0 = [] }
        #expect(try statusOnceFree() == [200])
        while asked.count > 0 { _ = asked.takeFirst() }
      }
    }
  }

  @Test("Stopping sends the answers that are under way, closes what is idle, and takes nothing more")
  func gracefulStop() throws {
    let responders = BlockingQueue<HTTPResponder>()
    let server = HTTPServer(address: .loopback(port: 0)) { _, responder in responders.put(responder) }
    let address = try server.start()
    let stopped = BlockingQueue<Bool>()
    let stopper = try WorkerThread(name: "stopper") {
      guard let responder = responders.takeFirst() else { return }
      let waiter = try? WorkerThread(name: "waiter") {
        server.stop()
        stopped.put(true)
      }
      // An idle connection is closed only once the server is stopping: then answer. It sends a byte, because a closing
      // listener may forget a half-open connection, and only data brings the reset.
      _ = try? RawConnection.exchange(address, "G")
      responder.respond(.text(.ok, "done"))
      waiter?.join()
    }
    let client = try RawConnection.exchange(address, get("/slow"))
    stopper.join()
    #expect(client.statuses == [200])
    #expect(client.text.contains("connection: close") && client.text.hasSuffix("done"))
    #expect(stopped.count == 1)
    let late = try RawConnection.exchange(address, get("/"))
    guard case .connectFailed? = late.reason else {
      Issue.record("a stopped server took a connection: \(String(describing: late.reason))")
      return
    }
  }

  @Test("Stopping gives up on answers that do not come within its time")
  func stopGivesUp() throws {
    var limits = HTTPLimits()
    limits.stopTimeout = .milliseconds(50)
    let responders = BlockingQueue<HTTPResponder>()
    let server = HTTPServer(address: .loopback(port: 0), limits: limits) { _, responder in responders.put(responder) }
    let address = try server.start()
    let held = Mutex<HTTPResponder?>(nil)
    let stopper = try WorkerThread(name: "stopper") {
      held.withLock { $0 = responders.takeFirst() }
      server.stop()
    }
    let client = try RawConnection.exchange(address, get("/never"))
    stopper.join()
    #expect(client.received.isEmpty && !client.gaveUp)
    held.withLock { $0 = nil }
  }

  @Test("A server starts once")
  func startsOnce() throws {
    let server = HTTPServer(address: .loopback(port: 0), handler: echo)
    _ = try server.start()
    #expect(throws: NetworkError.self) { try server.start() }
    server.stop()
    server.stop()
    #expect(throws: NetworkError.self) { try server.start() }
  }
}
