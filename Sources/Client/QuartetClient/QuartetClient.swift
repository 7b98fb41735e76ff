public import QuartetBase
import QuartetClientCore
import QuartetModel
public import QuartetNetwork
import Synchronization
public import QuartetWire

/// A connection to a cluster: finds the leader of each keyspace, keeps one session in each, resends what got no
/// answer so that it happens once, and follows the cluster when nodes come, go, hang or are cut off.
///
/// One thread and one connection to each node serve any number of calls at once. A call ends by its time-out at the
/// latest. Cancelling the task that waits ends its call with `cancelled` and the outcome as far as it is known: a
/// write that is on its way may still be applied.
///
/// Sessions are opened by the first write to a keyspace and end ``Options/sessionTimeToLive`` (log time) after the
/// last one; the next write opens another. Nothing has to be kept alive meanwhile.
public final class QuartetClient: Sendable {
  public struct Options: Hashable, Sendable {
    /// For the nodes' logs and status.
    public var name: String
    /// Reads prefer nodes of this nation; nil: none in particular.
    public var nation: Nation?
    /// Reads prefer this node before all others, as long as it is well.
    public var preferredNode: String?
    /// Of calls that do not say their own.
    public var timeout: Interval
    /// How long a session outlives its last command, in the log time of its keyspace; at most
    /// `Limits.keepForMax`.
    public var sessionTimeToLive: Interval
    /// Writes of one keyspace that may wait for a place in the session's window; one more is refused as `overloaded`.
    public var queueMax: Int
    /// The client's certificate; by default what the environment names. The files are read again for each new connection,
    /// and each second once they are due, so they can be renewed. nil: plaintext, to loopback addresses alone.
    public var tls: TLSFiles?
    /// The suppliers whose nodes the client refuses. A cluster file adds those that it lists.
    public var refused = RefusedSuppliers()
    var hook: EventHook?
    /// Whether a service made the client, and not one of Quartet's own programs.
    var isOfService = false

    public init(
      name: String = "client", nation: Nation? = nil, preferredNode: String? = nil, timeout: Interval = .seconds(10),
      sessionTimeToLive: Interval = .seconds(3_600), queueMax: Int = 16_384, tls: TLSFiles? = .environment
    ) {
      self.name = name
      self.nation = nation
      self.preferredNode = preferredNode
      self.timeout = timeout
      self.sessionTimeToLive = sessionTimeToLive
      self.queueMax = queueMax
      self.tls = tls
    }
  }

  private let mailbox: Mailbox<LoopMessage>
  private let nextCall = Atomic<UInt64>(0)
  /// Guards the order of calls and the end: what is put before the end is answered, nothing is put after it.
  private let isClosed = Mutex(false)
  private let thread: WorkerThread
  private let hasStopped = Latch()
  package let usesTLS: Bool
  let reporter: EventReporter?
  let locks = HeldLocks()
  /// Is told if an address leads to another node, in the cases where a command goes on without that node's answer.
  package let warnOfOtherNode: @Sendable (String) -> Void

  /// Starts connecting in the background; calls may be made at once.
  ///
  /// - Parameter nodes: client addresses as `host:port`, of one or more nodes; the others are learned from them. A
  ///   host name is resolved each time it is dialled, so it need not resolve yet.
  /// - Throws: `invalidArgument` for an address that cannot be read or none at all, and for TLS files that cannot be
  ///   used; `internal` if the system gives no thread or epoll instance.
  public convenience init(nodes: [String], options: Options = Options()) throws(QuartetError) {
    var credentials: TLSCredentials?
    do {
      if let files = options.tls { credentials = try TLSCredentials(files) }
    } catch {
      throw QuartetError(code: .invalidArgument, outcome: .notApplied, message: "\(error)")
    }
    var options = options
    options.isOfService = true
    try self.init(nodes: nodes, options: options, credentials: credentials, reloads: true)
  }

