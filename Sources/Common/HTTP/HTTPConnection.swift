import QuartetBase
import QuartetNetwork

/// What all connections of a server hold together. Used on its thread alone.
final class HeldBytes {
  /// Of answers that wait for an answer before them.
  fileprivate(set) var answers = 0
  let bodies: UnfinishedBodies

  init(limits: HTTPLimits) { bodies = UnfinishedBodies(limits: limits) }
}

/// What the server keeps of one connection: the parser, and the requests that wait for their answers, in their order.
final class HTTPConnection {
  struct Pending {
    var context: ResponseWriter.Context
    var response: HTTPResponse?
  }

  /// Where its large upload stands in ``UploadTurns``.
  enum Turn { case waiting, granted }

  let id: ConnectionID
  let peer: Address
  let local: Address
  var parser: HTTPRequestParser
  private(set) var pending: [Pending] = []
  /// The sequence of the first of `pending`.
  private var firstSequence: UInt64 = 0
  private let held: HeldBytes
  /// No further request is taken: the connection ends with the last of `pending`.
  var takesNoMore = false
  /// Reading waits for answers to be given or to be read by the peer.
  var isPaused = false
  /// It is nil unless a large upload is being read or answered.
  var turn: Turn?
  /// The peer has ended its side.
  var hasEnded = false
  /// The answer that is being sent in pieces. It is the last of the connection.
  var streaming: (stream: HTTPStream, context: ResponseWriter.Context)?

  /// Since when the present wait lasts (what for, see `deadline`).
  var waitsSince: Moment
  /// When the first byte came of the request that is being read.
  private var begun = Moment.zero
  /// Its body, as it is counted in `held`.
  private(set) var body: UnfinishedBodies.Body?
  /// Unsent output when its progress was last judged.
  var outputSeen = 0
  /// The entry in the queue of deadlines that counts.
  var scheduled = Moment.never

  init(id: ConnectionID, peer: Address, local: Address, limits: HTTPLimits, held: HeldBytes, now: Moment) {
    self.id = id
    self.held = held
    self.peer = peer
    self.local = local
    parser = HTTPRequestParser(limits: limits)
    waitsSince = now
  }

  deinit {
    dropPending()
    streaming?.stream.close()
    if let body { held.bodies.remove(body) }
  }

  /// Bytes of it have been parsed.
  /// - Parameter before: where the parser stood then.
  /// - Parameter sender: is asked once for each body that does not come whole.
  func noteParsed(
    since before: HTTPRequestParser.Phase, taken: Bool, at now: Moment, sender: (HTTPRequest) -> UnfinishedBodies.Sender
  ) {
    if before == .idle || taken { begun = now }
    if let body { held.bodies.remove(body) }
    // The next request of a connection may show another token.
    let known = taken ? nil : body?.sender
    body = parser.pending.map {
      UnfinishedBodies.Body(sender: known ?? sender($0), bytes: $0.body.count, hasTurn: turn == .granted)
    }
    if let body { held.bodies.add(body) }
  }

  /// The time that an upload has waited for its turn does not count against its sender.
  func grantTurn(at now: Moment) {
    turn = .granted
    begun = now
    waitsSince = now
  }

  /// Adds a request; returns its sequence.
  func append(_ context: ResponseWriter.Context, response: HTTPResponse? = nil) -> UInt64 {
    pending.append(Pending(context: context, response: response))
    held.answers += response?.body.count ?? 0
    return firstSequence + UInt64(pending.count - 1)
  }

  func answer(_ sequence: UInt64, _ response: HTTPResponse) {
    guard sequence >= firstSequence, sequence - firstSequence < UInt64(pending.count) else {
      response.stream?.close()
      return
    }
    pending[Int(sequence - firstSequence)].response = response
    held.answers += response.body.count
  }

  /// Takes out the first request if it is answered.
  func takeAnswered() -> (context: ResponseWriter.Context, response: HTTPResponse)? {
    guard let first = pending.first, let response = first.response else { return nil }
    pending.removeFirst()
    held.answers -= response.body.count
    firstSequence += 1
    return (first.context, response)
  }

  func dropPending() {
    firstSequence += UInt64(pending.count)
    for request in pending {
      held.answers -= request.response?.body.count ?? 0
      request.response?.stream?.close()
    }
    pending = []
  }

  /// When the present wait has lasted too long.
  func deadline(_ limits: HTTPLimits) -> Moment {
    if pending.isEmpty && (streaming != nil || isPaused || parser.phase == .idle) { return waitsSince + limits.idleTimeout }
    if takesNoMore || isPaused { return .never }
    switch parser.phase {
    case .idle: return .never
    case .header: return min(waitsSince + limits.headerTimeout, begun + limits.requestTimeout)
    // A peer that waits for `100 Continue` behind earlier answers is waiting for us.
    case .body:
      if turn == .waiting { return waitsSince + limits.turnTimeout }
      if parser.wantsContinue && !pending.isEmpty { return .never }
      return min(waitsSince + limits.bodyTimeout, begun + limits.requestTimeout)
    }
  }
}
