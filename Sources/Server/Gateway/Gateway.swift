import QuartetBase
public import QuartetHTTP
import QuartetJSON
package import QuartetNetwork
public import QuartetClient
import QuartetRights
public import QuartetWire

/// Everything that a node serves over HTTP: keys and values in etcd's v3 JSON shape under `/keyspaces/{keyspace}/v3`,
/// health and metrics. `GET /` names the routes. Without TLS whatever comes in on another address than loopback is refused, but
/// for `/livez`, `/readyz` and `/metrics`. With TLS all but `/livez` and `/readyz` needs a certificate or a token.
///
/// What differs from etcd is refused by name, never done otherwise in silence: an answer is etcd's, or an error with
/// gRPC's code for it. Beyond etcd's fields an answer's header tells `keyspace`, `node` and `nation`, and of a stale
/// one `stale` and `age_ms`; an error tells `reason`, and `outcome`: whether a write was applied.
///
/// Where it is stricter than etcd: unknown fields, compares whose value does not go with their target, and range
/// deletes that end before they start are refused. A range without a limit is refused when its answer would have more
/// than ``GatewayLimits/rangeBytesMax`` bytes; one with a limit ends there and says `more`. Ranges within a transaction
/// are linearizable, whatever `serializable` says.
public final class Gateway: Sendable {
  /// Returns the callers whose certificates the node watches.
  package typealias CallerCertificates = @Sendable () -> [SeenCertificates.Holder]

  private let stores: any Stores
  private let node: String
  /// The keyspace of a plain `/v3`.
  private let etcdKeyspace: String?
  private let limits: GatewayLimits
  private let probe: StatusProbe
  private let admission: Admission
  /// Lease renewals have their own places, so that other requests cannot make a lease end.
  private let renewals: Admission
  private let syncs: Admission
  private let watches: Admission
  private let tls: (@Sendable () -> TLSState)?
  private let noteRefusal: @Sendable (String) -> Void
  private let refusals: GatewayRefusals
  private let certificates: CallerCertificates
  private let metrics = HTTPMetrics()
  private let localMetrics: LocalMetrics
  package typealias PagedRangeReport = @Sendable (_ caller: String, _ keyspace: String, _ keys: Int, Interval) -> Void
  private let notePagedRange: PagedRangeReport

  /// - Parameters:
  ///   - client: reaches the cluster by way of this node or another; requests go through its sessions.
  ///   - node: this node's name; `/readyz?sync` reads through it and no other.
  ///   - status: asks the node's reactor for its status and whether it is ready; answered once, on any thread, or never
  ///     if the reactor is stuck.
  public convenience init(
    client: QuartetClient, node: String,
    status: @escaping @Sendable (@escaping @Sendable (NodeStatus, Bool) -> Void) -> Void
  ) {
    self.init(client: client, node: node, limits: GatewayLimits(), status: status)
  }

  /// The same with bounds of its own.
  public convenience init(
    client: QuartetClient, node: String, limits: GatewayLimits,
    status: @escaping @Sendable (@escaping @Sendable (NodeStatus, Bool) -> Void) -> Void
  ) {
    self.init(stores: ClientStores(client: client), node: node, limits: limits, status: status)
  }

  /// The same for a node that may have TLS.
  /// - Parameter noteRefusal: is told why a caller was refused for lack of rights.
  public convenience init(
    client: QuartetClient, node: String, tls: (@Sendable () -> TLSState)?,
    noteRefusal: @escaping @Sendable (String) -> Void = { _ in },
    status: @escaping @Sendable (@escaping @Sendable (NodeStatus, Bool) -> Void) -> Void
  ) {
    self.init(
      stores: ClientStores(client: client), node: node, limits: GatewayLimits(), status: status, tls: tls,
      noteRefusal: noteRefusal)
  }

