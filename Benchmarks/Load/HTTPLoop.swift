import QuartetBase
import QuartetBenchmarking
import QuartetNetwork
import Synchronization

/// A request that writes its own head and body.
protocol WrittenRequest: Sendable {
  func append(to bytes: inout [UInt8], for server: ServerURL, timeout: Interval)
}

extension GatewayRequest: WrittenRequest {
  func append(to bytes: inout [UInt8], for server: ServerURL, timeout: Interval) {
    append(to: &bytes, host: server.authority, timeout: timeout)
  }
}

/// What an ``HTTPLoop`` tells other threads of its connections.
final class HTTPStatus: Sendable {
  let openConnections = Atomic<Int>(0)
  /// The servers that are down now, with the cause.
  let failures = Mutex<[ServerURL: String]>([:])
}

/// One request on its way.
struct HTTPCall: Sendable {
  enum Failure: Error, Sendable {
    /// No byte of it was sent.
    case notSent(String)
    /// It was sent, and no answer came.
    case lost(String)
  }
  var request: any WrittenRequest
  /// How long the node may take; the answer must come a second later at the latest.
  var timeout: Interval
  var deadline: Moment
  var waiter: CheckedContinuation<Result<HTTPAnswer, Failure>, Never>
}

enum HTTPMessage: Sendable {
  case call(HTTPCall)
  case close
}

/// First in, first out; what was taken out gives its room back now and then.
struct Fifo<Element> {
  private var elements: [Element] = []
  private var taken = 0

  var first: Element? { taken < elements.count ? elements[taken] : nil }

  mutating func append(_ element: Element) { elements.append(element) }

  mutating func pop() -> Element? {
    guard let element = first else { return nil }
    taken += 1
    if taken == elements.count {
      elements.removeAll(keepingCapacity: true)
      taken = 0
    } else if taken >= 1_024, taken * 2 >= elements.count {
      elements.removeFirst(taken)
      taken = 0
    }
    return element
  }
}

/// The owner of a reactor whose connections each carry one request at a time, as HTTP's users have it. They are spread
/// over all nodes; one that breaks is made anew, to the next node that takes it, and moves back when its own returns.
final class HTTPLoop: ReactorHandler {
  private struct Node {
    var url: ServerURL
    var address: Address
    /// When it may be tried again. It is nil while the node is up.
    var downUntil: Moment?
    var lastHeard = Moment.zero
  }

  private struct Lane {
    enum State { case down, connecting, idle, busy }
    var node: Int
    var state = State.down
    var connection: ConnectionID?
    var tls: ClientTLS?
    var call: HTTPCall?
    /// When it began to be what it is.
    var since = Moment.zero
    /// Tells entries of the queue of idle lanes that no longer count.
    var turns = 0
  }

  private let reactor: Reactor
  private let mailbox: Mailbox<HTTPMessage>
  private let status: HTTPStatus
  private let context: ClientTLS.Context?
  /// The lanes that are connecting.
  private var connecting: Set<Int> = []
  private var nodes: [Node]
  private var lanes: [Lane]
  private var byConnection: [ConnectionID: Int] = [:]
  private var idle = Fifo<(lane: Int, turns: Int)>()
  private var waiting = Fifo<HTTPCall>()
  private var messages: [HTTPMessage] = []
  private var nextLook = Moment.zero

  private static let options = ConnectionOptions(outputBytesMax: 64 << 20, inputBytesMax: 128 << 20)
  /// A server gives up connections that rest for a minute; a request that is sent at that moment would be lost.
  private static let restMax = Interval.seconds(30)
  private static let connectMax = Interval.seconds(3)
  /// A thousand handshakes at once would time out.
  private static let connectingMax = 32
  /// How long a node that refused is passed over.
  private static let refusedPause = Interval.milliseconds(200)
  private static let look = Interval.milliseconds(50)

  init(
    _ reactor: Reactor, _ mailbox: Mailbox<HTTPMessage>, _ status: HTTPStatus, nodes: [ServerURL], tls: ClientTLS.Context?,
    connections: Int
  ) throws {
    precondition(!nodes.isEmpty && connections > 0, "\(connections) connections to \(nodes.count) nodes")
    self.reactor = reactor
    self.mailbox = mailbox
    self.status = status
    context = tls
    self.nodes = try nodes.map { Node(url: $0, address: try Address(parsing: $0.address)) }
    lanes = (0..<connections).map { Lane(node: $0 % nodes.count) }
  }