  /// With `credentials` in place of ``Options/tls``. A node shares its own, which know what is revoked.
  package init(
    nodes: [String], options: Options, credentials: TLSCredentials?, reloads: Bool = false,
    warnOfOtherNode: @escaping @Sendable (String) -> Void = { _ in }
  ) throws(QuartetError) {
    self.warnOfOtherNode = warnOfOtherNode
    guard !nodes.isEmpty else {
      throw QuartetError(code: .invalidArgument, outcome: .notApplied, message: "a client needs a node's address")
    }
    for node in nodes { try Self.check(address: node) }
    guard options.sessionTimeToLive > .zero, options.sessionTimeToLive <= Limits.keepForMax else {
      throw QuartetError(
        code: .invalidArgument, outcome: .notApplied,
        message: "sessionTimeToLive must be greater than 0 and at most \(Limits.keepForMax.milliseconds / 1_000) s")
    }
    if !options.refused.isEmpty {
      if let problem = credentials == nil ? "it needs TLS, so set a certificate" : options.refused.problem {
        let message = "the list of refused suppliers cannot be used: \(problem)"
        throw QuartetError(code: .invalidArgument, outcome: .notApplied, message: message)
      }
      credentials?.revocations = options.refused.revocations
    }
    var configuration = ClientConfiguration(
      addresses: nodes, name: options.name, nation: options.nation?.description ?? "",
      preferredNode: options.preferredNode ?? "", timeout: options.timeout,
      sessionTimeToLive: options.sessionTimeToLive, queueMax: options.queueMax)
    // A server proves no ages, because time passes for its callers while its machine is paused.
    configuration.machine = options.isOfService ? BootID.number : nil
    // When many clients connect at once, handshakes wait at the node. Giving up early would only add more of them.
    if credentials != nil {
      configuration.connectTimeout = .seconds(5)
      configuration.handshakeTimeout = .seconds(15)
    }
    usesTLS = credentials != nil
    var generator = SystemRandomNumberGenerator()
    let machine = ClientMachine(configuration, seed: generator.next())
    do {
      let reactor = try Reactor()
      mailbox = Mailbox(waking: reactor.waker)
      reporter = try options.hook.map(EventReporter.init)
      let loop = ClientLoop(
        reactor, mailbox, machine, credentials, reloads: reloads, refusesSuppliers: !options.refused.isEmpty,
        reporter: reporter)
      thread = try WorkerThread(name: "quartet-client") { [hasStopped] in
        reactor.run(loop)
        hasStopped.open()
      }
    } catch {
      throw QuartetError(code: .internal, outcome: .notApplied, message: "\(error)")
    }
  }

  deinit { close() }

  static func check(address: String) throws(QuartetError) {
    do {
      _ = try Address(parsing: address)
    } catch {
      throw QuartetError(code: .invalidArgument, outcome: .notApplied, message: "\(error)")
    }
  }

  /// Ends every call as `cancelled`, gives the sessions back and closes the connections. Calls made later fail. Calls
  /// after the first do nothing. It does not wait, so a process that is about to exit needs ``shutdown()``.
  public func close() { stop(with: .close) }

  /// Cancels the bodies of the locks that the client holds, frees those locks, and closes the client. It returns when the
  /// cluster has closed its sessions and the hook has had all events. It waits at most two seconds for the locks, two for
  /// the sessions, and one for the hook. It also works in a cancelled task.
  ///
  /// ```swift
  /// try await keyspace.put("job/last-run", today)
  /// await quartet.shutdown()
  /// ```
  @_disfavoredOverload
  public func shutdown() async {
    await locks.freeAll(within: .seconds(2))
    stop(with: .shutDown(timeout: .seconds(2)))
    await hasStopped.wait()
    await reporter?.unreported.wait(atMost: .seconds(1))
  }

  /// Replaces ``Options/refused`` in a running client, which forgets what only the newly refused suppliers told it.
  package func refuse(_ refused: RefusedSuppliers) {
    isClosed.withLock { if !$0 { mailbox.put(.refuse(refused)) } }
  }