  package convenience init(
    client: QuartetClient, node: String, tls: (@Sendable () -> TLSState)?,
    noteRefusal: @escaping @Sendable (String) -> Void, refusals: GatewayRefusals, etcdKeyspace: String?,
    certificates: @escaping CallerCertificates, localMetrics: LocalMetrics, notePagedRange: @escaping PagedRangeReport,
    status: @escaping @Sendable (@escaping @Sendable (NodeStatus, Bool) -> Void) -> Void
  ) {
    self.init(
      stores: ClientStores(client: client), node: node, limits: GatewayLimits(), status: status, tls: tls,
      noteRefusal: noteRefusal, refusals: refusals, etcdKeyspace: etcdKeyspace, certificates: certificates,
      localMetrics: localMetrics, notePagedRange: notePagedRange)
  }

  init(
    stores: any Stores, node: String, limits: GatewayLimits, status: @escaping StatusProbe.Source,
    tls: (@Sendable () -> TLSState)? = nil, noteRefusal: @escaping @Sendable (String) -> Void = { _ in },
    refusals: GatewayRefusals = GatewayRefusals(), etcdKeyspace: String? = nil,
    certificates: @escaping CallerCertificates = { [] }, localMetrics: LocalMetrics = LocalMetrics(),
    notePagedRange: @escaping PagedRangeReport = { _, _, _, _ in }
  ) {
    self.notePagedRange = notePagedRange
    self.localMetrics = localMetrics
    self.certificates = certificates
    self.etcdKeyspace = etcdKeyspace
    self.noteRefusal = noteRefusal
    self.refusals = refusals
    self.tls = tls
    self.stores = stores
    self.node = node
    self.limits = limits
    probe = StatusProbe(patience: limits.aliveWithin, source: status)
    admission = Admission(requestsMax: limits.requestsMax, bytesMax: limits.bytesMax)
    renewals = Admission(requestsMax: limits.requestsMax, bytesMax: limits.bytesMax / 4)
    syncs = Admission(requestsMax: limits.syncsMax, bytesMax: .max)
    watches = Admission(requestsMax: limits.watchesMax, bytesMax: limits.bytesMax)
  }

  /// A refusal of the HTTP server's own, in the form of every other error.
  public static func response(to refusal: HTTPRefusal) -> HTTPResponse { GatewayError(refusal).response }

  /// Tells the HTTP server who sends a request. It is nil without TLS, where nobody can be proven.
  package var proof: HTTPServer.Proof? {
    guard let tls else { return nil }
    return { try? tls().caller(of: $0, at: Clock.wall()).principal }
  }

  /// Answers a request now or later. Called on the HTTP server's thread; it does not block.
  public func handle(_ request: HTTPRequest, _ responder: HTTPResponder) { handle(request) { responder.respond($0) } }

  /// - Parameter answer: called once.
  func handle(_ request: HTTPRequest, answer: @escaping @Sendable (HTTPResponse) -> Void) {
    let match = RouteMatch(request, etcdKeyspace: etcdKeyspace)
    let exchange = Exchange(match.route, request, metrics, answer: answer)
    let state = match.route.isProbe ? nil : tls?()
    var caller: Caller?
    if request.isEncrypted {
      do {
        if !match.route.isProbe {
          caller = try (state ?? TLSState(expires: .zero, knowsRevocations: true)).caller(of: request, at: Clock.wall())
        }
      } catch {
        if error.code == .unauthenticated { noteRefusal(error.explanation) }
        return exchange.respond(error)
      }
    } else {
      guard match.route.isOpen || request.local?.isLoopback ?? true else { return exchange.respond(.plaintext()) }
    }
    guard !request.isFromForeignPage else { return exchange.respond(.foreignOrigin()) }
    guard match.route.takes(request.method) else {
      return exchange.respond(.wrongMethod(allow: match.route.allow))
    }
    switch match.route {
    case .server: exchange.respond(HTTPResponse(.noContent, headers: ["allow": match.route.allow]))
    case .root: exchange.respond(.text(.ok, RouteMatch.index))
    case .version: exchange.respond(.json(.ok, EtcdAnswer.version.serialized()))
    case .livez: probe.ask(within: limits.aliveWithin) { exchange.respond(Readiness.live($0)) }
    case .readyz: answerReadiness(exchange)
    case .metrics: Task { exchange.respond(metricsPage(await probe.ask(within: limits.aliveWithin))) }
    case .watch: Task { await answerWatch(match, exchange, Self.boundedShare(of: caller, state)) }
    case .unknown: exchange.respond(.unknownPath())
    case .noKeyspace: exchange.respond(.noKeyspace())
    case .unimplemented: exchange.respond(.unimplemented("this part of etcd's API is not supported"))
    case .put, .range, .deleteRange, .transaction, .compaction, .status, .outcome, .keyspaces, .grant, .keepAlive, .revoke,
      .timeToLive, .leases, .members:
      answerFromStore(match, exchange, caller, state)
    }
  }

