package import QuartetAdministration
package import QuartetBase
package import QuartetClient
package import QuartetEncounters
import QuartetHTTP
package import QuartetJSON
package import QuartetLogging
import QuartetModel
package import QuartetNetwork
import QuartetRights
import Synchronization

/// Serves FHIR and the dispatch board on top of the client library. It keeps no state that a caller depends on.
package final class FHIRServer: Sendable {
  package struct Settings: Sendable {
    package var address: Address
    /// The server's public URL, without a trailing slash. Set it if callers use a host name or a proxy.
    package var url: String?
    package var indexKeys: IndexKeys = .development
    /// The name in this server's certificate. Nil for a cluster without TLS, where callers are not authenticated.
    package var name: Principal?
    /// The certificate and key for HTTPS connections from callers. Nil means plain HTTP.
    package var https: TLSCredentials?
    /// The certificate and key with which this server connects to the nodes.
    package var credentials: TLSCredentials?
    package var timeout: Interval = .seconds(5)
    /// The servers to which a dispatch board in a browser fails over if this one stops answering. Web pages loaded from
    /// those servers are allowed to send cross-origin requests to this one.
    package var otherServers: [FailoverServer] = []
    /// The directory in which access log entries wait until the cluster has stored them.
    package var journalDirectory: String?
    /// The initial OpenID Connect settings. ``FHIRServer/reload(_:)`` replaces them.
    package var openID: OpenIDSettings?
    /// The initial rules file. Nil for a cluster without TLS.
    package var rules: ApprovedRules?

    package init(address: Address) { self.address = address }

    /// All certificates that the server presents to nodes and callers, including their authorities.
    package var certificates: [Certificate] { [credentials, https].flatMap { $0?.context.neededCertificates ?? [] } }
  }

  private struct RunningServer {
    let server: HTTPServer
    let recording: Task<Void, Never>
    let periodic: [Task<Void, Never>]
  }

  private static let requestsMax: Int = 512
  private static let requestsOfUnprovenMax: Int = 64
  private static let bytesMax: Int = 16 << 20
  /// The largest request body that a read can have and still be scheduled as a read. A larger request is treated as a
  /// write, because the limit on bytes in flight does not cover reads.
  private static let readBytesMax: Int = 16 << 10
  private static let shedResponse: HTTPResponse = ReadScheduler.refusal.response
  private static let unfinishedBytesMax: Int = 128 << 20

  private let settings: Settings
  private let cluster: StoreContext
  let callers: Authenticator?
  private let restores: RestoreDetector
  private let board: BoardEndpoint
  private let oversight: AccessRecorder
  private let troubles: NationHealthCheck
  private let survey: @Sendable () async -> NodeStatusReplies
  private let log: @Sendable (LogLine) -> Void
  /// Operations, plain writes and reads have separate concurrency limits, so that a flood of one kind leaves room for
  /// the others.
  private let operations = Admission(requestsMax: requestsMax, bytesMax: bytesMax)
  private let writes = Admission(requestsMax: requestsMax, bytesMax: bytesMax)
  private let scheduler = ReadScheduler()
  private let queues: QueueCache
  /// When archiving last completed, in seconds since 1970. Nil until this server has read the time of a completed run.
  private let lastArchiveRun = Mutex<Int64?>(nil)
  private let requests = RequestMetrics()
  private let health = ServerHealthReporter()
  private let waitingProbes = Mutex<[IncomingRequest]>([])
  private let running = Mutex<RunningServer?>(nil)

  /// - Parameters:
  ///   - system: where the cluster's access rules are read. By default that is the client's keyspace `system`.
  ///   - status: returns the JSON of `quartet cluster status`, with its verdict.
  ///   - survey: asks the nodes for their status.
  ///   - log: receives log lines. They never contain a path, query or body, which may hold patient data.
  package init(
    _ settings: Settings, client: QuartetClient, system: (any KeyValueStore)? = nil,
    status: @escaping @Sendable () async -> JSONValue,
    survey: @escaping @Sendable () async -> NodeStatusReplies = { NodeStatusReplies() },
    log: @escaping @Sendable (LogLine) -> Void
  ) {
    self.settings = settings
    self.log = log
    let store = StoreContext(client, secrets: settings.indexKeys)
    cluster = store
    let openID: OpenIDVerifier? = settings.credentials.flatMap { credentials in
      settings.openID.map { OpenIDVerifier($0, credentials: credentials) }
    }
    callers = settings.name.map {
      Authenticator(system: system ?? client.keyspace("system"), server: $0, openID: openID, rules: settings.rules)
    }
    restores = RestoreDetector(client)
    queues = QueueCache { client.keyspace($0.description) }
    self.survey = survey
    let warn: @Sendable (String) -> Void = { log(LogLine(.warning, $0)) }
    let journal = settings.journalDirectory.map { AccessJournal(in: $0, keys: settings.indexKeys, report: warn) }
    oversight = AccessRecorder(cluster, journal: journal, server: settings.name, report: warn)
    troubles = NationHealthCheck(cluster: cluster)
    board = BoardEndpoint(cluster: store, troubles: troubles, status: status) { [callers] in
      callers?.isolatedSuppliers ?? []
    }
  }

  /// Starts the server and its background tasks, and returns the address at which it listens.
  package func start() throws(NetworkError) -> Address {
    var limits = HTTPLimits()
    limits.bodyBytesMax = RequestContext.bodyLimits.bytesMax
    // A sign-in proxy sends the ID token, and a cookie that holds both it and the access token, a third larger.
    if settings.openID != nil { limits.headerBytesMax = 4 * JSONWebToken.bytesMax }
    limits.unfinishedBytesMax = Self.unfinishedBytesMax
    limits.unfinishedOfCaller.bytes = Self.unfinishedBytesMax / 16
    limits.stopTimeout = .seconds(2)
    limits.socketsMax = OpenFiles.socketsMax(ofListeners: 1)
    limits.connectionsMax = min(limits.connectionsMax, OpenFiles.connections(within: limits.socketsMax))
    let handshakes = HandshakeLog()
    var tls = settings.https.map { credentials in
      HTTPServer.TLS(credentials) { [log] peer, error in
        if let line = handshakes.line(for: error, from: peer, at: Clock.now()) { log(line) }
      }
    }
    tls?.shown = { [callers] in callers?.note($0) }
    let server = HTTPServer(
      address: settings.address, limits: limits, tls: tls,
      proving: callers?.name(of:), refusing: { Problem($0).response },
      handler: { [self] in handle(IncomingRequest($0, $1)) })
    let address = try server.start()
    var periodic: [Task<Void, Never>] = [
      Task { await keepWatchingStore() }, Task { await keepCheckingReadiness() },
      Task { await restores.keepWatching(log: log) },
    ]
    if let callers { periodic.append(Task { await keepRefreshing(callers) }) }
    periodic += Nation.allCases.map { nation in Task { await keepReconciling(nation) } }
    let recording = Task {
      await oversight.log.keepWriting { [log] in
        log(LogLine(.warning, "reads in \($0) cannot be recorded in the access log now: \($1.message)"))
      }
    }
    running.withLock { $0 = RunningServer(server: server, recording: recording, periodic: periodic) }
    return address
  }

  package func stop() {
    guard let running = running.withLock({ $0.take() }) else { return }
    for task in running.periodic { task.cancel() }
    board.close()
    running.server.stop()
    running.recording.cancel()
  }

  /// Flushes the buffered access log entries. Call this after ``stop()``.
  package func finishRecording() async {
    do { try await oversight.log.flush(timeout: .seconds(2)) } catch {
      log(LogLine(.warning, "\(oversight.log.waitingCount) reads wait on disk for the next start: \(error.message)"))
    }
    oversight.log.journal?.close()
  }

  /// Loads the new data keys from a changed key file. Returns false if the file has other changes, which need a
  /// restart.
  package func addKeys(of file: IndexKeys) throws(KeyFileError) -> Bool { try cluster.addKeys(of: file) }

  package func reload(_ openID: OpenIDSettings) { callers?.openID?.settings = openID }

  package var openIDWarnings: [String] { callers?.openIDWarnings ?? [] }

  package func reload(_ rules: ApprovedRules) { callers?.limit?.reload(rules) }

  package var rulesWarning: String? { callers?.limit?.warning }

  private var proxies: [FailoverServer] { callers?.openID?.settings.proxies ?? [] }

  /// A warning for each of this server's certificates that needs renewing, and one summary for its callers'
  /// certificates.
  package var expiryWarnings: [String] {
    let now = Clock.wall()
    let own = settings.certificates.compactMap { certificate in
      certificate.validity.warning(at: now).map { "\(certificate.title) \($0): renew it" }
    }
    let due = (callers?.certificates(at: now) ?? []).compactMap { $0.warning(at: now) }
    guard let summary = Validity.summary(of: due) else { return own }
    return own + ["\(summary): see 'A caller must renew its certificate' in RECOVERY.md"]
  }

  /// Reloads the grants, tokens and revocations in a loop. Problems are not logged here: they make the server unready,
  /// which the readiness check logs.
  private func keepRefreshing(_ callers: Authenticator) async {
    while !Task.isCancelled {
      await callers.refresh()
      try? await Task.sleep(for: .milliseconds(callers.problem == nil ? 1_000 : 250))
    }
  }

  private func keepWatchingStore() async {
    while !Task.isCancelled {
      let nodes = await survey()
      troubles.note(lackOfRoom: nodes.lackOfRoom)
      for line in health.note(nodes, at: Clock.now()) { log(line) }
      if let reply = await cluster.unlessFailed({
        try await cluster.store(of: .england).stale(maxAge: .seconds(3_600)).get(Keys.lastArchiveRun)
      }) {
        lastArchiveRun.withLock { $0 = Int64(String(decoding: reply.staleValue?.value?.bytes ?? [], as: UTF8.self)) }
      }
      try? await Task.sleep(for: .seconds(3))
    }
  }

  private func keepCheckingReadiness() async {
    repeat {
      _ = await checkReadiness()
    } while (try? await Task.sleep(for: .seconds(2))) != nil
  }

  /// Periodically brings tasks that were handed over between nations up to date. Each nation has its own loop, so that
  /// an unreachable one delays no other. The random pause keeps the servers from all running at once.
  private func keepReconciling(_ nation: Nation) async {
    let name: String = settings.name?.description ?? "quartet serve"
    let agent = Agent(user: name, role: "serve", organisation: "", software: name)
    var reconciler = TaskReconciler(cluster, in: nation, as: agent)
    var wasFailing: Bool = false
    while (try? await Task.sleep(for: .milliseconds(Int.random(in: 8_000...12_000)))) != nil {
      let report = await reconciler.run(timeout: settings.timeout)
      let copied = await cluster.allowingEachRead(settings.timeout).copyPendingDetails(in: nation, by: agent).copied
      guard !Task.isCancelled else { return }
      if copied > 0 { log(LogLine(.info, "\(nation): patients' details copied to other nations' records: \(copied)")) }
      if report.repaired > 0 {
        log(LogLine(.info, "\(nation): tasks synchronised after a hand-over between nations: \(report.repaired)"))
      }
      if !wasFailing, let failure = report.failures.first {
        log(LogLine(.warning, "\(nation): cannot synchronise tasks handed over between nations (\(failure.code))"))
      }
      if wasFailing, report.failures.isEmpty {
        log(LogLine(.info, "\(nation): resumed synchronising tasks handed over between nations"))
      }
      wasFailing = !report.failures.isEmpty
    }
  }

  private func handle(_ incoming: IncomingRequest) {
    let request: HTTPRequest = incoming.request
    if let poll = incoming.poll { return schedule(poll, incoming) }
    if incoming.route == .liveness { return respond(liveness, to: incoming) }
    if incoming.route == .readiness { return answerReadiness(incoming) }
    if incoming.urgency.isRead, request.body.count <= Self.readBytesMax {
      return schedule(read: incoming, by: callers?.name(of: request))
    }
    let name = callers?.quotaName(of: request)
    let places = name?.isEmpty == true ? Self.requestsOfUnprovenMax : nil
    let admission = incoming.urgency == .operation ? operations : writes
    guard let ticket = admission.enter(for: name, atMost: places, bytes: request.body.count) else {
      let refusal = Problem.overloaded("too many requests are under way: try again later")
      return respond(refusal.response(to: request), to: incoming)
    }
    start(incoming) { ticket.leave() }
  }

  /// A poll takes its place among the reads only after its check. A congested server has so few places that polls could
  /// not otherwise share a check.
  private func schedule(_ poll: CachedQueue.CacheKey, _ incoming: IncomingRequest) {
    let caller: Principal? = callers?.name(of: incoming.request)
    guard callers == nil || caller != nil else { return schedule(read: incoming, by: nil) }
    queues.confirm(poll) { [self] hit in schedule(read: incoming, by: caller, from: hit) }
  }

  private func schedule(
    read incoming: IncomingRequest, by caller: Principal?, from hit: QueueCache.ValidatedQueue? = nil
  ) {
    let lane: ReadQueueID =
      hit.map {
        ReadQueueID(caller: caller, pool: ReadQueueID.ConcurrencyPool(isUrgent: true, nation: $0.queue.nation))
      }
      ?? ReadQueueID(of: incoming.request, incoming.urgency, by: caller)
    scheduler.schedule(in: lane) { [self] mayRun in
      guard mayRun else { return respond(Self.shedResponse, to: incoming) }
      start(incoming, from: hit) { self.scheduler.finish(in: lane) }
    }
  }

  private func start(
    _ incoming: IncomingRequest, from hit: QueueCache.ValidatedQueue? = nil, leave: @escaping @Sendable () -> Void
  ) {
    let arrived = Clock.now()
    Task(priority: incoming.urgency.priority) {
      let started = Clock.now()
      let request: HTTPRequest = incoming.request
      let response: HTTPResponse
      do { response = try await answer(request, at: incoming.route, from: hit) } catch {
        response = Problem(error).response(to: request)
      }
      leave()
      if incoming.urgency == .operation, response.status == .ok {
        scheduler.noteOperation(arrived: arrived, started: started)
      }
      if let callers { oversight.noteRefusal(in: response, to: request, of: callers.statedName(of: request)) }
      respond(response, to: incoming)
    }
  }

  private func respond(_ response: consuming HTTPResponse, to incoming: IncomingRequest) {
    (settings.otherServers + proxies).share(&response, withPageOf: incoming.request)
    response.echoRequestIDs(of: incoming.request)
    response.headers.set("cache-control", "no-store")
    response.headers.set("x-content-type-options", "nosniff")
    requests.record(incoming, status: response.status.code)
    incoming.responder.respond(response)
  }

  private func answer(_ request: HTTPRequest, at route: ServeRoute, from hit: QueueCache.ValidatedQueue?) async throws
    -> HTTPResponse
  {
    guard var path = request.pathSegments else { throw Problem.badRequest("the path \(PercentEncoding.problem)") }
    if path.last == "" { path.removeLast() }
    // Serve metrics before the `Host` check. Scrapers may use any of the machine's addresses, and metrics hold no
    // patient data.
    if route == .metrics {
      if request.isEncrypted, callers?.problem != nil { return readinessMetrics() }
      if request.isEncrypted { try callers?.requireAuthentication(of: request) }
      return metrics()
    }
    let address: String = try settings.address(seenBy: request, proxies: proxies)
    let base: String = address + "/fhir/R4"
    func call() throws -> RequestContext {
      if let problem = restores.problem { throw problem }
      return RequestContext(
        request: request, pass: try callers?.admit(request), base: base, cluster: cluster,
        timeout: settings.timeout, oversight: oversight, queues: queues, scheduler: scheduler)
    }
    if let preflight = (settings.otherServers + proxies).preflight(request) { return preflight }
    let admit: @Sendable () throws -> AuthenticatedCaller? = { [self] in
      let pass: AuthenticatedCaller? = try callers?.admit(request)
      // A stream ends if its page's proxy is removed, or the board would look live while it cannot write.
      guard (try? settings.address(seenBy: request, proxies: proxies)) != nil else {
        throw Problem.unavailable("this page's proxy was removed from the server's settings: use another")
      }
      return pass
    }
    switch route {
    case .redirect:
      return HTTPResponse(HTTPStatus(302), headers: ["location": path.first.map { "../\($0)" } ?? "board"])
    case .boardFile: if let file = BoardFiles.response(to: path, connectingTo: settings.otherServers) { return file }
    case .boardServers: return .json(serverList(ownAddress: address))
    case .boardSession: return .json(try await SessionEndpoint.answer(call(), callers))
    case .boardCluster: return .json(try await board.status(call()))
    case .boardQueues: return .json(await BoardEndpoint.queues(try call()))
    case .boardCall: return .json(try await BoardEndpoint.details(call()))
    case .boardReport: return .json(try await ReportEndpoint.answer(call()))
    case .boardEvents: return try board.events(call(), admit: admit)
    case .feed: return try await board.feed(call(), admit: admit)
    case .fhir: return try await answer(fhir: Array(path.dropFirst(2)), request, base: base, from: hit, call)
    case .liveness, .readiness, .metrics, .unknown: break
    }
    throw Problem.notFound("unknown path: FHIR is at /fhir/R4, the board at /board, and the cluster page at /cluster")
  }

  /// Tells a page where it can sign in and fail over.
  private func serverList(ownAddress: String) -> JSONValue {
    let openID: JSONValue? = callers?.openID.map { verifier in
      let issuers: [JSONValue] = verifier.settings.issuers.map { .string($0.url) }
      return ["server": .string(ownAddress), "issuers": .array(issuers), "proxies": proxies.json]
    }
    return .object(present: [
      "supplier": .text(settings.name?.supplier), "others": settings.otherServers.json,
      "isolated": .array((callers?.isolatedSuppliers ?? []).map { .string($0) }), "oidc": openID,
    ])
  }

  private func answer(
    fhir path: [String], _ request: HTTPRequest, base: String, from hit: QueueCache.ValidatedQueue?,
    _ call: () throws -> RequestContext
  ) async throws
    -> HTTPResponse
  {
    let isGet = request.method == .get || request.method == .head
    let presentation = try ResponseFormat(request)
    var response: HTTPResponse
    do {
      if let hit, let cached = try await call().answer(from: hit) {
        response = cached
      } else if isGet,
        let description = try CapabilityStatementBuilder.answer(path, to: request, base: base, settings: settings)
      {
        response = description
      } else {
        response = try await call().answer(path)
      }
    } catch {
      response = Problem(error).response(to: request)
    }
    presentation.apply(to: &response)
    return response
  }

  /// The headers let a deployment confirm that the server has loaded a rules file or a data key, even without a quorum.
  private var liveness: HTTPResponse {
    var response: HTTPResponse = .text(.ok, "ok\n")
    if let limit = callers?.limit { response.headers.set("x-rules-serial", "\(limit.file.serial)") }
    if let id = cluster.secrets.data.newestKeyID { response.headers.set("x-data-key", DataKeys.text(ofKeyID: id)) }
    return response
  }

  /// Answers `/readyz`. Concurrent probes share one check: they need no authentication, so anybody could otherwise
  /// crowd out a load balancer's probes.
  private func answerReadiness(_ probe: IncomingRequest) {
    let isFirst = waitingProbes.withLock { waiting in
      waiting.append(probe)
      return waiting.count == 1
    }
    guard isFirst else { return }
    Task {
      let response = await readiness()
      for probe in waitingProbes.withLock({ exchange(&$0, with: []) }) { respond(response, to: probe) }
    }
  }

  private func checkReadiness() async -> ReadinessReport {
    let report: ReadinessReport
    do {
      if let problem = restores.problem ?? callers?.problem { throw problem }
      report = try await troubles.readiness()
    } catch {
      report = ReadinessReport(problem: Problem(error).message)
    }
    for line in health.note(report, at: Clock.now()) { log(line) }
    return report
  }

  private func readiness() async -> HTTPResponse {
    var response = await checkReadiness().response
    // Report an invalid certificate without failing the check. Open connections still work, and all servers'
    // certificates may expire together, which would take them all out of service.
    for certificate in settings.certificates {
      guard let problem = certificate.validity.problem(at: Clock.wall()) else { continue }
      response.body += "new connections fail: \(certificate.title) \(problem)\n".utf8
    }
    return response
  }

  /// Returns only the readiness metrics, for use while the grants cannot be read and nobody can be authenticated.
  /// Alerts still need these, and the public `/readyz` reveals the same facts.
  private func readinessMetrics() -> HTTPResponse {
    var text = PrometheusText()
    health.write(to: &text)
    return HTTPResponse(.ok, headers: ["content-type": PrometheusText.contentType], body: Array(text.text.utf8))
  }

  private func metrics() -> HTTPResponse {
    var text = PrometheusText()
    health.write(to: &text)
    requests.write(to: &text)
    let underWay = operations.load.requests + writes.load.requests + scheduler.readCount
    text.single("serve_requests_under_way", .gauge, "Requests waiting for the cluster.", underWay)
    text.single("serve_reads_shed_total", .counter, "Reads refused because of overload.", scheduler.shedCount)
    text.single("serve_queue_cache_hits_total", .counter, "Polls that found their queue unchanged.", queues.hitCount)
    text.single("serve_boards_open", .gauge, "Boards receiving events.", board.viewerCount)
    text.single("serve_accesses_waiting", .gauge, "Unwritten access log records.", oversight.log.waitingCount)
    text.single("serve_accesses_failing", .gauge, "1 while access log writes fail.", oversight.log.isFailing ? 1 : 0)
    text.single(
      "serve_accesses_dropped_total", .counter, "Dropped access log records.", oversight.log.droppedCount)
    text.single("serve_break_glass_total", .counter, "Restricted records that were opened.", oversight.breakGlassCount)
    if let time = lastArchiveRun.withLock({ $0 }) {
      text.single("archive_last_run_timestamp_seconds", .gauge, "When archiving last completed.", time)
    }
    if let expiry = settings.certificates.map(\.validity.until.milliseconds).min() {
      text.single(
        "certificate_expiry_timestamp_seconds", .gauge, "When the first of the server's certificates expires.",
        expiry / 1_000)
    }
    callers?.limit?.writeMetrics(to: &text)
    callers?.openID?.writeMetrics(to: &text, warningCount: openIDWarnings.count)
    let now = Clock.wall()
    text.write(expiriesOf: callers?.certificates(at: now) ?? [], at: now)
    return HTTPResponse(.ok, headers: ["content-type": PrometheusText.contentType], body: Array(text.text.utf8))
  }
}