  private func stop(with message: LoopMessage) {
    isClosed.withLock { isClosed in
      guard !isClosed else { return }
      isClosed = true
      mailbox.put(message)
    }
  }

  /// What the client can reach at present, for a readiness check. Reading it asks each connected node who leads. That
  /// takes one round trip, or at most a second if nodes do not answer.
  ///
  /// ```swift
  /// let status = await quartet.state.isReady ? 200 : 503
  /// ```
  @_disfavoredOverload
  public var state: State {
    get async {
      let view = await withCheckedContinuation { (waiter: CheckedContinuation<ClientView, Never>) in
        isClosed.withLock { isClosed in
          if isClosed { waiter.resume(returning: ClientView()) } else { mailbox.put(.view(waiter)) }
        }
      }
      return State(view)
    }
  }

  /// Blocks until the ends of the sessions are sent. A process that exits at once would leave them open for an hour.
  package func closeBeforeExit() {
    close()
    thread.join()
  }

  /// The keyspace of this name; whether there is one shows at the first call.
  public func keyspace(_ name: String) -> Keyspace { Keyspace(client: self, name: name) }

  // MARK: Administration

  /// The routing, as some node knows it.
  public func cluster(timeout: Interval? = nil) async throws(QuartetError) -> ClusterMap {
    let reply = try await ask(.cluster, of: .any, timeout)
    guard case .cluster(let map) = reply.body else { throw .unexpected(reply) }
    return map
  }

  /// Everything that an administrator sees of a node, by its name.
  public func status(of node: String, timeout: Interval? = nil) async throws(QuartetError) -> NodeStatus {
    let reply = try await ask(.status, of: .named(node), timeout)
    guard case .status(let status) = reply.body else { throw .unexpected(reply) }
    return status
  }

  /// The same of whoever answers at an address.
  public func status(at address: String, timeout: Interval? = nil) async throws(QuartetError) -> NodeStatus {
    try Self.check(address: address)
    let reply = try await ask(.status, of: .address(address), timeout)
    guard case .status(let status) = reply.body else { throw .unexpected(reply) }
    return status
  }

  /// Who answers at an address, before and after genesis.
  public func identity(at address: String, timeout: Interval? = nil) async throws(QuartetError) -> NodeIdentity {
    try Self.check(address: address)
    let reply = try await ask(.identity, of: .address(address), timeout)
    guard case .identity(let identity) = reply.body else { throw .unexpected(reply) }
    return identity
  }

  /// Gives a genesis record to the node at an address; returns when the node has it on disk. Harmless for a node that
  /// has the same already; one that has another refuses (`invalidArgument`).
  public func send(
    _ genesis: Genesis, to address: String, timeout: Interval? = nil
  ) async throws(QuartetError) {
    try Self.check(address: address)
    let reply = try await ask(.genesis(genesis.encoded), of: .address(address), timeout)
    guard case .done = reply.body else { throw .unexpected(reply) }
  }

  /// Digests of live rows that one node recomputes from its rows, one slice.
  public func digest(
    of keyspace: String, at node: String, _ query: DigestQuery, timeout: Interval? = nil
  ) async throws(QuartetError) -> Reply<DigestResult> {
    let reply = try await ask(.digest(keyspace: keyspace, query), of: .named(node), timeout)
    guard case .digest(let result) = reply.body else { throw .unexpected(reply) }
    return Reply(result, origin: Origin(reply.header))
  }

  /// Asks the keyspace's leader to hand over, to `node`, or to the best (nil). Returns when it has begun:
  /// `cluster` tells who leads.
  public func transferLeadership(
    of keyspace: String, to node: String? = nil, timeout: Interval? = nil
  ) async throws(QuartetError) {
    let reply = try await ask(.transfer(keyspace: keyspace, to: node ?? ""), of: .leader(keyspace), timeout)
    guard case .done = reply.body else { throw .unexpected(reply) }
  }

  private func ask(
    _ body: ClientRequest.Body, of target: Call.NodeTarget, _ timeout: Interval?
  ) async throws(QuartetError) -> ClientReply {
    try await perform(Call(.ask(body, of: target), timeout: timeout))
  }