  // MARK: The store

  private static func boundedShare(of caller: Caller?, _ state: TLSState?) -> Share? {
    guard let caller, let share = state?.rules.share(of: caller), share.isBounded else { return nil }
    return share
  }

  private func answerFromStore(_ match: RouteMatch, _ exchange: Exchange, _ caller: Caller?, _ state: TLSState?) {
    guard state?.knowsRevocations ?? true else { return exchange.respond(.unknownRevocations()) }
    let name = Self.boundedShare(of: caller, state)?.name
    let isRenewal = match.route == .keepAlive
    @Sendable func refuse(_ error: GatewayError) { exchange.respond(isRenewal ? error.ofRenewal : error) }
    let places = isRenewal ? renewals : admission
    guard let ticket = places.enter(match.keyspace, for: name, bytes: exchange.request.body.count) else {
      return refuse(.overloaded("too many requests are under way; try again later"))
    }
    Task {
      do throws(GatewayError) {
        let response = HTTPResponse.json(.ok, try await answer(match, exchange.request, ticket, caller, state))
        // Before the answer, so that a caller who has it finds the room that it took.
        ticket.leave()
        exchange.respond(response)
      } catch {
        ticket.leave()
        refuse(error)
      }
    }
  }

  private func answer(
    _ match: RouteMatch, _ request: HTTPRequest, _ ticket: Admission.Ticket, _ caller: Caller?, _ state: TLSState?
  ) async throws(GatewayError) -> [UInt8] {
    let headers = try CallHeaders(request.headers, limits: limits)
    let showsStatus = [.keyspaces, .status, .members].contains(match.route)
    if showsStatus, let caller, let refusal = state?.rules.refusal(of: .seeStatus, in: "", by: caller) {
      noteRefusal(refusal.message)
      throw GatewayError(QuartetError(code: .unauthorised, outcome: .notApplied, message: refusal.message))
    }
    if match.route == .keyspaces { return EtcdAnswer.keyspaces(try await clusterMap(headers)).serialized() }
    // A keyspace is named like a node: whatever else is asked for cannot exist.
    guard NodeID(match.keyspace) != nil else { throw .unknownKeyspace() }
    var store: any KeyValueStore = OwnHistoryStore(store: stores.store(match.keyspace), node: node, probe: probe, limits: limits)
    if let caller, let state {
      store = CallersKeyspace(store: store, caller: caller, rules: state.rules, noteRefusal: noteRefusal)
    }
    var calls = EtcdCalls(store: store, headers: headers, limits: limits, ticket: ticket)
    if match.route == .range || match.route == .transaction {
      calls.notePagedRange = { [notePagedRange, keyspace = match.keyspace, peer = request.peer] keys, duration in
        notePagedRange(caller?.principal.description ?? "the HTTP client at \(peer?.description ?? "an unknown address")", keyspace, keys, duration)
      }
    }
    if match.route == .outcome {
      return try await calls.outcome(of: try CallHeaders.identifier("the request's id", match.argument)).serialized()
    }
    if match.route == .keepAlive { return try await calls.keepAlive(body: request.body) }
    var reader = try MessageReader(
      body: request.body, tooMany: match.route == .transaction ? EtcdText.tooManyOperations : EtcdText.tooLarge)
    switch match.route {
    case .put: return try await calls.put(try EtcdPut(from: &reader)).serialized()
    case .range: return try await calls.range(try EtcdRange(from: &reader))
    case .deleteRange: return try await calls.delete(try EtcdDeleteRange(from: &reader)).serialized()
    case .transaction: return try await calls.transaction(try EtcdTransaction(from: &reader)).serialized()
    case .compaction: return try await calls.compact(try EtcdCompaction(from: &reader)).serialized()
    case .grant: return try await calls.grant(&reader).serialized()
    case .revoke: return try await calls.revoke(&reader).serialized()
    case .timeToLive: return try await calls.timeToLive(&reader).serialized()
    case .leases: return try await calls.leases(&reader).serialized()
    case .status:
      try reader.finish()
      return try await status(of: match.keyspace, headers).serialized()
    case .members:
      return try await members(of: match.keyspace, &reader, headers, isEncrypted: request.isEncrypted).serialized()
    case .server, .root, .version, .livez, .readyz, .metrics, .keyspaces, .outcome, .unimplemented, .noKeyspace, .unknown,
      .watch, .keepAlive:
      throw .unknownPath()
    }
  }