  // MARK: Sockets

  func accepted(_ connection: ConnectionID, on listener: ListenerID, from peer: Address) {
    preconditionFailure("the HTTP client has no listener, so it cannot accept a connection")
  }

  func connected(_ connection: ConnectionID) {
    guard let lane = byConnection[connection] else { return }
    let node = nodes[lanes[lane].node]
    guard node.url.usesTLS else { return rest(lane) }
    guard let context else { preconditionFailure("an https URL without a TLS context") }
    let tls = ClientTLS(context, host: node.address.host)
    lanes[lane].tls = tls
    reactor.send(connection, tls.output())
  }

  func cannotDial(_ connection: ConnectionID, problem: AddressProblem) {
    if let lane = byConnection[connection] { fail(lane, "\(problem)") }
  }

  func received(_ connection: ConnectionID, bytes: inout InputBuffer) {
    guard let lane = byConnection[connection] else { return bytes.removeAll() }
    nodes[lanes[lane].node].lastHeard = reactor.now
    guard let tls = lanes[lane].tls else { return readAnswer(lane, &bytes) }
    do {
      try tls.receive(bytes.take(bytes.count))
    } catch {
      return fail(lane, "\(error)")
    }
    if case let output = tls.output(), !output.isEmpty { reactor.send(connection, output) }
    if lanes[lane].state == .connecting, tls.isEstablished { rest(lane) }
    if !tls.plaintext.isEmpty { readAnswer(lane, &tls.plaintext) }
  }

  private func readAnswer(_ lane: Int, _ bytes: inout InputBuffer) {
    guard lanes[lane].state == .busy else {
      // An answer to nothing that was asked.
      bytes.removeAll()
      return drop(lane)
    }
    do {
      guard let answer = try bytes.withSpan({ span throws(HTTPAnswer.Malformed) in try HTTPAnswer(span) }) else {
        return
      }
      bytes.consume(answer.length)
      finish(lane, .success(answer))
      guard answer.keepsAlive, bytes.isEmpty else {
        bytes.removeAll()
        return drop(lane)
      }
      rest(lane)
    } catch {
      bytes.removeAll()
      finish(lane, .failure(.lost("the answer cannot be read: \(error)")))
      drop(lane)
    }
  }

  func closed(_ connection: ConnectionID, reason: CloseReason) {
    guard let lane = byConnection.removeValue(forKey: connection) else { return }
    if connecting.remove(lane) != nil { passOver(lanes[lane].node, "\(reason)") }
    lanes[lane].connection = nil
    lanes[lane].state = .down
    finish(lane, .failure(.lost("\(reason)")))
    if reason != .stopped { connect(lane) }
  }

  // MARK: Lanes

  /// To the next node that has not refused lately; without one the lane is looked at again later.
  private func connect(_ lane: Int) {
    guard connecting.count < Self.connectingMax else { return }
    for step in 0..<nodes.count {
      let node = (lane + step) % nodes.count
      guard mayDial(node) else { continue }
      let connection = reactor.connect(to: nodes[node].address, options: Self.options.loopbackOnly(if: !nodes[node].url.usesTLS))
      connecting.insert(lane)
      lanes[lane].tls = nil
      byConnection[connection] = lane
      lanes[lane].node = node
      lanes[lane].connection = connection
      lanes[lane].state = .connecting
      lanes[lane].since = reactor.now
      return
    }
  }

  /// Only one lane at a time tries a node that is down.
  private func mayDial(_ node: Int) -> Bool {
    guard let downUntil = nodes[node].downUntil else { return true }
    return downUntil <= reactor.now && !connecting.contains { lanes[$0].node == node }
  }

  private func passOver(_ node: Int, _ cause: String) {
    nodes[node].downUntil = reactor.now + Self.refusedPause
    status.failures.withLock { [url = nodes[node].url] in $0[url] = cause }
  }

