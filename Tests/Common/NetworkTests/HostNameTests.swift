import Glibc
import QuartetBase
import Synchronization
import Testing

@testable import QuartetNetwork

/// No test here asks the system's resolver.
@Suite("Host names") struct HostNameTests {
  /// A stub resolver that returns these answers in order, and then repeats the last. A nil answer blocks until the test
  /// ends.
  private final class Answers: Sendable {
    private let left: Mutex<[Resolver.Answer?]>
    let gate = BlockingQueue<Void>()
    let hanging = Atomic(0)

    init(_ answers: [Resolver.Answer?]) { left = Mutex(answers) }

    func next() -> Resolver.Answer {
      if let answer = left.withLock({ $0.count > 1 ? $0.removeFirst() : $0[0] }) { return answer }
      hanging.add(1, ordering: .relaxed)
      _ = gate.takeFirst()
      return .failure(.unknownName("released"))
    }
  }

  private static func found(_ hosts: String...) throws -> Resolver.Answer {
    .success(try hosts.map { try Address(host: $0, port: 0) })
  }

  /// Listens at 127.0.0.1, and dials `node.test` once for each answer. Returns which dials connected.
  private func dial(
    _ answers: [Resolver.Answer?], options: ConnectionOptions = .roomy, prepare: (UInt16) throws -> Void = { _ in }
  ) throws -> (connected: [Bool], problems: [AddressProblem]) {
    let (script, resolver) = (try Script(), Answers(answers))
    defer { resolver.gate.close() }
    script.reactor.resolver.lookUp = { _ in resolver.next() }
    let name = try Address(parsing: "node.test:\(try script.listen().port)")
    try prepare(name.port)
    var dials = [script.reactor.connect(to: name, options: options)]
    script.onConnected = { script.reactor.close($0) }
    script.onClosed = { connection, _ in
      guard connection == dials.last else { return }
      guard dials.count < answers.count else { return script.reactor.stop() }
      dials.append(script.reactor.connect(to: name, options: options))
    }
    script.run()
    return (dials.map(script.connected.contains), script.problems)
  }

  @Test("A name is read, and is never loopback by its looks", arguments: ["a", "Db_1.Example.org.", "127.0.0.1.test"])
  func names(host: String) throws {
    let address = try Address(parsing: "\(host):7400")
    #expect(address.host == host && address.isName && !address.isLoopback)
  }

  @Test("Settings take exactly the literal addresses that sockets take")
  func literals() {
    var random = SplitMix64(seed: 1)
    let parts = [":", ":", "::", "1:", "ab:", "0:0:", "F", "12345", ".", "0", "00", "255", "256", "1.2.3.", "1.2.3.4"]
    var accepted = 0
    for _ in 0..<20_000 {
      let host = (0...random.below(9)).map { _ in parts[random.below(parts.count)] }.joined()
      let parsed = HostAndPort(host.contains(":") ? "[\(host)]:1" : "\(host):1")
      let isLiteral = (try? Address(host: host, port: 1)) != nil
      if isLiteral { accepted += 1 }
      if (parsed?.isName == false) != isLiteral { Issue.record("'\(host)' is judged in two ways") }
    }
    #expect(accepted > 500)
    for text in ["10.1.3:1", "2130706433:1", "0x7f000001:1", "-a:1", "a b:1", "[]:1"] {
      #expect(HostAndPort(text) == nil)
    }
  }

  @Test("Each dial resolves the name anew")
  func moves() throws {
    let unknown = AddressProblem.unknownName("node.test")
    let result = try dial([.failure(unknown), Self.found("127.0.0.2"), .failure(unknown), Self.found("127.0.0.1")])
    #expect(result.connected == [false, false, false, true])
    #expect(result.problems == [unknown, unknown])
  }

  @Test("Addresses of both families are tried until one answers")
  func allAddresses() throws {
    #expect(try dial([Self.found("::1", "127.0.0.2", "127.0.0.1")]).connected == [true])
  }

  @Test("A silent address does not keep a dial from the next")
  func silentAddress() throws {
    var sockets: [Int32] = []
    defer { for socket in sockets { close(socket) } }
    let result = try dial([Self.found("127.0.0.2", "127.0.0.1")]) { port in
      // Make 127.0.0.2 unresponsive: once a listener's backlog is full, the kernel drops further connection attempts.
      let (listener, address) = try Socket.listen(on: Address(host: "127.0.0.2", port: port), backlog: 0)
      sockets = [listener] + (0..<4).map { _ in Socket.dial(address) }
    }
    #expect(result.connected == [true])
  }

  @Test("The last answer serves while the resolver fails, denies the name or hangs")
  func lastAnswer() throws {
    let failure = AddressProblem.resolverFailed(name: "node.test", reason: "no server")
    let result = try dial([Self.found("127.0.0.1"), .failure(failure), .failure(.unknownName("node.test")), nil])
    #expect(result.connected == [true, true, true, true])
  }

  @Test("Where only loopback is allowed, what a name resolves to counts")
  func loopbackOnly() throws {
    // Linux routes 0.0.0.0 to this machine, so the first dial would succeed if the loopback check did not stop it.
    let result = try dial(
      [Self.found("0.0.0.0"), Self.found("0.0.0.0", "127.0.0.1")], options: .roomy.loopbackOnly(if: true))
    #expect(result.connected == [false, true])
    #expect(result.problems == [.notLoopback(host: "node.test", resolved: "0.0.0.0")])
  }

  @Test("A lookup that hangs takes one thread, and holds up neither other dials nor the end")
  func hanging() throws {
    let (script, stuck, answer) = (try Script(), Answers([nil]), try Self.found("127.0.0.1"))
    defer { stuck.gate.close() }
    script.reactor.resolver.lookUp = { $0 == "stuck.test" ? stuck.next() : answer }
    let port = try script.listen().port
    for _ in 0..<20 { _ = script.reactor.connect(to: try Address(parsing: "stuck.test:\(port)"), options: .roomy) }
    let other = script.reactor.connect(to: try Address(parsing: "node.test:\(port)"), options: .roomy)
    script.onConnected = { _ in script.reactor.stop() }
    script.run()
    #expect(script.connected == [other] && script.closed.count >= 21)
    #expect(stuck.hanging.load(ordering: .relaxed) <= 1)
  }

  @Test("A listener waits until its name has addresses that it may use, and listens at all of them")
  func listening() throws {
    let script = try Script()
    let port = try script.listen().port
    let resolver = Answers([try Self.found("0.0.0.0"), try Self.found("127.0.0.2", "127.0.0.3")])
    script.reactor.resolver.lookUp = { _ in resolver.next() }
    let reports = Mailbox<Resolver.Answer>(waking: script.reactor.waker)
    _ = try script.reactor.listen(on: Address(parsing: "node.test:\(port)"), options: .roomy.loopbackOnly(if: true)) {
      reports.put($0)
    }
    var told: [Resolver.Answer] = []
    script.onTurn = { _ in
      for report in reports.takeAll() {
        told.append(report)
        for address in (try? report.get()) ?? [] { _ = script.reactor.connect(to: address, options: .roomy) }
      }
      if script.accepted.count == 2 { script.reactor.stop() }
      return .never
    }
    script.run()
    #expect(told.first == .failure(.notLoopback(host: "node.test", resolved: "0.0.0.0")))
  }
}