  private func placeOfWatch(in keyspace: String, by share: Share?) throws(GatewayError) -> Admission.Ticket {
    // The leader sees only the nodes' names, and a caller can watch through each node.
    let allowed = share.map { max($0.amounts[.watchers] / 4, 1) }
    if let place = watches.enter(for: share?.name, atMost: allowed, bytes: 0) { return place }
    guard let share, let allowed, watches.requests(of: share.name) >= allowed else {
      throw .overloaded("this node has \(limits.watchesMax) watches open: use another node, or watch a prefix instead")
    }
    if NodeID(keyspace) != nil { refusals.noteWatcher(of: share, in: keyspace, at: Clock.now()) }
    throw .overloaded("\(share.name) exceeded its quota of watchers at this node (\(allowed)): watch a prefix instead")
  }

  private func answerWatch(_ match: RouteMatch, _ exchange: Exchange, _ share: Share?) async {
    do throws(GatewayError) {
      let firstPlace = try placeOfWatch(in: match.keyspace, by: share)
      let headers = try CallHeaders(exchange.request.headers, limits: limits)
      let wanted = try EtcdWatch.all(in: exchange.request.body)
      guard NodeID(match.keyspace) != nil, let source = stores.store(match.keyspace) as? any ChangeSource else {
        throw .unknownKeyspace()
      }
      var request = exchange.request
      request.body = []
      let deadline = Deadline(in: headers.timeout)
      var begun: [(watch: EtcdWatch, start: WatchStart, place: Admission.Ticket)] = []
      for watch in wanted {
        let place = begun.isEmpty ? firstPlace : try placeOfWatch(in: match.keyspace, by: share)
        try admit(request, to: watch.range, of: source)
        begun.append((watch, try await watch.begin(on: source, timeout: deadline.remaining), place))
      }
      let stream = HTTPStream()
      stream.run { [self, request, begun] in
        let shared = WatchStream(stream)
        // Clients learn the ids of their watches from the order of these messages.
        for (watch, start, _) in begun { _ = await shared.send(watch.created(start)) }
        await withDiscardingTaskGroup { group in
          for (watch, start, place) in begun {
            group.addTask {
              await watch.serve(MeteredSource(source, place), from: start, to: shared) { () throws(GatewayError) in
                try self.admit(request, to: watch.range, of: source)
              }
              place.leave()
            }
          }
        }
      }
      var response = HTTPResponse.json(.ok, [])
      response.stream = stream
      exchange.respond(response)
    } catch {
      exchange.respond(error)
    }
  }

  private func admit(_ request: HTTPRequest, to range: KeyRange, of source: any ChangeSource) throws(GatewayError) {
    guard request.isEncrypted, let state = tls?() else { return }
    guard state.knowsRevocations else { throw .unknownRevocations() }
    let caller = try state.caller(of: request, at: Clock.wall())
    let rights = CallersKeyspace(store: source, caller: caller, rules: state.rules, noteRefusal: noteRefusal)
    do { try rights.require(.read(.range(RangeQuery(range: range)))) } catch { throw GatewayError(error) }
  }

  private func clusterMap(_ headers: CallHeaders) async throws(GatewayError) -> ClusterMap {
    do {
      return try await stores.cluster(timeout: headers.timeout)
    } catch {
      throw GatewayError(error)
    }
  }