  // MARK: Calls

  /// Hands a call to the client's thread and waits for its end.
  /// - Parameter mayBeRepeat: another call may have sent the same write, which a failure of this one says nothing about.
  func perform(_ call: Call, mayBeRepeat: Bool = false) async throws(QuartetError) -> ClientReply {
    let id = CallID(nextCall.wrappingAdd(1, ordering: .relaxed).newValue)
    let ticket = Ticket()
    let begun = reporter == nil ? .zero : Clock.now()
    reporter?.unreported.begin()
    defer { reporter?.unreported.end() }
    let (result, attempts) = await withTaskCancellationHandler {
      await withCheckedContinuation { (waiter: Waiter) in
        if let failure = submit(id, call, ticket, waiter) { waiter.resume(returning: (.failure(failure), 0)) }
      }
    } onCancel: {
      if ticket.cancel() { mailbox.put(.cancel(id)) }
    }
    return try conclude(call, result, attempts: attempts, since: begun, mayBeRepeat: mayBeRepeat)
  }

  /// Not part of `perform`, because the variables of an async function take room on the heap.
  @inline(never)
  private func conclude(
    _ call: Call, _ result: Result<ClientReply, CallFailure>, attempts: Int, since begun: Moment, mayBeRepeat: Bool
  ) throws(QuartetError) -> ClientReply {
    switch result {
    case .success(let reply):
      reporter?.report(call.body, since: begun, attempts: attempts, error: call.body.error(in: reply))
      return reply
    case .failure(let failure):
      var error = QuartetError(failure)
      if mayBeRepeat, error.outcome == .notApplied, !error.code.isFinal { error.outcome = .unknown }
      reporter?.report(call.body, since: begun, attempts: attempts, error: error)
      throw error
    }
  }

  /// Reports a call that is refused before it is sent, and returns its error.
  func refusing(_ call: Call, _ error: QuartetError) -> QuartetError {
    reporter?.report(call.body, since: Clock.now(), attempts: 0, error: error)
    return error
  }

  /// Returns why the call cannot be made; then the waiter is still the caller's.
  private func submit(_ id: CallID, _ call: Call, _ ticket: Ticket, _ waiter: Waiter) -> CallFailure? {
    // The woken thread often takes this one's processor. Under the lock, that would make all other callers spin.
    defer { mailbox.wake() }
    return isClosed.withLock { isClosed in
      guard !isClosed else {
        return CallFailure(code: .cancelled, outcome: .notApplied, message: "the client is closed")
      }
      let isSubmitted = ticket.submit { mailbox.putQuietly(.call(id, call, waiter)) }
      guard isSubmitted else {
        return CallFailure(code: .cancelled, outcome: .notApplied, message: "cancelled before it was sent")
      }
      return nil
    }
  }
}

/// Orders a call's submission and its cancellation, which may come from another thread before, amid or after it.
private final class Ticket: Sendable {
  private enum Phase {
    case new
    case submitted
    case cancelled
  }
  private let phase = Mutex(Phase.new)

  /// Runs `put` unless the call was cancelled before; tells whether it ran.
  func submit(_ put: () -> Void) -> Bool {
    phase.withLock { phase in
      guard case .new = phase else { return false }
      phase = .submitted
      put()
      return true
    }
  }

  /// Tells whether the call was submitted, so that its end must be asked for.
  func cancel() -> Bool {
    phase.withLock { phase in
      if case .submitted = phase { return true }
      phase = .cancelled
      return false
    }
  }
}

extension Origin {
  init(_ header: ReplyHeader) {
    self.init(
      keyspace: header.keyspace, revision: header.revision, node: header.node, nation: header.nation,
      cluster: header.cluster, term: header.term, clusterTime: header.time)
  }
}

extension QuartetError {
  static func unexpected(_ reply: ClientReply) -> QuartetError {
    malformed("the response type does not match the request", outcome: .unknown, node: reply.header.node)
  }
}