  private func fail(_ lane: Int, _ cause: String, isNodeDown: Bool = true) {
    if isNodeDown { passOver(lanes[lane].node, cause) }
    finish(lane, .failure(.lost(cause)))
    drop(lane)
  }

  /// Closes a lane's connection and makes it anew. What it carried has been finished.
  private func drop(_ lane: Int) {
    connecting.remove(lane)
    if let connection = lanes[lane].connection {
      byConnection[connection] = nil
      reactor.close(connection)
    }
    lanes[lane].connection = nil
    lanes[lane].state = .down
    connect(lane)
  }

  private func rest(_ lane: Int) {
    connecting.remove(lane)
    if nodes[lanes[lane].node].downUntil.take() != nil {
      status.failures.withLock { [url = nodes[lanes[lane].node].url] in $0[url] = nil }
    }
    lanes[lane].state = .idle
    lanes[lane].since = reactor.now
    lanes[lane].turns += 1
    idle.append((lane, lanes[lane].turns))
  }

  private func finish(_ lane: Int, _ result: Result<HTTPAnswer, HTTPCall.Failure>) {
    guard let call = lanes[lane].call else { return }
    lanes[lane].call = nil
    call.waiter.resume(returning: result)
  }

  /// The connection that has rested longest, so that all nodes get their share.
  private func takeIdle() -> Int? {
    while let entry = idle.pop() {
      guard lanes[entry.lane].state == .idle, lanes[entry.lane].turns == entry.turns else { continue }
      if lanes[entry.lane].since + Self.restMax > reactor.now, nodes[lanes[entry.lane].node].downUntil == nil { return entry.lane }
      drop(entry.lane)
    }
    return nil
  }

  private func dispatch() {
    while waiting.first != nil, let lane = takeIdle(), let call = waiting.pop() {
      guard let connection = lanes[lane].connection else { preconditionFailure("an idle lane without a connection") }
      lanes[lane].call = call
      lanes[lane].state = .busy
      lanes[lane].since = reactor.now
      var bytes: [UInt8] = []
      call.request.append(to: &bytes, for: nodes[lanes[lane].node].url, timeout: call.timeout)
      reactor.send(connection, lanes[lane].tls?.output(adding: bytes) ?? bytes)
    }
  }

  // MARK: Turns

  func turn(at now: Moment) -> Moment {
    mailbox.takeAll(into: &messages)
    for message in messages {
      switch message {
      case .call(let call): waiting.append(call)
      case .close: reactor.stop()
      }
    }
    messages.removeAll(keepingCapacity: true)
    if now >= nextLook {
      nextLook = now + Self.look
      lookAround(now)
    }
    dispatch()
    return nextLook
  }

  /// What only time tells: who takes too long, and who may be tried again.
  private func lookAround(_ now: Moment) {
    status.openConnections.store(lanes.count { $0.state == .idle || $0.state == .busy }, ordering: .relaxed)
    for lane in lanes.indices {
      // A node that answers on other connections is busy, and not down.
      let isSilent = nodes[lanes[lane].node].lastHeard <= lanes[lane].since && lanes[lane].since + Self.connectMax <= now
      switch lanes[lane].state {
      case .down: connect(lane)
      case .connecting:
        guard lanes[lane].since + Self.connectMax <= now else { continue }
        fail(lane, "connecting timed out", isNodeDown: isSilent)
      case .busy:
        guard let call = lanes[lane].call, call.deadline + .seconds(1) <= now else { continue }
        fail(lane, "no answer in time", isNodeDown: isSilent)
      case .idle:
        let own = lane % nodes.count
        if lanes[lane].node != own, connecting.count < min(Self.connectingMax, lanes.count / 2), mayDial(own) { drop(lane) }
      }
    }
    // All calls have much the same patience, so the first of them is the first to lose it.
    while let call = waiting.first, call.deadline <= now {
      _ = waiting.pop()
      call.waiter.resume(returning: .failure(.notSent("no connection was free in time")))
    }
  }

  /// After the reactor's end: nobody is left waiting.
  func abandon() {
    mailbox.takeAll(into: &messages)
    for case .call(let call) in messages { waiting.append(call) }
    while let call = waiting.pop() { call.waiter.resume(returning: .failure(.notSent("the client is closed"))) }
  }
}