  /// It needs no majority, so that a client can look for another node during an outage.
  private func members(
    of name: String, _ reader: inout MessageReader, _ headers: CallHeaders, isEncrypted: Bool
  ) async throws(GatewayError) -> JSONValue {
    guard try !reader.bool("linearizable") else {
      throw .unimplemented("field 'linearizable' is not supported: omit it to get a single node's view of the members")
    }
    try reader.finish()
    let map = try await clusterMap(headers)
    guard let keyspace = map.keyspaces.first(where: { $0.name == name }) else { throw .unknownKeyspace() }
    return EtcdAnswer.members(map, keyspace, node: node, scheme: isEncrypted ? "https" : "http")
  }

  /// As in etcd it is this node's own view.
  private func status(of keyspace: String, _ headers: CallHeaders) async throws(GatewayError) -> JSONValue {
    guard let answer = await probe.ask(within: headers.timeout) else {
      throw GatewayError(.deadlineExceeded, reason: "deadlineExceeded", Readiness.silent)
    }
    guard let group = answer.status.groups.first(where: { $0.keyspace == keyspace }) else {
      throw GatewayError(
        .notFound, reason: "unknownKeyspace", "this node has no replica of that keyspace")
    }
    return EtcdAnswer.status(answer.status, group)
  }

  // MARK: The node

  private func answerReadiness(_ exchange: Exchange) {
    if let problem = tls?().dateProblem {
      return exchange.respond(Readiness.response(to: ["no new client can connect: \(problem)"]))
    }
    let asksForWrites = Readiness.writes(exchange.request)
    let judge = asksForWrites ? Readiness.writable : Readiness.ready
    guard Readiness.syncs(exchange.request) else {
      return probe.ask(within: limits.aliveWithin) { exchange.respond(judge($0)) }
    }
    let deadline: Deadline
    do {
      deadline = Deadline(in: try Readiness.timeout(exchange.request))
    } catch {
      return exchange.respond(error)
    }
    guard let place = syncs.enter(bytes: 0) else {
      return exchange.respond(Readiness.response(to: ["too many readiness checks are in progress"]))
    }
    let check = SyncCheck(probe: probe, stores: stores, node: node, limits: limits)
    Task {
      let reasons = await check.run(until: deadline)
      place.leave()
      guard reasons.isEmpty, asksForWrites else { return exchange.respond(Readiness.response(to: reasons)) }
      exchange.respond(judge(await probe.ask(within: limits.aliveWithin)))
    }
  }

  /// Metrics of the node as far as it answers; those of HTTP always.
  private func metricsPage(_ answer: StatusProbe.Answer?) -> HTTPResponse {
    var text = PrometheusText()
    text.single("node_alive", .gauge, "Whether the node's event loop responds.", answer == nil ? 0 : 1)
    if let answer {
      text.write(answer.status, isReady: answer.isReady && tls?().dateProblem == nil)
      localMetrics.write(to: &text)
    }
    if let expiry = tls?().expires {
      text.single(
        "certificate_expiry_timestamp_seconds", .gauge, "When the node's certificate, its authority or its root expires.",
        expiry.milliseconds / 1_000)
    }
    let now = Clock.wall()
    text.write(expiriesOf: certificates(), at: now)
    let tokens = (tls?().rules.lastSecrets ?? []).map { Validity(issued: $0.issued, expires: $0.expires, at: now) }
    if let first = tokens.first(where: { !$0.isShortAndYoung(at: now) }) {
      text.single(
        "token_expiry_timestamp_seconds", .gauge, "When the next token expires.", first.until.milliseconds / 1_000)
    }
    let load = admission.load
    text.single("http_requests_under_way", .gauge, "HTTP requests in flight.", load.requests)
    text.single("http_bytes_under_way", .gauge, "Bytes of bodies and rows held by requests in flight.", load.bytes)
    metrics.write(to: &text)
    return HTTPResponse(.ok, headers: ["content-type": PrometheusText.contentType], body: Array(text.text.utf8))
  }
}
