public import QuartetBase
public import QuartetNetwork
import Synchronization

/// An HTTP/1.1 server (RFC 9110, 9112) on a thread of its own.
///
/// Without TLS its owner sees to it that `address` is one on which that is allowed.
/// An answer is whole, or has an ``HTTPStream``.
public final class HTTPServer: Sendable {
  private enum State {
    case new
    case running(WorkerThread, ServerControl)
    case stopped
  }

  /// How the server uses TLS. A client need not show a certificate: the handler decides what it gets without one.
  public struct TLS: Sendable {
    let options: TLSOptions
    let failed: @Sendable (Address, TLSError) -> Void
    /// Told of each certificate that a client shows, on the server's thread.
    package var shown: @Sendable (TLSIdentity) -> Void = { _ in }

    /// - Parameter failed: told of each connection on which TLS fails, on the server's thread.
    public init(_ credentials: TLSCredentials, failed: @escaping @Sendable (Address, TLSError) -> Void) {
      options = TLSOptions(credentials, allowsAnonymous: true)
      self.failed = failed
    }
  }

  /// Returns who sends a request whose body is still coming, or nil if its certificate and headers prove nobody.
  public typealias Proof = @Sendable (HTTPRequest) -> Principal?

  private let address: Address
  private let limits: HTTPLimits
  private let proving: Proof?
  private let refusing: @Sendable (HTTPRefusal) -> HTTPResponse
  private let handler: @Sendable (HTTPRequest, HTTPResponder) -> Void
  private let tls: TLS?
  private let state = Mutex(State.new)

  /// - Parameters:
  ///   - proving: gives each caller a share of the unfinished bodies; called on the server's thread. Nil if no caller
  ///     can be proven.
  ///   - refusing: words the server's own refusals in the form of the handler's; called on the server's thread.
  ///   - handler: called on the server's thread for every request, so it must not block; it answers there and then or
  ///     keeps the responder.
  public init(
    address: Address, limits: HTTPLimits = HTTPLimits(), tls: TLS? = nil, proving: Proof? = nil,
    refusing: @escaping @Sendable (HTTPRefusal) -> HTTPResponse = { $0.response },
    handler: @escaping @Sendable (HTTPRequest, HTTPResponder) -> Void
  ) {
    self.address = address
    self.limits = limits
    self.tls = tls
    self.proving = proving
    self.refusing = refusing
    self.handler = handler
  }

  /// Serves from now on.
  /// - Parameter report: told where it listens, or why it does not yet listen at a host name.
  /// - Returns: the address, with the port that the system chose if 0 was asked for.
  /// - Throws: ``NetworkError`` if the address cannot be had, or the server was started before.
  public func start(report: @escaping ListenReport = { _ in }) throws(NetworkError) -> Address {
    try state.withLock { state throws(NetworkError) in
      guard case .new = state else { throw .invalidState("an HTTP server can only be started once") }
      let reactor = try Reactor()
      let options = ConnectionOptions(
        outputBytesMax: limits.outputBytesMax, outputBytesLow: limits.outputBytesLow, keepsOpenAfterEnd: true,
        // Nothing else would end a quiet stream whose peer's machine has gone.
        unacknowledgedMax: limits.idleTimeout)
      let (listener, actual) = try reactor.listen(on: address, options: options, tls: tls?.options, report: report)
      reactor.limit(listener, toSockets: limits.socketsMax)
      let control = ServerControl(waking: reactor.waker)
      let loop = ServerLoop(reactor, listener, limits, tls, control, proving, refusing, handler)
      let thread = try WorkerThread(name: "http") { reactor.run(loop) }
      state = .running(thread, control)
      return actual
    }
  }

  /// Takes no further connections and requests, sends the answers that are under way, at most for
  /// ``HTTPLimits/stopTimeout``, and returns when everything is closed. Not to be called by the handler, which runs on
  /// the thread that this waits for.
  public func stop() {
    let running = state.withLock { state in
      let before = state
      state = .stopped
      return before
    }
    guard case .running(let thread, let control) = running else { return }
    control.stop()
    thread.join()
  }

  deinit {
    // Without this the thread would serve for ever; it is not waited for, as this may be that very thread.
    state.withLock { if case .running(_, let control) = $0 { control.stop() } }
  }
}
